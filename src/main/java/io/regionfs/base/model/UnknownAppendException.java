package io.regionfs.base.model;

/** The EIO for an append whose records have been lost with a process. */
public final class UnknownAppendException extends FsException {
  public UnknownAppendException(InodeId inode) {
    super(
        Errno.EIO,
        "a process ended during an append to file "
            + inode
            + ", and it is not known whether the bytes were appended");
  }
}
