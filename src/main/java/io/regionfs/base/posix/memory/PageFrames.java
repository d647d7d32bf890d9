package io.regionfs.base.posix.memory;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;

/**
 * Tells whether a shared mapping still consists of the same physical pages. Source:
 * proc_pid_pagemap(5), mincore(2). Without CAP_SYS_ADMIN the kernel hides the numbers of pages;
 * then only holes are noticed. Safe for use by many threads.
 */
public final class PageFrames implements AutoCloseable {
  /** The {@link #fingerprint} of a range that has a hole. */
  public static final long INCOMPLETE = 0;

  private static final LibC C = LibC.INSTANCE;
  private static final long PRESENT = 1L << 63;
  private static final long FRAME = (1L << 55) - 1;
  private static final int PAGES_PER_CALL = 4096;
  private static final long ODD_MULTIPLIER = 0x9E3779B97F4A7C15L;

  /** Negative if the kernel has no such file. */
  private final int pagemap = C.open("/proc/self/pagemap", LibC.O_RDONLY | LibC.O_CLOEXEC, 0);

  private final long scratch = RawMemory.allocate((long) PAGES_PER_CALL * Long.BYTES);

  @GuardedBy("this")
  private boolean closed;

  /**
   * A number that changes when a page of the range is replaced by another one. Allocates no pages.
   *
   * @param address at the start of a page
   */
  public synchronized long fingerprint(long address, long bytes) {
    int pageBytes = KernelPage.BYTES;
    long end = address + bytes;
    long sum = 1;
    for (long at = address; at < end; at += (long) PAGES_PER_CALL * pageBytes) {
      int pages = (int) Math.min(PAGES_PER_CALL, (end - at + pageBytes - 1) / pageBytes);
      if (closed || !exist(at, pages)) {
        return INCOMPLETE;
      }
      long part = frames(at, pages);
      if (part == INCOMPLETE) { // the file has the pages, but this mapping has not touched them
        PageTables.populateForReading(at, (long) pages * pageBytes);
        part = frames(at, pages);
      }
      sum = sum * ODD_MULTIPLIER + part;
    }
    return sum == INCOMPLETE ? 1 : sum;
  }

  private boolean exist(long address, int pages) {
    if (C.syscall(Syscalls.MINCORE, address, (long) pages * KernelPage.BYTES, scratch, 0, 0, 0)
        != 0) {
      return false;
    }
    for (int i = 0; i < pages; i++) {
      if ((RawMemory.getByte(scratch + i) & 1) == 0) {
        return false;
      }
    }
    return true;
  }

  private long frames(long address, int pages) {
    long bytes = (long) pages * Long.BYTES;
    if (C.pread(pagemap, scratch, bytes, address / KernelPage.BYTES * Long.BYTES) != bytes) {
      return 1;
    }
    long sum = 1;
    for (long at = 0; at < bytes; at += Long.BYTES) {
      long entry = RawMemory.getLong(scratch + at);
      if ((entry & PRESENT) == 0) {
        return INCOMPLETE;
      }
      sum = sum * ODD_MULTIPLIER + (entry & FRAME);
    }
    return sum;
  }

  @Override
  public synchronized void close() {
    if (!closed) {
      closed = true;
      RawMemory.free(scratch);
      if (pagemap >= 0) {
        C.close(pagemap);
      }
    }
  }
}
