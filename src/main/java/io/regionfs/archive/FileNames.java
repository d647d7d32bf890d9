package io.regionfs.archive;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/** Splits the name of a file in an archive into the names of directories and its own. */
public final class FileNames {
  private FileNames() {}

  /**
   * Empty for the directory that was saved.
   *
   * @throws IllegalArgumentException if the name leads out of that directory
   */
  static List<String> of(String path) {
    if (path.indexOf(0) >= 0) {
      throw new IllegalArgumentException("its name contains a NUL byte");
    }
    if (path.startsWith("/")) {
      throw new IllegalArgumentException("its name begins with a slash");
    }
    List<String> names = new ArrayList<>();
    for (String name : path.split("/", -1)) {
      if (name.equals("..")) {
        throw new IllegalArgumentException("its name leads through '..'");
      }
      if (!name.isEmpty() && !name.equals(".")) {
        names.add(name);
      }
    }
    return names;
  }

  /**
   * The path of a file's directory. Empty for the directory that was saved, and for its entries.
   */
  public static String parent(String path) {
    return path.substring(0, Math.max(0, path.lastIndexOf('/')));
  }

  /** As {@link #of}. */
  public static void requireBelow(String path) {
    var unused = of(path);
  }

  /** A name for what is not complete yet. */
  static String temporary() {
    return temporary(ThreadLocalRandom.current().nextLong());
  }

  static String temporary(long number) {
    return ".regionfs-load-" + Long.toHexString(number);
  }
}
