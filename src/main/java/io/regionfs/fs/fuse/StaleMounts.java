package io.regionfs.fs.fuse;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.mounts.MountReplacement;
import io.regionfs.base.posix.mounts.MountTable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds and replaces mounts whose daemon was killed. Everything below such a mount fails with
 * ENOTCONN.
 */
public final class StaleMounts {
  private static final Logger LOG = LoggerFactory.getLogger(StaleMounts.class);

  /** How many dead mounts, one on top of the other, are removed at most. */
  private static final int MOST_LAYERS = 16;

  private StaleMounts() {}

  /**
   * Removes a dead RegionFS mount from this directory. Leaves everything else alone.
   *
   * @return whether there was one
   * @throws IOException if it cannot be removed
   */
  public static boolean heal(Path directory) throws IOException {
    Path mountPoint = MountPoint.resolve(directory);
    for (int removed = 0; removed < MOST_LAYERS; removed++) {
      if (!isStale(mountPoint)) {
        return removed > 0;
      }
      MountDetacher.detach(mountPoint);
      LOG.info("Removed a dead mount from {}", mountPoint);
    }
    throw new IOException(mountPoint + ": a dead RegionFS mount is there and cannot be removed");
  }

  /**
   * The directory to mount on first. This is the mount point itself, or a temporary directory if
   * there is a dead mount on the mount point. Then {@link #replace} moves the new mount to its
   * place.
   *
   * <p>Only root can move mounts. Other users need {@link #makeWay}.
   */
  static Path placeFor(Path mountPoint) throws IOException {
    if (!mayMoveMounts() || !isStale(mountPoint)) {
      return mountPoint;
    }
    while (layers(mountPoint) > 1) {
      MountDetacher.detach(mountPoint);
    }
    return Files.createTempDirectory("regionfs-mount");
  }

  /**
   * Removes a dead mount that cannot be replaced. Programs see the directory beneath from now on,
   * so the caller has done all that it can before it mounts.
   *
   * @return that directory, which the caller closes; null if nothing was removed
   */
  static @Nullable BareDirectory makeWay(Path mountPoint) throws IOException {
    Instant before = Instant.now();
    return !mayMoveMounts() && heal(mountPoint) ? new BareDirectory(mountPoint, before) : null;
  }

  private static boolean mayMoveMounts() {
    return LibC.INSTANCE.getuid() == 0;
  }

  private static long layers(Path mountPoint) {
    return MountTable.now().mounts().stream()
        .filter(mount -> mount.isRegionFs() && mount.mountPoint().equals(mountPoint))
        .count();
  }

  /**
   * Moves the new mount from the temporary directory {@code aside} to its mount point. Until then,
   * programs see the dead mount. They never see the directory beneath, into which they could write.
   */
  static void replace(Path aside, Path mountPoint) throws IOException {
    if (!aside.equals(mountPoint)) {
      MountReplacement.move(aside, mountPoint);
      LOG.info("Replaced a dead mount on {}", mountPoint);
    }
  }

  /** Removes the temporary directory, on which nothing is mounted any more. */
  static void leave(Path aside, Path mountPoint) throws IOException {
    if (!aside.equals(mountPoint)) {
      Files.deleteIfExists(aside);
    }
  }

  static boolean isStale(Path mountPoint) throws IOException {
    Optional<MountTable.Mount> mount = MountTable.now().at(mountPoint);
    if (mount.isEmpty() || !mount.get().isRegionFs()) {
      return false;
    }
    int fd =
        LibC.INSTANCE.open(
            mountPoint.toString(), LibC.O_RDONLY | LibC.O_DIRECTORY | LibC.O_CLOEXEC, 0);
    if (fd >= 0) {
      LibC.INSTANCE.close(fd);
      return false;
    }
    int errno = LibC.errno();
    return errno == Errno.ENOTCONN.code() || errno == Errno.ECONNABORTED.code();
  }
}
