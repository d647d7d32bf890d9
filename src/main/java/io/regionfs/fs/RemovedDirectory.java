package io.regionfs.fs;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;

/** A directory that was removed before it was opened. getdents(2) fails with ENOENT. */
final class RemovedDirectory implements OpenDirectory {
  @Override
  public void list(long afterCookie, Receiver receiver) {
    throw new FsException(Errno.ENOENT, "the directory was removed");
  }

  @Override
  public void close() {
    // Holds nothing.
  }
}
