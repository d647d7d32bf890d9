package io.regionfs.client.nio;

import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.util.EnumSet;
import java.util.Set;

/** Converts permissions between their bits in st_mode and the JDK's enumeration. */
final class FileMode {
  static final int NEW_FILE = 0666;
  static final int NEW_DIRECTORY = 0777;

  private FileMode() {}

  private static int bit(PosixFilePermission permission) {
    return switch (permission) {
      case OWNER_READ -> 0400;
      case OWNER_WRITE -> 0200;
      case OWNER_EXECUTE -> 0100;
      case GROUP_READ -> 040;
      case GROUP_WRITE -> 020;
      case GROUP_EXECUTE -> 010;
      case OTHERS_READ -> 04;
      case OTHERS_WRITE -> 02;
      case OTHERS_EXECUTE -> 01;
    };
  }

  static Set<PosixFilePermission> permissions(int mode) {
    Set<PosixFilePermission> permissions = EnumSet.noneOf(PosixFilePermission.class);
    for (PosixFilePermission permission : PosixFilePermission.values()) {
      if ((mode & bit(permission)) != 0) {
        permissions.add(permission);
      }
    }
    return permissions;
  }

  static int of(Set<?> permissions) {
    int mode = 0;
    for (Object permission : permissions) {
      mode |= bit((PosixFilePermission) permission);
    }
    return mode;
  }

  /**
   * The permissions of a new inode, before the umask.
   *
   * @param usual those without attributes
   */
  static int ofNew(int usual, FileAttribute<?>... attributes) {
    int mode = usual;
    for (FileAttribute<?> attribute : attributes) {
      mode =
          switch (attribute.name()) {
            case "posix:permissions" -> of((Set<?>) attribute.value());
            case "unix:mode" -> (Integer) attribute.value();
            default ->
                throw new UnsupportedOperationException(
                    "'" + attribute.name() + "' not supported as initial attribute");
          };
    }
    return mode;
  }
}
