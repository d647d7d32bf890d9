package io.regionfs.fs.pages;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.threads.SystemEnvironment;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class TwinEvictorTest {
  /** A page without a twin would be written back whole, over the stores of other hosts. */
  @Test
  void everyPageGetsATwinAlsoIfNoneCanBeDroppedInTime() {
    try (var evictor = new TwinEvictor(SystemEnvironment.ofProcess(), 4L * KernelPage.BYTES)) {
      long[] twins = new long[10];
      evictor.take(new InodePages(new InodeId(2), evictor), twins, Duration.ZERO);
      assertThat(twins).doesNotContain(0).doesNotHaveDuplicates();
      evictor.give(twins);
    }
  }
}
