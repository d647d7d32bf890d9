package io.regionfs.base.posix.memory;

import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.LibC;

/**
 * Enters pages into this process's page tables, so that using them causes no fault. A kernel before
 * 5.14 does nothing, and a bad range is left to whoever uses it. Source: madvise(2).
 */
public final class PageTables {

  private PageTables() {}

  public static void populateForReading(long address, long bytes) {
    populate(address, bytes, LibC.MADV_POPULATE_READ);
  }

  public static void populateForWriting(long address, long bytes) {
    populate(address, bytes, LibC.MADV_POPULATE_WRITE);
  }

  /**
   * Hides a mapping from child processes. After fork(2) the next write to each page would fault.
   */
  public static void keepWritable(long address, long bytes) {
    var _ = LibC.INSTANCE.madvise(address, bytes, LibC.MADV_DONTFORK);
  }

  private static void populate(long address, long bytes, int advice) {
    long start = address & -KernelPage.BYTES;
    var _ = LibC.INSTANCE.madvise(start, address + bytes - start, advice);
  }
}
