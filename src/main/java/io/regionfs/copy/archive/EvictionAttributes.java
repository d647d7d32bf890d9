package io.regionfs.copy.archive;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * Attributes that say whether RegionFS may remove files. RegionFS does not list them. A load sets
 * those that protect files before the files are made, and those that let files go at its end.
 */
public final class EvictionAttributes {
  private static final String EVICT = "user.regionfs.evict";
  private static final String TTL = "user.regionfs.ttl";
  private static final String PINNED = "user.regionfs.pinned";
  private static final String OFF = "off";
  private static final List<String> OF_DIRECTORIES = List.of(EVICT, TTL, PINNED);

  private EvictionAttributes() {}

  /** Those that can be set. */
  static List<String> of(FileStat stat) {
    if (stat.isDirectory()) {
      return OF_DIRECTORIES;
    }
    return stat.isFile() ? List.of(PINNED) : List.of();
  }

  static boolean isOfDirectory(String attribute) {
    return OF_DIRECTORIES.contains(attribute);
  }

  /** Whether a directory's own attributes let files below it be removed. */
  public static boolean evicts(ArchivedFile directory) {
    return !removing(directory).isEmpty() && !protecting(directory).containsKey(PINNED);
  }

  /** The directory at or above this real path whose attributes let files there be removed. */
  public static Optional<Path> evictingAbove(Path directory) throws SystemCallException {
    Path evicting = null;
    Set<String> undecided = new HashSet<>(List.of(EVICT, TTL));
    long filesystem = AtSyscalls.stat(RawNames.of(directory)).filesystem();
    for (Path at = directory;
        at != null && AtSyscalls.stat(RawNames.of(at)).filesystem() == filesystem;
        at = at.getParent()) {
      if (valueAt(at, PINNED).equals("1")) {
        return Optional.empty();
      }
      for (String attribute : List.of(TTL, EVICT)) {
        String value = valueAt(at, attribute);
        if (!value.isEmpty() && undecided.remove(attribute) && !value.equals(OFF)) {
          evicting = at;
        }
        if (attribute.equals(EVICT) && value.equals(OFF)) {
          undecided.clear();
        }
      }
    }
    return Optional.ofNullable(evicting);
  }

  private static String valueAt(Path directory, String attribute) throws SystemCallException {
    byte[] value =
        Files.isReadable(directory)
            ? AtSyscalls.xattr(AtSyscalls.AT_FDCWD, RawNames.of(directory), attribute)
            : null;
    return value == null ? "" : new String(value, StandardCharsets.ISO_8859_1);
  }

  /** Those of a directory that keep files. */
  static Map<String, String> protecting(ArchivedFile directory) {
    return archived(directory, true);
  }

  /** Those of a directory that let files be removed. */
  static Map<String, String> removing(ArchivedFile directory) {
    return archived(directory, false);
  }

  private static Map<String, String> archived(ArchivedFile directory, boolean protecting) {
    Map<String, String> values = new TreeMap<>();
    for (String attribute : OF_DIRECTORIES) {
      byte[] bytes = directory.xattrs().get(attribute);
      String value = bytes == null ? "" : new String(bytes, StandardCharsets.ISO_8859_1);
      boolean protects = attribute.equals(PINNED) ? value.equals("1") : value.equals(OFF);
      if (!value.isEmpty() && protects == protecting) {
        values.put(attribute, value);
      }
    }
    return values;
  }
}
