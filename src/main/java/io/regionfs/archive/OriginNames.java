package io.regionfs.archive;

import io.regionfs.model.NewNamesPage;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.SystemCallException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Lets a load put its members on top of the origin's files of a writable cache. The origin's
 * directories take their entries, and lose the names that were hidden when the copy was made. Any
 * other name of the origin gives way to a member. For one thread.
 */
final class OriginNames {
  private static final int OWNER = 0700;

  private final Progress progress;

  /** The members that are directories of a cache, by path, with their times before the load. */
  private final Map<String, Instant> directories = new HashMap<>();

  OriginNames(int root, Progress progress) throws SystemCallException {
    this.progress = progress;
    if (Caches.isOfOrigin(root, ".")) {
      directories.put("", FilesAt.stat(root, ".").modified());
    }
  }

  /**
   * Whether what has the member's name shows the origin. A directory is removed unless the member
   * can use it. A file stays until it is replaced.
   */
  boolean giveWay(ArchivedFile member, String path, int parent, String name)
      throws SystemCallException {
    if (path.isEmpty() || !directories.containsKey(FileNames.parent(path))) {
      return false;
    }
    FileStat there = FilesAt.statIfThere(parent, name);
    if (there == null
        || (member.isDirectory() && Caches.takesEntries(there))
        || !Caches.isOfOrigin(parent, name)) {
      return false;
    }
    if (there.modified().isAfter(member.modified())) {
      progress.warning(member.name(), "it hides a newer file of the cache's origin");
    }
    return !there.isDirectory() || Caches.removeOfOrigin(parent, name);
  }

  /** To be called for each existing directory. Returns whether it is one of a cache. */
  boolean takeIfOfOrigin(ArchivedFile member, String path, int parent, String name)
      throws SystemCallException {
    if (!Caches.isOfOrigin(parent, name)) {
      return false;
    }
    FileStat stat = FilesAt.stat(parent, name);
    directories.putIfAbsent(path, stat.modified());
    if (hasOwnRights(member) && (stat.mode() & OWNER) != OWNER) {
      FilesAt.setMode(parent, name, stat.mode() | OWNER); // until the load ends
    }
    int directory = FilesAt.open(parent, name, FilesAt.O_PATH | LibC.O_DIRECTORY, 0);
    try {
      for (String hidden : hiddenBy(member)) {
        if (!List.of("", ".", "..").contains(hidden)) {
          var _ = Caches.removeOfOrigin(directory, hidden);
        }
      }
    } finally {
      LibC.INSTANCE.close(directory);
    }
    return true;
  }

  private static List<String> hiddenBy(ArchivedFile directory) {
    byte[] names = directory.xattrs().get(Caches.HIDDEN);
    return names == null
        ? List.of()
        : List.of(new String(names, StandardCharsets.ISO_8859_1).split("/", -1));
  }

  boolean has(String path) {
    return directories.containsKey(path);
  }

  /** Otherwise the rights of such a directory go on following the origin. */
  static boolean hasOwnRights(ArchivedFile directory) {
    return hiddenBy(directory).contains(NewNamesPage.OWN_RIGHTS);
  }

  /** The member as one of the cache's directories takes it: with the later of both times. */
  ArchivedFile merged(ArchivedFile directory, String path) {
    Instant before = directories.getOrDefault(path, Instant.MIN);
    return before.isAfter(directory.modified())
        ? directory.withContents(0, List.of(), before)
        : directory;
  }
}
