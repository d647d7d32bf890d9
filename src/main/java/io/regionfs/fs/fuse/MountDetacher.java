package io.regionfs.fs.fuse;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.mounts.Fusermount;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Unmounts with umount2(2), or with fusermount if this process lacks the privilege. */
final class MountDetacher {
  private static final int FUSERMOUNT_SECONDS = 20;

  private MountDetacher() {}

  /**
   * Detaches the mount from the directory, even if it is in use or dead. The connection to its
   * daemon lives until nobody uses the mount any more.
   */
  static void detach(Path mountPoint) throws IOException {
    if (LibC.INSTANCE.umount2(mountPoint.toString(), LibC.MNT_DETACH) == 0) {
      return;
    }
    int errno = LibC.errno();
    if (errno == Errno.EINVAL.code()) {
      return; // not mounted any more
    }
    if (errno != Errno.EPERM.code()) {
      throw new IOException("cannot unmount " + mountPoint + " (errno " + errno + ")");
    }
    fusermount(mountPoint);
  }

  private static void fusermount(Path mountPoint) throws IOException {
    List<String> command = List.of(Fusermount.program(), "-u", "-z", "--", mountPoint.toString());
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    try (InputStream said = process.getInputStream()) {
      if (!process.waitFor(FUSERMOUNT_SECONDS, TimeUnit.SECONDS)) {
        process.destroyForcibly();
        throw new IOException(String.join(" ", command) + " does not end");
      }
      if (process.exitValue() != 0) {
        throw new IOException(
            "cannot unmount "
                + mountPoint
                + ": "
                + new String(said.readAllBytes(), StandardCharsets.UTF_8).strip());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted while unmounting " + mountPoint, e);
    }
  }
}
