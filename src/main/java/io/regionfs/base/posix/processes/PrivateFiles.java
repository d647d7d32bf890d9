package io.regionfs.base.posix.processes;

import io.regionfs.base.posix.LibC;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;

/**
 * Keeps other users out of files that RegionFS makes for itself. The directory above such a file
 * may be the user's, and keeps its mode.
 */
public final class PrivateFiles {
  private static final int GROUP_AND_OTHERS = 0077;
  private static final int PERMISSIONS = 07777;

  private PrivateFiles() {}

  /** Sets the umask of this process and of its children. A default ACL overrides a umask. */
  public static void byDefault() {
    var _ = LibC.INSTANCE.umask(GROUP_AND_OTHERS);
  }

  /** Makes an empty private file, or restricts the one that is there. */
  public static void create(Path file) throws IOException {
    try {
      Files.createFile(
          file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
    } catch (FileAlreadyExistsException e) {
      restrict(file);
    }
  }

  /**
   * Takes all rights to a file or directory from its group and from others. A missing one, a
   * symlink, a device and another user's are left alone.
   */
  public static void restrict(Path path) throws IOException {
    try {
      Map<String, Object> found =
          Files.readAttributes(
              path, "unix:uid,mode,isOther,isSymbolicLink", LinkOption.NOFOLLOW_LINKS);
      boolean isLinkOrDevice = found.containsValue(true);
      if (found.get("mode") instanceof Integer mode
          && (mode & GROUP_AND_OTHERS) != 0
          && !isLinkOrDevice
          && Integer.valueOf(Processes.ownUser()).equals(found.get("uid"))) {
        Files.setAttribute(path, "unix:mode", mode & PERMISSIONS & ~GROUP_AND_OTHERS);
      }
    } catch (NoSuchFileException e) {
      // Nobody can read it.
    }
  }
}
