package io.regionfs.persist;

import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * How likely a job can resume from a generation, in ascending order. Decision 62 has the reasons.
 */
public enum Stability {
  /** A checkpoint was being written, or looks cut short. */
  PARTIAL,
  /** Files had just changed, so a checkpoint may have been between two of them. */
  RECENT,
  /** What a job has left at its end. It is restored, but does not displace a quiet generation. */
  FINAL,
  /** Only logs had changed for some time, or the marker was newest, or the job had succeeded. */
  QUIET;

  public boolean isAtLeast(Stability other) {
    return compareTo(other) >= 0;
  }

  /** As it is stored and shown. */
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }

  static Optional<Stability> of(String word) {
    return Stream.of(values()).filter(one -> one.word().equals(word)).findAny();
  }
}
