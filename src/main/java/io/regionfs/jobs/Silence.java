package io.regionfs.jobs;

import java.time.Duration;

/**
 * How long a counter of a host has stood still. It counts ticks and not the clock, so a command may
 * be suspended with Ctrl-Z. For one thread.
 */
final class Silence {
  static final long TICK_MILLIS = 200;

  private long count;
  private long millis;

  /** Is called once for each tick. */
  boolean exceeds(Duration timeout, long countNow) {
    millis = countNow == count ? millis + TICK_MILLIS : 0;
    count = countNow;
    return millis >= timeout.toMillis();
  }
}
