package io.regionfs.net.verbs.disni;

/**
 * How long a thread waits. The clock is first read when somebody asks for the remaining time,
 * because this is a system call on some machines. So a wait that ends at once does not read the
 * clock, and a deadline may last one slice of waiting longer. Used by one thread, which sets it for
 * each wait.
 */
final class Deadline {
  /**
   * Every transfer takes longer than this. Callers pass less when their own deadline has just
   * passed.
   */
  private static final long LEAST_NANOS = 1_000;

  private long nanos;
  private long until;
  private boolean started;

  void set(long nanos) {
    this.nanos = nanos;
    started = false;
  }

  /** Whether the time was too short from the beginning. Does not read the clock. */
  boolean isHopeless() {
    return nanos < LEAST_NANOS;
  }

  /** Remaining nanoseconds; zero or less when the deadline has passed. */
  long left() {
    long now = System.nanoTime();
    if (!started) {
      started = true;
      until = now + nanos;
    }
    return until - now;
  }

  boolean hasPassed() {
    return left() <= 0;
  }

  /** How long to block before checking for interrupts and the deadline again. */
  int sliceMillis() {
    long most = started ? left() : nanos;
    return (int) Math.max(1, Math.min((most + 999_999) / 1_000_000, CmEvents.SLICE_MILLIS));
  }
}
