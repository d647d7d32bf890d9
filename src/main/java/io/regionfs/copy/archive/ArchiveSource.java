package io.regionfs.copy.archive;

/** What an archive is read from. */
public enum ArchiveSource {
  FILE,
  PIPE,

  /** A tape or disk. What follows the archive's end there is not looked at. */
  DEVICE
}
