package io.regionfs.base.model;

import org.jspecify.annotations.Nullable;

/** Kinds of inodes with their bits in st_mode. Source: inode(7). */
public enum FileType {
  FILE(0100000),
  DIRECTORY(0040000),
  SYMLINK(0120000),
  FIFO(0010000),
  SOCKET(0140000),
  CHARACTER_DEVICE(0020000),
  BLOCK_DEVICE(0060000);

  private static final int TYPE_BITS = 0170000;

  private final int modeBits;

  FileType(int modeBits) {
    this.modeBits = modeBits;
  }

  /** The type in a mode, which may have permissions too; null: there is no such type. */
  public static @Nullable FileType of(int mode) {
    for (FileType type : values()) {
      if (type.modeBits == (mode & TYPE_BITS)) {
        return type;
      }
    }
    return null;
  }

  /** The S_IFMT bits of this type. */
  public int modeBits() {
    return modeBits;
  }
}
