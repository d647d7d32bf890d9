package io.regionfs.daemon.state;

import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.nio.file.AccessMode;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Checks and makes the mount point. If only the last directory of the path is missing, it is made.
 * It stays after the mount.
 */
public final class MountDirectory {
  private MountDirectory() {}

  /**
   * Checks the mount point at the beginning, so that the message comes at once. A stale mount
   * cannot be examined, and is replaced.
   *
   * @throws CommandException if nothing can be mounted there
   */
  public static void check(Path path) {
    if (MountTable.now().contains(path) || Files.isDirectory(path)) {
      return;
    }
    if (Files.exists(path)) {
      throw new CommandException(path + " is not a directory: name one to mount on");
    }
    Path parent = path.getParent();
    if (parent != null && !Files.isDirectory(parent)) {
      throw new CommandException(
          path
              + " does not exist, nor does "
              + parent
              + ": "
              + ShellQuoting.command("mkdir", "-p", path));
    }
    try {
      if (parent != null) {
        parent.getFileSystem().provider().checkAccess(parent, AccessMode.WRITE);
      }
    } catch (IOException e) {
      throw cannotMake(path, e);
    }
  }

  public static void make(Path path) {
    check(path);
    if (MountTable.now().contains(path) || Files.isDirectory(path)) {
      return;
    }
    try {
      Files.createDirectory(path);
    } catch (IOException e) {
      throw cannotMake(path, e);
    }
  }

  private static CommandException cannotMake(Path path, IOException cause) {
    return new CommandException(
        "cannot make directory "
            + path
            + ": "
            + DefaultDirectories.reason(cause)
            + ": name one that this user can write to",
        cause);
  }
}
