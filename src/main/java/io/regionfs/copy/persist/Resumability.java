package io.regionfs.copy.persist;

import java.util.Locale;

/** How likely a job can resume from all of a generation, in ascending order. */
public enum Resumability {
  /** A large file was open, or a checkpoint lacked its marker. */
  PARTIAL,
  /** A large file had just changed, or there was nothing but logs. */
  RECENT,
  /** The job had ended by itself, but not with 0, or a later job has resumed from it. */
  FINAL,
  /** The directory was at rest, or the job had exited with 0. */
  QUIET;

  public boolean isWhole() {
    return compareTo(FINAL) >= 0;
  }

  /** As it is stored and shown. */
  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }
}
