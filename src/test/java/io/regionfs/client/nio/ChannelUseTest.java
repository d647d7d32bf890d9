package io.regionfs.client.nio;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ChannelUseTest {
  private final AtomicInteger closed = new AtomicInteger();
  private final ChannelUse use = new ChannelUse(closed::incrementAndGet);

  @Test
  void anUnusedFileIsClosedAtOnce() {
    assertThat(use.begin()).isTrue();
    use.end();
    assertThat(closed).hasValue(0);
    use.close();
    assertThat(closed).hasValue(1);
    assertThat(use.begin()).isFalse();
    assertThat(closed).hasValue(1);
  }

  @Test
  void theLastOperationClosesTheFile() {
    assertThat(use.begin()).isTrue();
    assertThat(use.begin()).isTrue();
    use.close();
    assertThat(use.begin()).isFalse();
    use.end();
    assertThat(closed).hasValue(0);
    use.end();
    assertThat(closed).hasValue(1);
    assertThat(use.begin()).isFalse();
    assertThat(closed).hasValue(1);
  }
}
