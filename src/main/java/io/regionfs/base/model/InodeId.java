package io.regionfs.base.model;

import org.jspecify.annotations.Nullable;

/** The number of an inode: unique in a cluster, never reused, also the kernel's FUSE node id. */
public record InodeId(long value) {
  /** The root directory; FUSE fixes its number. */
  public static final InodeId ROOT = new InodeId(1);

  // The methods that a record has by itself are slow until the second compiler has seen them.

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof InodeId inode && inode.value == value;
  }

  @Override
  public int hashCode() {
    return Long.hashCode(value);
  }

  @Override
  public String toString() {
    return Long.toString(value);
  }
}
