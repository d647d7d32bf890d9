package io.regionfs.base.threads;

import java.time.Duration;

/**
 * Pauses that double with each failure in a row, from the first to the longest. The caller counts
 * the failures and decides when to give up, so a constant serves all threads.
 */
public record Backoff(Duration first, Duration longest) {
  public Backoff {
    if (first.toNanos() <= 0 || first.compareTo(longest) > 0) {
      throw new IllegalArgumentException("pauses cannot grow from " + first + " to " + longest);
    }
  }

  public static Backoff ofMillis(long first, long longest) {
    return new Backoff(Duration.ofMillis(first), Duration.ofMillis(longest));
  }

  /** The pause after so many failures: zero after none, {@link #first} after one. */
  public Duration pause(int failures) {
    long nanos = first.toNanos();
    int doublings = Math.min(failures - 1, Long.numberOfLeadingZeros(nanos) - 1); // no overflow
    return Duration.ofNanos(failures <= 0 ? 0 : Math.min(nanos << doublings, longest.toNanos()));
  }

  /** Sleeps for half to all of the pause, in whole milliseconds, so that hosts fall out of step. */
  public void sleepWithJitter(Environment environment, int failures) throws InterruptedException {
    int millis = Math.toIntExact(pause(failures).toMillis());
    environment.sleep(Duration.ofMillis(environment.random().nextInt(millis / 2, millis + 1)));
  }
}
