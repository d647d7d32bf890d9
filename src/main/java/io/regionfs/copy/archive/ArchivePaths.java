package io.regionfs.copy.archive;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Splits the name of a file in an archive into the names of directories and its own. */
public final class ArchivePaths {
  /** Begins the temporary names of a stage-out. */
  public static final String STAGE_OUT_PREFIX = ".regionfs-up-";

  private static final Pattern DIGITS = Pattern.compile("\\d+");

  /** Puts {@code step-900} before {@code step-1000}. */
  public static final Comparator<String> BY_NUMBERS =
      Comparator.comparing(path ->
          DIGITS
              .matcher(path)
              .replaceAll(run -> "0".repeat(Math.max(0, 255 - run.group().length())) + "$0"));

  private ArchivePaths() {}

  /**
   * Empty for the directory that was saved.
   *
   * @throws IllegalArgumentException if the name leads out of that directory
   */
  public static List<String> of(String path) {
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

  /** The name of a file in its directory. */
  public static String last(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }

  /** The path itself, and its directories below the one that was saved. */
  public static Stream<String> upwards(String path) {
    return Stream.iterate(path, at -> !at.isEmpty(), ArchivePaths::parent);
  }

  /** Whether the path is this entry, or lies below it. */
  public static boolean isIn(String path, String entry) {
    return entry.isEmpty() || path.equals(entry) || path.startsWith(entry + "/");
  }

  /** The same for all siblings whose names differ only in their numbers. */
  public static String stem(String path) {
    int name = path.lastIndexOf('/') + 1;
    return path.substring(0, name) + DIGITS.matcher(path.substring(name)).replaceAll("\0");
  }

  /** Whether the last name of the path has a digit. */
  public static boolean isNumbered(String path) {
    return !stem(path).equals(path);
  }

  /** Whether the paths differ only in the numbers of their directories. */
  public static boolean areNamesakes(String path, String other) {
    return path.substring(parent(path).length()).equals(other.substring(parent(other).length()))
        && stem(parent(path)).equals(stem(parent(other)));
  }

  /** Whether the paths part at siblings whose names differ only in their numbers. */
  public static boolean partAtNumbers(String path, String other) {
    return upwards(path)
        .anyMatch(at -> upwards(other).anyMatch(to -> !to.equals(at) && stem(to).equals(stem(at))));
  }

  /** As {@link #of}. */
  public static void requireBelow(String path) {
    var _ = of(path);
  }

  /** A name for what is not complete yet. */
  static String temporary() {
    return temporary(ThreadLocalRandom.current().nextLong());
  }

  /** The same for a stage-out. */
  public static String temporaryOfStageOut() {
    return STAGE_OUT_PREFIX + Long.toHexString(ThreadLocalRandom.current().nextLong());
  }

  static String temporary(long number) {
    return ".regionfs-load-" + Long.toHexString(number);
  }
}
