package io.regionfs.fs.pages;

import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.memory.WrittenRanges.Range;

/**
 * Records pages that the kernel has already, so that they need not be dropped: those of an earlier
 * open, and those without twins at the first open that can store. The kernel hands them back, and a
 * comparison with the file has to follow.
 */
final class PageAdoption {
  private static final int PAGE = KernelPage.BYTES;
  private static final int PIECE_BYTES = 512 << 10;

  /** Takes neighbouring pages. Must not wait. */
  interface Recorder {
    /** Returns whether there is room for more. */
    boolean record(long offset, long address, int count);
  }

  private final InodePages pages;
  private final Recorder recorder;

  /** Written by the thread that brings the pages. */
  private volatile boolean hasRoom = true;

  private PageAdoption(InodePages pages, Recorder recorder) {
    this.pages = pages;
    this.recorder = recorder;
  }

  /**
   * @param cached where the kernel may have pages
   */
  static void run(InodePages pages, ExtentSet cached, Recorder recorder) {
    Range.listOf(cached).forEach(new PageAdoption(pages, recorder)::adopt);
  }

  private void adopt(Range range) {
    long skipped = PAGE;
    for (long next = range.from(); next < range.to() && hasRoom; ) {
      long at = next;
      int wanted = (int) Math.min(PIECE_BYTES, range.to() - at);
      int count =
          pages.retrieve(
              at, wanted, (address, bytes) -> hasRoom = recorder.record(at, address, bytes / PAGE));
      hasRoom &= count >= 0;
      // The kernel stops at the first page that it lacks, and does not say where the next one is.
      skipped = count > 0 ? PAGE : 2 * skipped;
      next += count == wanted ? count : (count & -PAGE) + skipped;
    }
  }
}
