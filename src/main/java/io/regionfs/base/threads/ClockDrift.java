package io.regionfs.base.threads;

/** The monotonic clocks of two hosts may run up to 5 % apart. */
public final class ClockDrift {
  private static final int ONE_IN = 20;

  private ClockDrift() {}

  /** The most nanoseconds that pass on this host's clock while so many pass on another's. */
  public static long atMost(long nanos) {
    return nanos + nanos / ONE_IN;
  }

  /** As {@link #atMost}, but the fewest. */
  public static long atLeast(long nanos) {
    return nanos - nanos / ONE_IN;
  }
}
