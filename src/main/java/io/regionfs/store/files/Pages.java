package io.regionfs.store.files;

import io.regionfs.posix.KernelPage;
import io.regionfs.posix.mounts.HugePages;

/** Rounding to the pages in which tmpfs gives memory. */
public final class Pages {

  /** Of a huge page. */
  public static final long HUGE_BYTES = HugePages.BYTES;

  /** A region's file is mapped in chunks of this size, and no system call allocates more. */
  public static final long CHUNK_BYTES = 64L << 20;

  private Pages() {}

  public static long down(long position) {
    return position & -KernelPage.BYTES;
  }

  /** The next page boundary at or after a position; Long.MAX_VALUE rounds down. */
  public static long up(long position) {
    return position > Long.MAX_VALUE - KernelPage.BYTES
        ? down(position)
        : down(position + KernelPage.BYTES - 1);
  }

  /**
   * The next boundary of a huge page at or after a position. The position must be no larger than a
   * region can be.
   */
  public static long upHuge(long position) {
    return (position + HUGE_BYTES - 1) & -HUGE_BYTES;
  }

  /** The end of the chunk that contains a position. */
  static long endOfChunk(long position) {
    return (position / CHUNK_BYTES + 1) * CHUNK_BYTES;
  }
}
