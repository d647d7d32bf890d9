package io.regionfs.fs.fuse.transport;

/**
 * Limits what polling costs on a busy machine. There, a thread that yields waits for the whole time
 * slice of another program, whereas a request would wake a sleeping thread at once. Such waits may
 * take a small share of the time. One thread at a time uses this.
 */
final class PollingBudget {
  /** A longer yield counts as lost time. */
  private static final long SLICE_NANOS = 500_000;

  /** One part in so many of the time may be lost. */
  private static final int SHARE = 50;

  /** So much may be lost at once, as in a garbage collection. No yield counts for more. */
  private static final long BURST_NANOS = 10_000_000;

  /** When the lost time is within its share again. */
  private long allowedFrom;

  PollingBudget(long now) {
    allowedFrom = now - SHARE * BURST_NANOS;
  }

  boolean allowsPolling(long now) {
    return now - allowedFrom >= 0;
  }

  void onYield(long start, long end) {
    if (end - start > SLICE_NANOS) {
      long saved = Math.min(end - allowedFrom, SHARE * BURST_NANOS);
      allowedFrom = end - saved + SHARE * Math.min(end - start, BURST_NANOS);
    }
  }
}
