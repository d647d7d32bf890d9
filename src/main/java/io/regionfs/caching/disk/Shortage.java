package io.regionfs.caching.disk;

/** What keeps a disk cache from growing. */
public enum Shortage {
  NONE,
  /** The size that the user has given, or its default. */
  SIZE,
  SPACE,
  INODES,
  QUOTA
}
