package io.regionfs.metadata.state.records;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.metadata.Metadata;
import io.regionfs.proto.FileType;
import org.jspecify.annotations.Nullable;

/**
 * The seals of files, which are the values of the hidden attribute {@link Metadata#SEALED}. A file
 * is sealed only when no node writes it and the service has its final size.
 *
 * <pre>
 * from         to      when
 * none         OPEN    it is made in a directory that seals, or sealed while a node writes it
 * none         CLOSED  it is sealed while only its home knows its size
 * none, OPEN   SEALED  it is sealed at any other time
 * OPEN         SEALED  its last writer closes it and brings its size
 * OPEN         CLOSED  its last writer closes it without that
 * CLOSED       OPEN    a node opens it for writing, mostly to bring its size
 * CLOSED       SEALED  it is settled
 * </pre>
 *
 * <p>The end of a writer's lease is no close: the file may be incomplete, and the writer may come
 * back.
 */
public final class Seals {
  public static final ByteString NAME = ByteString.copyFromUtf8(Metadata.SEALED);

  private static final ByteString OPEN = ByteString.copyFromUtf8("o");
  private static final ByteString CLOSED = ByteString.copyFromUtf8(Metadata.SEALED_WHEN_SETTLED);
  private static final ByteString SEALED = ByteString.copyFromUtf8("1");

  private final Inodes inodes;
  private final Nodes nodes;

  public Seals(Inodes inodes, Nodes nodes) {
    this.inodes = inodes;
    this.nodes = nodes;
  }

  private static @Nullable ByteString value(Inode inode) {
    return inode.xattrs == null ? null : inode.xattrs.get(NAME);
  }

  /** Whether a node that knows no seals would treat the inode wrongly. */
  public static boolean concern(Inode inode) {
    return value(inode) != null;
  }

  public static boolean isSealed(Inode inode) {
    return SEALED.equals(value(inode)) && !inode.isDirectory();
  }

  public static boolean isPending(Inode inode) {
    return concern(inode) && !SEALED.equals(value(inode));
  }

  private static boolean isWritten(Inode file) {
    return file.opens != null && file.opens.isWritten();
  }

  /** A program stores into the memory that it lends without opening the file. */
  private boolean isLentByProgram(Inode file) {
    Nodes.Member home = nodes.find(file.home());
    return home != null && home.identity().getProgram();
  }

  /** Seals a file now or at its last close, or has a directory seal its new files. */
  public void seal(Inode inode) {
    if (inode.type() != FileType.FILE_TYPE_FILE && !inode.isDirectory()) {
      throw new RefusedException(Errno.EPERM, "only files and directories can be sealed");
    }
    if (isLentByProgram(inode)) {
      throw new RefusedException(Errno.EBUSY, "the file is memory of a program: seal a copy");
    }
    set(inode, isWritten(inode) ? OPEN : inode.isAtHome() ? CLOSED : SEALED);
  }

  public void inherit(Directory parent, Inode made) {
    if (concern(parent) && made.isDirectory()) {
      set(made, SEALED);
    } else if (concern(parent)
        && made.type() == FileType.FILE_TYPE_FILE
        && !isLentByProgram(made)) {
      set(made, OPEN);
    }
  }

  public static void checkRemovable(Inode inode) {
    if (concern(inode) && !inode.isDirectory()) {
      throw new RefusedException(Errno.EPERM, "a seal cannot be removed: replace the file");
    }
  }

  /** To be called before a node opens the file for writing. EPERM if it is sealed. */
  public void beforeWriting(Inode file) {
    if (isSealed(file)) {
      throw new RefusedException(Errno.EPERM, "the file is sealed");
    }
    if (concern(file)) {
      set(file, OPEN);
    }
  }

  /** To be called after a node has closed the file that it wrote. */
  public void writerClosed(Inode file) {
    if (isPending(file) && !isWritten(file)) {
      set(file, file.isAtHome() ? CLOSED : SEALED);
    }
  }

  public void settled(Inode file) {
    if (CLOSED.equals(value(file))) {
      set(file, SEALED);
    }
  }

  /** A close cannot be refused, so the limit of attributes does not apply. */
  private void set(Inode inode, ByteString value) {
    if (!value.equals(value(inode))) {
      Xattrs before = inode.xattrs == null ? Xattrs.NONE : inode.xattrs;
      inodes.setXattrs(inode, before.with(NAME, value, 0, Integer.MAX_VALUE));
    }
  }
}
