package io.regionfs.fs;

import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;

/**
 * The flags of open(2) that matter here. O_APPEND does not: the kernel says with each write whether
 * it appends. {@code kill} says which privileges O_TRUNC removes. Source: asm-generic/fcntl.h.
 */
record OpenFlags(boolean read, boolean write, boolean truncate, boolean marksRead, Kill kill) {
  static final int O_WRONLY = 1;
  static final int O_RDWR = 2;
  static final int O_EXCL = 0200;
  static final int O_TRUNC = 01000;
  static final int O_APPEND = 02000;
  static final int O_NOATIME = 01000000;
  private static final int O_ACCMODE = 3;

  /** Whether an open with these flags neither reads nor changes the bytes that the file has. */
  static boolean onlyAppend(int flags) {
    return (flags & (O_ACCMODE | O_APPEND | O_TRUNC)) == (O_WRONLY | O_APPEND);
  }

  static OpenFlags of(int flags) {
    int access = flags & O_ACCMODE;
    if (access == O_ACCMODE) {
      throw new FsException(Errno.EINVAL, "open flags 0" + Integer.toOctalString(flags));
    }
    return new OpenFlags(
        access != O_WRONLY,
        access != 0,
        (flags & O_TRUNC) != 0,
        (flags & O_NOATIME) == 0,
        (flags & FileSystem.OPEN_KILLS) == 0 ? Kill.CAPABILITY : Kill.ALL);
  }
}
