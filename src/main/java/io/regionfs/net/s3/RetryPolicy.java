package io.regionfs.net.s3;

import java.time.Duration;

/**
 * When a {@link Call} gives up.
 *
 * @param silence for so long the first attempt may move no byte; it doubles after each silent one
 * @param silentAttempts how many attempts may end in silence
 * @param retrying for so long after the first other failure, further attempts begin
 */
public record RetryPolicy(Duration silence, int silentAttempts, Duration retrying) {
  static final RetryPolicy USUAL = new RetryPolicy(Duration.ofSeconds(8), 4, Duration.ofMinutes(1));

  /** Ends within the minute that a command waits for its node. */
  public static final RetryPolicy PROBE =
      new RetryPolicy(Duration.ofSeconds(15), 2, Duration.ofSeconds(4));

  public RetryPolicy retryingFor(Duration time) {
    return new RetryPolicy(silence, silentAttempts, time);
  }

  /** An upload looks silent while its end is in the buffers of sockets, and while it is stored. */
  RetryPolicy ofUpload() {
    return new RetryPolicy(silence.multipliedBy(8), Math.min(2, silentAttempts), retrying);
  }
}
