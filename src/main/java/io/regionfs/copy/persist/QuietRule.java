package io.regionfs.copy.persist;

import io.regionfs.base.posix.Exclusions;
import java.time.Duration;
import java.time.Instant;

/** A change has settled after this time, or as soon as one of these markers has followed it. */
public record QuietRule(Duration time, Exclusions markers) {
  public static final QuietRule DEFAULT = new QuietRule(Duration.ofSeconds(5), Exclusions.NONE);

  boolean isPause(Instant from, Instant to) {
    return !from.plus(time).isAfter(to);
  }
}
