package io.regionfs.persist;

/** What is known, at a pass, of the job that writes the directory. */
public enum JobState {
  RUNNING,
  /** It has exited with 0. */
  SUCCEEDED,
  /** It has ended without SIGKILL after a warning, at which jobs save a checkpoint. */
  WARNED,
  FAILED;

  boolean isOrderly() {
    return this == SUCCEEDED || this == WARNED;
  }
}
