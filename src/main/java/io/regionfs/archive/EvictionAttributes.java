package io.regionfs.archive;

import io.regionfs.posix.FileStat;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Attributes that say whether RegionFS may remove files. RegionFS does not list them. A load sets
 * those that protect files before the files are made, and those that let files go at its end.
 */
final class EvictionAttributes {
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
