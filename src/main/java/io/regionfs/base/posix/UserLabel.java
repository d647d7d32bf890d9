package io.regionfs.base.posix;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;

/**
 * Stands for a user in the names of files in shared directories, such as /tmp. It is the user's
 * number. Every user can be number 0 in a user namespace, so there the number outside follows:
 * {@code 0.1234}. The scripts of agents derive the same label. Source: user_namespaces(7).
 */
public record UserLabel(int uid, String text) {
  public static UserLabel of(int uid) {
    try {
      return of(uid, Files.readAllLines(Path.of("/proc/self/uid_map")));
    } catch (IOException e) {
      return of(uid, List.of()); // a kernel without user namespaces
    }
  }

  static UserLabel of(int uid, List<String> map) {
    long inside = Integer.toUnsignedLong(uid);
    for (String line : map) {
      String[] range = line.strip().split("\\s+", -1);
      long offset = inside - Long.parseLong(range[0]);
      long outside = Long.parseLong(range[1]) + offset;
      if (offset >= 0 && offset < Long.parseLong(range[2]) && outside != inside) {
        return new UserLabel(uid, inside + "." + outside);
      }
    }
    return new UserLabel(uid, Long.toString(inside));
  }

  /** The file with this label in its name, or else this user's file of 0.8.0, with the number. */
  public Path fileIn(Path parent, String prefix, String suffix) {
    Path labelled = parent.resolve(prefix + text + suffix);
    Path numbered = parent.resolve(prefix + Integer.toUnsignedString(uid) + suffix);
    return !labelled.equals(numbered) && !owns(labelled) && owns(numbered) ? numbered : labelled;
  }

  /** Matches both forms of {@link #fileIn}. */
  public String glob() {
    return "{" + text + "," + Integer.toUnsignedString(uid) + "}";
  }

  /** Does not follow a link. */
  public boolean owns(Path file) {
    try {
      return Files.getAttribute(file, "unix:uid", LinkOption.NOFOLLOW_LINKS).equals(uid);
    } catch (IOException e) {
      return false;
    }
  }
}
