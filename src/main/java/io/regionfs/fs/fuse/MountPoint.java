package io.regionfs.fs.fuse;

import io.regionfs.base.posix.Capabilities;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.base.posix.mounts.MountTable;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/** Checks the directory to mount on. Every error message says what the user can do. */
final class MountPoint {
  private static final Path DEVICE = Path.of("/dev/fuse");

  private MountPoint() {}

  /**
   * The absolute path without symbolic links, as in the mount table. The last component is not
   * opened, because a dead mount there answers nothing.
   */
  static Path resolve(Path directory) throws IOException {
    Path absolute = directory.toAbsolutePath().normalize();
    if (Files.isSymbolicLink(absolute)) {
      return absolute.toRealPath();
    }
    Path parent = absolute.getParent();
    Path name = absolute.getFileName();
    if (parent == null || name == null) {
      return absolute;
    }
    if (!Files.isDirectory(parent)) {
      throw new IOException(directory + ": no such directory");
    }
    return parent.toRealPath().resolve(name);
  }

  /**
   * Checks that the directory can be mounted on, and returns its resolved path. A dead mount there
   * cannot be checked. It is replaced later.
   */
  static Path prepare(Path directory, FuseOptions options) throws IOException {
    checkDevice();
    Path mountPoint = resolve(directory);
    if (StaleMounts.isStale(mountPoint)) {
      return mountPoint;
    }
    if (!Files.exists(mountPoint)) {
      throw new IOException(directory + ": no such directory");
    }
    if (!Files.isDirectory(mountPoint)) {
      throw new IOException(directory + ": not a directory");
    }
    Optional<MountTable.Mount> mount = MountTable.now().at(mountPoint);
    if (mount.isPresent() && mount.get().isRegionFs()) {
      throw new IOException(
          directory
              + ": RegionFS is already mounted there: "
              + ShellQuoting.command("fusermount", "-u", directory));
    }
    if (!options.nonEmpty() && !isEmpty(mountPoint)) {
      throw new IOException(
          directory + " is not empty: to mount over it and hide what it holds, give -o nonempty");
    }
    return mountPoint;
  }

  private static void checkDevice() throws IOException {
    if (!Files.exists(DEVICE)) {
      throw new IOException(
          "there is no /dev/fuse: modprobe fuse; in a container it needs --device /dev/fuse"
              + " --cap-add SYS_ADMIN");
    }
    if (!Files.isReadable(DEVICE) || !Files.isWritable(DEVICE)) {
      throw new IOException(
          "/dev/fuse may not be opened by this user: chmod 666 /dev/fuse, or mount as root");
    }
    // For other users, fusermount mounts with its own privileges. User 0 gains none from it.
    if (LibC.INSTANCE.getuid() == 0 && !Capabilities.allowMounting()) {
      throw new IOException(
          "this process may not mount: a container needs --cap-add SYS_ADMIN, a user namespace a"
              + " mount namespace of its own (unshare -rm)");
    }
  }

  private static boolean isEmpty(Path directory) throws IOException {
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
      return !entries.iterator().hasNext();
    }
  }
}
