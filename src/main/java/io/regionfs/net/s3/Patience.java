package io.regionfs.net.s3;

import java.time.Duration;

/**
 * When a {@link Call} gives up.
 *
 * @param silence for so long the first attempt may move no byte; it doubles after each silent one
 * @param silentAttempts how many attempts may end in silence
 * @param retrying for so long after the first other failure, further attempts begin
 */
public record Patience(Duration silence, int silentAttempts, Duration retrying) {
  static final Patience USUAL = new Patience(Duration.ofSeconds(8), 4, Duration.ofMinutes(1));

  /** Ends within the minute that a command waits for its node. */
  public static final Patience PROBE =
      new Patience(Duration.ofSeconds(15), 2, Duration.ofSeconds(4));

  public Patience retryingFor(Duration time) {
    return new Patience(silence, silentAttempts, time);
  }

  /** An upload looks silent while its end is in the buffers of sockets, and while it is stored. */
  Patience ofUpload() {
    return new Patience(silence.multipliedBy(8), Math.min(2, silentAttempts), retrying);
  }
}
