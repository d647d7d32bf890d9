package io.regionfs.persist;

import io.regionfs.archive.Exclusions;
import java.time.Duration;
import java.time.Instant;

/**
 * When a directory counts as quiet.
 *
 * @param time for which only logs may have changed
 * @param markers the files that a job writes last. If there are patterns, they decide instead of
 *     the time
 */
public record QuietRule(Duration time, Exclusions markers) {
  public static final QuietRule DEFAULT = new QuietRule(Duration.ofSeconds(5), Exclusions.NONE);
  public static final String NO_MARKER = "there was no marker";

  boolean isPause(Instant from, Instant to) {
    return !from.plus(time).isAfter(to);
  }

  boolean hasMarkers() {
    return !markers.isEmpty();
  }
}
