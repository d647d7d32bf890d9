package io.regionfs.fs.fuse.protocol;

import io.regionfs.base.model.InodeId;

/**
 * The numbers by which the kernel knows inodes. A node id is the inode's number, or a
 * <i>substitute</i>: the kernel takes that for another inode, and programs see the same st_ino. No
 * lease has such a number, so the kernel caches nothing under a substitute.
 *
 * <pre>
 * bit 62: a substitute   bit 61: of no directory   bits 48..60: a serial   bits 0..47: the inode
 * </pre>
 */
public final class NodeIds {
  /** So many substitutes of one inode differ. */
  public static final int SERIALS = 1 << 13;

  private static final int INODE_BITS = 48;
  private static final long NO_DIRECTORY = (long) SERIALS << INODE_BITS;
  private static final long SUBSTITUTE = NO_DIRECTORY << 1;

  private NodeIds() {}

  public static InodeId directorySubstitute(InodeId inode, int serial) {
    return new InodeId(SUBSTITUTE | (long) (serial & (SERIALS - 1)) << INODE_BITS | inode.value());
  }

  /** For an inode of any other type. */
  public static InodeId fileSubstitute(InodeId inode, int serial) {
    return new InodeId(NO_DIRECTORY | directorySubstitute(inode, serial).value());
  }

  public static boolean isSubstitute(InodeId nodeId) {
    return nodeId.value() >= SUBSTITUTE;
  }

  public static boolean isFileSubstitute(InodeId nodeId) {
    return nodeId.value() >= (SUBSTITUTE | NO_DIRECTORY);
  }

  /** The inode that a node id stands for. */
  public static InodeId inode(InodeId nodeId) {
    return isSubstitute(nodeId) ? new InodeId(nodeId.value() & ((1L << INODE_BITS) - 1)) : nodeId;
  }
}
