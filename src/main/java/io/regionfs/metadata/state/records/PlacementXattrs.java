package io.regionfs.metadata.state.records;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.metadata.Metadata;
import io.regionfs.proto.Create;

/**
 * The extended attributes by which users ask for replicas, stripes, whole words and write-behind.
 */
public final class PlacementXattrs {
  /** The attribute {@link Metadata#REPLICAS} of files and directories. */
  public static final ByteString REPLICAS = ByteString.copyFromUtf8(Metadata.REPLICAS);

  /** The attribute {@link Metadata#STRIPE} of directories. */
  public static final ByteString STRIPE = ByteString.copyFromUtf8(Metadata.STRIPE);

  /** The attribute {@link Metadata#WORD} of files and directories. */
  public static final ByteString WORD = ByteString.copyFromUtf8(Metadata.WORD);

  /** The attribute {@link Metadata#WRITE_BEHIND} of files and directories. */
  public static final ByteString WRITE_BEHIND = ByteString.copyFromUtf8(Metadata.WRITE_BEHIND);

  private PlacementXattrs() {}

  /** The value of {@link #REPLICAS}; empty if the inode has none. */
  public static ByteString replicas(Inode inode) {
    return value(inode, REPLICAS);
  }

  /** The value of {@link #STRIPE}; empty if the inode has none. */
  public static ByteString stripe(Inode inode) {
    return value(inode, STRIPE);
  }

  /** The number in {@link #WORD}; 0 if the inode has none. */
  static int wordBytes(Inode inode) {
    return digit(value(inode, WORD));
  }

  static boolean writesBehind(Inode inode) {
    return !value(inode, WRITE_BEHIND).isEmpty();
  }

  /** Empty if the inode has no such attribute. */
  public static ByteString value(Inode inode, ByteString name) {
    ByteString value = inode.xattrs == null ? null : inode.xattrs.get(name);
    return value == null ? ByteString.EMPTY : value;
  }

  /** Whether a file, or a directory for its new files, says how many replicas are wanted. */
  public static boolean hasReplicas(Inode inode) {
    return inode.xattrs != null && inode.xattrs.get(REPLICAS) != null;
  }

  /** The value of {@link #REPLICAS} that a new file's maker asks for; empty if it asks for none. */
  public static ByteString askedFor(Create create) {
    int wanted = create.getReplicas();
    return wanted < 2 || wanted > ReplicaSet.MOST_WANTED
        ? ByteString.EMPTY
        : ByteString.copyFromUtf8(String.valueOf(wanted));
  }

  /** The number in {@link #REPLICAS}; 0 if the inode has none. */
  public static int wanted(Inode inode) {
    return digit(replicas(inode));
  }

  private static int digit(ByteString value) {
    return value.size() == 1 ? value.byteAt(0) - '0' : 0;
  }
}
