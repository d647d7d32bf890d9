package io.regionfs.daemon.state;

import io.regionfs.base.posix.mounts.MountTable;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Where ordinary users reach the nodes of root's mounts. Only root can write to the directory. A
 * socket is named DEVICE-PID: the mount's device number is the same in all mount namespaces, and
 * every user can read it from the mount table.
 */
public final class PublicSockets {
  private static final Path DIRECTORY = Path.of("/run/regionfs-users");

  private PublicSockets() {}

  /** The path for this process's socket. Removes what a killed node with this device has left. */
  public static Path prepare(MountTable.Mount mount) throws IOException {
    Files.createDirectories(DIRECTORY);
    Files.setPosixFilePermissions(DIRECTORY, PosixFilePermissions.fromString("rwxr-xr-x"));
    removeStale(mount);
    return DIRECTORY.resolve(mount.device() + "-" + ProcessHandle.current().pid());
  }

  /** For root, when a node has been killed. It may have unmounted just before. */
  public static void removeOf(long pid) throws IOException {
    remove(sockets("*-" + pid));
  }

  /** For root, when the mount's node has been killed. */
  public static void removeStale(MountTable.Mount mount) throws IOException {
    remove(socketsOf(mount));
  }

  private static void remove(List<Path> sockets) throws IOException {
    for (Path stale : sockets) {
      Files.deleteIfExists(stale);
    }
  }

  /**
   * The node of a mount. Its start time is 0 and its directories are empty: only root knows them.
   */
  public static Optional<RunningMounts.Entry> nodeOf(MountTable.Mount mount) throws IOException {
    Path unknown = Path.of("");
    return socketsOf(mount).stream()
        .findFirst()
        .map(socket ->
            new RunningMounts.Entry(
                pidOf(socket), 0, mount.mountPoint(), unknown, unknown, socket, false, 0));
  }

  private static long pidOf(Path socket) {
    String path = socket.toString();
    return Long.parseLong(path.substring(path.lastIndexOf('-') + 1));
  }

  private static List<Path> socketsOf(MountTable.Mount mount) throws IOException {
    return sockets(mount.device() + "-*");
  }

  private static List<Path> sockets(String glob) throws IOException {
    List<Path> found = new ArrayList<>();
    try (DirectoryStream<Path> sockets = Files.newDirectoryStream(DIRECTORY, glob)) {
      sockets.forEach(found::add);
    } catch (NoSuchFileException e) {
      return List.of();
    }
    return List.copyOf(found);
  }
}
