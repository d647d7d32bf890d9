package io.regionfs.copy.persist;

/** What is known, at a pass, of the job that writes the directory. */
public enum JobState {
  RUNNING,
  SUCCEEDED,
  /** It has ended without SIGKILL after a warning, at which jobs save a checkpoint. */
  WARNED,
  /** It has exited by itself, but not with 0. */
  FAILED,
  KILLED
}
