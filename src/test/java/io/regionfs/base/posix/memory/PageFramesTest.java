package io.regionfs.base.posix.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import org.junit.jupiter.api.Test;

class PageFramesTest {
  private static final LibC C = LibC.INSTANCE;
  private static final int MADV_DONTNEED = 4;
  private static final int MADV_REMOVE = 9;
  private static final long PAGE = KernelPage.BYTES;

  /** More than one call examines. */
  private static final long BYTES = 4100 * PAGE;

  @Test
  void aHoleCountsAndAnEmptiedPageTableDoesNot() {
    int protection = LibC.PROT_READ | LibC.PROT_WRITE;
    long memory = C.mmap(0, BYTES, protection, LibC.MAP_SHARED | LibC.MAP_ANONYMOUS, -1, 0);
    try (PageFrames frames = new PageFrames()) {
      RawMemory.fill(memory, BYTES, (byte) 1);
      // Only the last pages are compared: the kernel may move pages that nothing pins.
      long last = memory + BYTES - 2 * PAGE;
      long before = frames.fingerprint(last, PAGE + 1);
      assertThat(C.madvise(last, 2 * PAGE, MADV_DONTNEED)).isZero();
      assertThat(frames.fingerprint(last, PAGE + 1)).isEqualTo(before);
      assertThat(frames.fingerprint(memory, BYTES)).isNotEqualTo(PageFrames.INCOMPLETE);

      assertThat(C.madvise(last + PAGE, PAGE, MADV_REMOVE)).isZero();
      assertThat(frames.fingerprint(last, PAGE + 1)).isEqualTo(PageFrames.INCOMPLETE);
      assertThat(frames.fingerprint(memory, BYTES)).isEqualTo(PageFrames.INCOMPLETE);
    } finally {
      C.munmap(memory, BYTES);
    }
  }
}
