package io.regionfs.base.posix.mounts;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.SystemCallException;
import java.nio.file.Path;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Tells whether files of this user are open or mapped for writing. The kernel grants a read lease
 * only if they are not. Network filesystems also refuse it without a delegation, so there the
 * processes are searched, once for each object. Source: fcntl(2), F_SETLEASE.
 */
public final class FileWriters {
  private static final int F_SETSIG = 10;
  private static final int F_RDLCK = 0;
  private static final int SIGURG = 23;

  private final int directory;
  private final Path path;
  private @Nullable Set<Long> written;

  /**
   * @param directory an open directory
   * @param path its path; another filesystem may have been mounted on it since
   */
  public FileWriters(int directory, Path path) {
    this.directory = directory;
    this.path = path;
  }

  /**
   * @param name of a regular file, below the directory
   */
  public boolean mayWrite(String name, FileStat file) {
    int refusal = askForLease(name);
    if (refusal == 0) {
      return false;
    }
    if (refusal == Errno.EAGAIN.code() && !needsDelegation(file)) {
      return true;
    }
    if (written == null) {
      written = MountUsers.inodesWrittenBelow(path);
    }
    return written.contains(file.inode());
  }

  /** Returns the errno, or 0. */
  private int askForLease(String name) {
    int file;
    try {
      file =
          AtSyscalls.open(
              directory, name, LibC.O_RDONLY | LibC.O_NONBLOCK | AtSyscalls.O_NOFOLLOW, 0);
    } catch (SystemCallException e) {
      return e.errno();
    }
    try {
      // A writer that comes meanwhile would otherwise end this process with SIGIO.
      LibC.INSTANCE.fcntl(file, F_SETSIG, SIGURG);
      return LibC.INSTANCE.fcntl(file, LibC.F_SETLEASE, F_RDLCK) == 0 ? 0 : LibC.errno();
    } finally {
      LibC.INSTANCE.close(file);
    }
  }

  private static boolean needsDelegation(FileStat file) {
    String device = (file.filesystem() >>> Integer.SIZE) + ":" + (int) file.filesystem();
    return MountTable.now().mounts().stream()
        .anyMatch(
            mount -> mount.device().equals(device) && mount.type().matches("nfs4?|cifs|smb3"));
  }
}
