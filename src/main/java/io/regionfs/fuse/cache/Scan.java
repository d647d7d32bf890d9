package io.regionfs.fuse.cache;

import com.google.errorprone.annotations.concurrent.GuardedBy;

/**
 * Notices that the kernel reads the pages of one open file in sequence, and says how far to read
 * ahead of it. Thread-safe.
 */
final class Scan {
  private static final long LEAST_BYTES = 8 << 20;

  /** Several requests are under way, and arrive in any order. */
  private static final long GAP_BYTES = 4 << 20;

  /** A program that stops has caused at most this many times the bytes that it has passed. */
  private static final int AHEAD_FACTOR = 3;

  private static final long MOST_AHEAD_BYTES = 256 << 20;

  @GuardedBy("this")
  private long start;

  @GuardedBy("this")
  private long end;

  record Range(long from, long to) {}

  /** Counts a read. Returns whether it has extended a scan that is long enough. */
  synchronized boolean read(long offset, int length) {
    if (offset == 0 || offset < start - GAP_BYTES || offset - GAP_BYTES > end) {
      start = offset;
      end = offset;
    }
    boolean extended = offset + length > end;
    end = Math.max(end, offset + length);
    return extended && end - start >= LEAST_BYTES;
  }

  /** What to read next. It counts as a part of the scan. */
  synchronized Range ahead() {
    long from = end;
    end += Math.min(MOST_AHEAD_BYTES, AHEAD_FACTOR * (end - start));
    return new Range(from, end);
  }
}
