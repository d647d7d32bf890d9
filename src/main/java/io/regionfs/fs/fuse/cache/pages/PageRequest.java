package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.base.posix.KernelPage;

/**
 * A READ that fills pages of the kernel, or a WRITE that has gone through them.
 *
 * @param request its number; the kernel counts them up
 */
public record PageRequest(long offset, int length, int thread, long request) {
  static final int PAGE = KernelPage.BYTES;

  long end() {
    return offset + length;
  }

  boolean overlaps(long from, long to) {
    return offset < to && from < end();
  }

  /** Whether the kernel hides a failure, and asks again for each page that a program needs. */
  boolean isReadAhead() {
    return length > PAGE;
  }

  /** Whether an answer of so many bytes would leave a page that is all padding. */
  boolean leavesEmptyPage(int count) {
    return length - count >= PAGE;
  }
}
