package io.regionfs.memory.parts;

import java.time.Duration;

/**
 * Decides from this host's writes to one file when a lease is worth its round trips. That is so in
 * a series of quick writes, unless the last leases have ended before they paid. Not thread-safe.
 */
final class WriteSeries {
  /** After a longer pause a new series begins, so a slow log is never buffered. */
  private static final long GAP_NANOS = Duration.ofMillis(20).toNanos();

  /** A lease costs about as many round trips as so many small writes, or as two large ones. */
  private static final int FIRST_WRITES = 8;

  private static final long FIRST_BYTES = 256 << 10;

  /** Taking and returning leases that do not pay may use one part in so many of the time. */
  private static final int COST_FACTOR = 10;

  private static final long LONGEST_PAUSE_NANOS = Duration.ofSeconds(1).toNanos();

  private long lastAt;
  private long writes;
  private long bytes;
  private long sequenceEnd;
  private long sequenceBytes;
  private long pauseNanos;
  private long pausedAt;
  private long askedAt;
  private long askingNanos;

  /** A write begins. Returns whether to ask for a lease. */
  boolean onBegin(long now, boolean hasLease) {
    if (!hasLease && now - lastAt > GAP_NANOS) {
      restart();
      sequenceBytes = 0;
    }
    return !hasLease && hasMade(1) && now - pausedAt >= pauseNanos;
  }

  private boolean hasMade(int factor) {
    return writes >= (long) factor * FIRST_WRITES || (writes > 1 && bytes >= factor * FIRST_BYTES);
  }

  /**
   * @param offset negative for an append at an offset that is not known
   */
  void onWritten(long offset, int length, long now) {
    lastAt = now;
    writes++;
    bytes += length;
    sequenceBytes = (offset < 0 ? sequenceBytes : sequenceBytesAt(offset)) + length;
    sequenceEnd = offset < 0 ? -1 : offset + length;
  }

  /** How many bytes were written without a gap up to this offset. */
  long sequenceBytesAt(long offset) {
    return offset == sequenceEnd || sequenceEnd < 0 ? sequenceBytes : 0;
  }

  /** The writes so far do not count towards a lease. */
  void restart() {
    writes = 0;
    bytes = 0;
  }

  void onAsked(long begin, long now) {
    askedAt = begin;
    askingNanos = now - begin;
    restart();
  }

  /** The lease that was asked for last has ended, or there was none. */
  void onEnded(long endedAt, long endingNanos, boolean wasRecalled) {
    long least = COST_FACTOR * (askingNanos + endingNanos);
    boolean hasPaid = hasMade(2) && (!wasRecalled || endedAt - askedAt >= least);
    long pause = hasPaid ? (wasRecalled ? least : 0) : Math.max(least, 2 * pauseNanos + GAP_NANOS);
    pauseNanos = Math.min(LONGEST_PAUSE_NANOS, pause);
    pausedAt = endedAt;
    restart();
  }
}
