package io.regionfs.fs.pages;

import io.regionfs.data.PageRuns;
import io.regionfs.posix.Memory;

/** Finds the bytes in which a page differs from its twin. */
public final class PageDiff {
  private PageDiff() {}

  /**
   * Adds exactly the bytes that differ to the runs. The kernel may have zeroed a part of the page
   * itself. A zero in that part is no difference.
   *
   * @param twin address of the old bytes
   * @param page address of the new bytes
   * @param length in bytes
   * @param position the page's position in the runs
   * @param runs must have room for {@code length / 2 + 1} more
   * @param from where the zeroed part begins in the page
   * @param to where it ends
   */
  static void add(long twin, long page, int length, int position, PageRuns runs, int from, int to) {
    int at = 0;
    while (at < length) {
      if (at + Long.BYTES <= length && Memory.getLong(twin + at) == Memory.getLong(page + at)) {
        at += Long.BYTES;
        continue;
      }
      int end = Math.min(length, at + Long.BYTES);
      for (; at < end; at++) {
        byte now = Memory.getByte(page + at);
        boolean zeroed = now == 0 && at >= from && at < to;
        if (now != Memory.getByte(twin + at) && !zeroed) {
          runs.add(position + at, position + at + 1);
        }
      }
    }
  }

  /** Whether two ranges have the same bytes. The length is a multiple of 8. */
  static boolean areEqual(long twin, long page, int length) {
    for (int at = 0; at < length; at += Long.BYTES) {
      if (Memory.getLong(twin + at) != Memory.getLong(page + at)) {
        return false;
      }
    }
    return true;
  }
}
