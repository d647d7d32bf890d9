package io.regionfs.archive;

import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.NativeText;
import io.regionfs.posix.SystemCallException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Lets a load put its members among the origin's files of a writable cache. The origin's
 * directories take their entries. Any other name that the origin has got since the copy was made
 * cannot be replaced, so the member goes beside it. For one thread.
 */
final class OriginNames {
  private final int root;
  private final Progress progress;

  /** The paths of the members that are directories of a cache. */
  private final Set<String> directories = new HashSet<>();

  /** The new paths of members. */
  private final Map<String, String> moved = new HashMap<>();

  OriginNames(int root, Progress progress) throws SystemCallException {
    this.root = root;
    this.progress = progress;
    if (Caches.isOfOrigin(root, ".")) {
      directories.add("");
    }
  }

  /** To be called for each existing directory. Those of a cache take no attributes. */
  boolean takeIfOfOrigin(String path, int parent, String name) throws SystemCallException {
    boolean isOfOrigin = Caches.isOfOrigin(parent, name);
    if (isOfOrigin) {
      directories.add(path);
    }
    return isOfOrigin;
  }

  /** The member under the name that it gets. */
  ArchivedFile placed(ArchivedFile file) throws SystemCallException {
    if (directories.isEmpty()) {
      return file;
    }
    String path = normalized(file.name());
    if (!moved.containsKey(path) && collides(path, file)) {
      try (DeepPath at = DeepPath.of(root, path)) {
        String suffix = Caches.freeSuffix(at.directory(), at.path());
        moved.put(path, path + suffix);
        progress.warning(
            file.name(),
            "the cache's origin has this name now, so it is loaded as "
                + NativeText.shown(path + suffix));
      }
    }
    return moved.isEmpty()
        ? file
        : file.withNames(
            newName(file.name()), file.sameAs() == null ? null : newName(file.sameAs()));
  }

  private boolean collides(String path, ArchivedFile file) throws SystemCallException {
    if (path.isEmpty() || !directories.contains(FileNames.parent(path))) {
      return false;
    }
    try (DeepPath at = DeepPath.of(root, path)) {
      FileStat there = FilesAt.statIfThere(at.directory(), at.path());
      return there != null
          && !(file.isDirectory() && Caches.takesEntries(there))
          && Caches.isOfOrigin(at.directory(), at.path());
    }
  }

  private String newName(String name) {
    String path = normalized(name);
    return FileNames.upwards(path)
        .filter(moved::containsKey)
        .findFirst()
        .map(above -> moved.get(above) + path.substring(above.length()))
        .orElse(name);
  }

  private static String normalized(String name) {
    return String.join("/", FileNames.of(name));
  }
}
