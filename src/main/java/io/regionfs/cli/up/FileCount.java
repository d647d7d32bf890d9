package io.regionfs.cli.up;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.CacheCopyRules;
import io.regionfs.copy.archive.OwnDirectories;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;

/**
 * The regular files at or below a path of the mount, without origins' files and the directories of
 * persist. What cannot be read is left out.
 *
 * @param bytes without holes
 * @param largest the path of the largest file; empty if there is none
 * @param complete false: there may be more
 */
record FileCount(long files, long bytes, String largest, boolean complete) {
  /**
   * @param path as {@link RawNames}
   * @param stops is asked before each file
   */
  static FileCount of(String path, Predicate<FileStat> counts, BooleanSupplier stops) {
    Queue<String> left = new ArrayDeque<>(List.of(path));
    Set<Long> linked = new HashSet<>();
    long files = 0;
    long bytes = 0;
    String largest = "";
    long most = -1;
    do {
      String name = left.remove();
      try {
        FileStat stat = AtSyscalls.stat(name);
        if (stat.isDirectory()) {
          left.addAll(entries(name));
        } else if (stat.isFile()
            && counts.test(stat)
            && (stat.links() == 1 || linked.add(stat.inode()))) {
          files++;
          bytes += Math.min(stat.size(), stat.allocatedBytes());
          largest = stat.size() > most ? name : largest;
          most = Math.max(most, stat.size());
        }
      } catch (SystemCallException e) {
        // The job has removed it.
      }
    } while (!left.isEmpty() && !stops.getAsBoolean());
    return new FileCount(files, bytes, largest, left.isEmpty());
  }

  static FileCount of(Path path, Predicate<FileStat> counts, BooleanSupplier stops) {
    return of(RawNames.of(path), counts, stops);
  }

  /** The paths of a directory's entries. A cache has only its new ones. */
  static List<String> entries(String path) throws SystemCallException {
    int directory = AtSyscalls.openDirectory(path);
    try {
      return CacheCopyRules.isReadOnlyCache(directory, ".")
          ? List.of()
          : CacheCopyRules.list(directory).entries().stream()
              .filter(entry -> !OwnDirectories.isOne(directory, entry.name()))
              .map(entry -> path + "/" + entry.name())
              .toList();
    } finally {
      LibC.INSTANCE.close(directory);
    }
  }

  String text() {
    return (complete ? "" : "at least ")
        + CountFormat.files(files)
        + ", "
        + SizeFormat.format(bytes);
  }
}
