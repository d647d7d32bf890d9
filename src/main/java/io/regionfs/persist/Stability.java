package io.regionfs.persist;

import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * How likely a job can resume from a generation, in ascending order. Decision 62 has the reasons.
 */
public enum Stability {
  /** The last save is known to be unfinished. */
  PARTIAL,
  /** Files had just changed, so a checkpoint may have been between two of them. */
  RECENT,
  /** A job has ended after its last save, or a later start has resumed from it. */
  FINAL,
  /** Only logs had changed for some time, or the marker was newest, or the job had succeeded. */
  QUIET;

  /** Whether the last save counts as finished. */
  public boolean isWhole() {
    return compareTo(FINAL) >= 0;
  }

  /** As it is stored and shown. */
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }

  static Optional<Stability> of(String word) {
    return Stream.of(values()).filter(one -> one.word().equals(word)).findAny();
  }
}
