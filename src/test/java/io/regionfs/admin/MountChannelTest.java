package io.regionfs.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.model.FsException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class MountChannelTest {
  private final AtomicInteger commands = new AtomicInteger();
  private final MountChannel echo =
      new MountChannel(
          line -> {
            commands.incrementAndGet();
            return CompletableFuture.completedFuture(line);
          });

  @Test
  void aLongCommandRunsOnceThoughItsStepsAreRepeated() throws Exception {
    String request = "größe".repeat(20_000);
    MountChannel.Attributes twice =
        name -> {
          assertThat(MountChannel.prefix(true) + name).hasSizeLessThan(256);
          byte[] value = echo.answer(name);
          return value.length > 0 || commands.get() == 0 ? echo.answer(name) : value;
        };
    assertThat(MountChannel.ask(twice, request, () -> true)).isEqualTo(request);
    assertThat(commands).hasValue(1);
  }

  @Test
  void finishedCommandsTakeNoRoom() throws Exception {
    for (int i = 0; i < 1000; i++) {
      assertThat(MountChannel.ask(echo::answer, "x" + i, () -> true)).isEqualTo("x" + i);
    }
  }

  @Test
  void theRestOfAPredecessorsCommandAndNonsenseAreRefused() {
    for (String name : List.of("a:144:eA==", "a:0", "", "a:-1", "b:0:=", "a:99999999999")) {
      assertThatThrownBy(() -> echo.answer(name)).as(name).isInstanceOf(FsException.class);
    }
    assertThat(commands).hasValue(0);
  }
}
