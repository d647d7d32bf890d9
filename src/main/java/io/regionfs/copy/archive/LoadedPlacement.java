package io.regionfs.copy.archive;

import static io.regionfs.copy.archive.PlacementAttributes.INHERITED_BY_FILES;
import static io.regionfs.copy.archive.PlacementAttributes.NO_STRIPES;
import static io.regionfs.copy.archive.PlacementAttributes.STRIPE;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.SystemCallException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Decides how the placement of a loaded member differs from what it inherits from its directory.
 *
 * <p>A member gets the attributes that the archive has for it. It does not get one that the archive
 * has only for its directory. Where the archive has none, the target directory's applies, so that
 * an archive can be loaded into a directory that asks for copies.
 *
 * <p>A placement is a map from attributes to values. An empty value removes the attribute.
 */
final class LoadedPlacement {
  /** What the target directory asked for before the load. */
  private final Map<String, String> defaults = new HashMap<>();

  /** The directories that have a placement in the archive, by their path. */
  private final Map<String, Map<String, String>> directories = new HashMap<>();

  LoadedPlacement(int target) throws SystemCallException {
    for (String attribute : PlacementAttributes.ofDirectories()) {
      byte[] value = AtSyscalls.xattr(target, ".", attribute);
      if (value != null) {
        defaults.put(attribute, new String(value, StandardCharsets.ISO_8859_1));
      }
    }
  }

  /** What to set on a directory before anything is made in it. */
  Map<String, String> ofDirectory(ArchivedFile directory, List<String> names) {
    Map<String, String> own = archived(directory, PlacementAttributes.ofDirectories());
    if (!own.isEmpty()) {
      directories.put(String.join("/", names), own);
    }
    if (names.isEmpty()) {
      // The target may have these from an earlier load of the same archive.
      own.forEach(defaults::remove);
      return own;
    }
    Map<String, String> placement = new HashMap<>(own);
    for (String attribute : ofParent(names).keySet()) {
      placement.putIfAbsent(attribute, defaults.getOrDefault(attribute, ""));
    }
    return placement;
  }

  /**
   * What to change of a file's directory to make the file. Mostly nothing.
   *
   * @param home where the file belongs, unless the target directory chooses; empty: anywhere
   */
  Map<String, String> ofFile(ArchivedFile file, List<String> names, String home) {
    Map<String, String> parent = ofParent(names);
    Map<String, String> placement = archived(file, INHERITED_BY_FILES);
    for (String attribute : INHERITED_BY_FILES) {
      if (parent.containsKey(attribute)) {
        placement.putIfAbsent(attribute, defaults.getOrDefault(attribute, ""));
      }
    }
    String stripes = file.stripes();
    if (stripes != null) {
      placement.put(
          STRIPE, stripes.equals(NO_STRIPES) ? defaults.getOrDefault(STRIPE, "") : stripes);
    }
    if (!home.isEmpty() && !defaults.containsKey(PlacementAttributes.HOME)) {
      placement.put(PlacementAttributes.HOME, home);
    }
    parent.forEach(placement::remove);
    return placement;
  }

  /** Whether a loaded file was striped when it was saved, and is not striped alike now. */
  static boolean lacksStripes(ArchivedFile file, int directory, String name) {
    String stripes = file.stripes();
    if (stripes == null || stripes.equals(NO_STRIPES)) {
      return false;
    }
    try {
      return !stripes.equals(PlacementAttributes.stripesOf(directory, name));
    } catch (SystemCallException e) {
      return false; // its mode forbids reading attributes
    }
  }

  private Map<String, String> ofParent(List<String> names) {
    return directories.isEmpty()
        ? Map.of()
        : directories.getOrDefault(String.join("/", names.subList(0, names.size() - 1)), Map.of());
  }

  private static Map<String, String> archived(ArchivedFile member, List<String> attributes) {
    Map<String, String> values = new HashMap<>();
    for (String attribute : attributes) {
      byte[] value = member.xattrs().get(attribute);
      if (value != null) {
        values.put(attribute, new String(value, StandardCharsets.ISO_8859_1));
      }
    }
    return values;
  }
}
