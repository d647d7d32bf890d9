package io.regionfs.base.model;

/** Whether the bytes of a file can still change. A seal is never removed. */
public enum Seal {
  NONE,

  /** The file is sealed when its last writer has closed it. */
  PENDING,

  /** The bytes never change again, so the inode number identifies them. */
  SEALED
}
