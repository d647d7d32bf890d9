package io.regionfs.persist;

import io.regionfs.archive.Exclusions;
import java.time.Duration;

/**
 * When a directory counts as quiet.
 *
 * @param time for which only logs may have changed
 * @param markers the files that a job writes last. If there are patterns, they decide instead of
 *     the time
 */
public record QuietRule(Duration time, Exclusions markers) {
  public static final QuietRule DEFAULT = new QuietRule(Duration.ofSeconds(5), Exclusions.NONE);

  boolean hasMarkers() {
    return !markers.isEmpty();
  }
}
