package io.regionfs.archive;

import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.SystemCallException;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/**
 * Finds all names below a directory, depth first and sorted, without recursion. Of {@link Caches}
 * it finds only the new files. A {@link RemovalList} counts as an attribute of its directory.
 *
 * @param root the directory; the caller closes it
 * @param withOrigins whether it finds the origins' files in writable caches too
 * @param caches the directories of caches that it has met, so that it warns once of each cache
 */
public record NameFinder(
    int root, Exclusions excluded, Progress progress, boolean withOrigins, Set<String> caches) {
  public NameFinder(int root, Exclusions excluded, Progress progress) {
    this(root, excluded, progress, false, ConcurrentHashMap.newKeySet());
  }

  /** Gets the path of each file, that of a directory before those of its contents. */
  public interface Receiver<E extends Exception> {
    void found(String name) throws E;
  }

  /**
   * @param prefix empty, or the directory's path with a slash
   */
  private record Level(String prefix, Iterator<FilesAt.Entry> left) {}

  public <E extends Exception> void findAll(Receiver<E> receiver) throws E {
    receiver.found("");
    find(new Level("", listOrNote("").iterator()), receiver);
  }

  /** Finds the entries of a directory that are not known, and all that is below them. */
  public void findNew(
      String directory, Predicate<String> known, Receiver<RuntimeException> receiver)
      throws SystemCallException {
    String prefix = directory.isEmpty() ? "" : directory + "/";
    List<FilesAt.Entry> entries = list(directory);
    entries.removeIf(entry -> known.test(prefix + entry.name()));
    find(new Level(prefix, entries.iterator()), receiver);
  }

  private <E extends Exception> void find(Level first, Receiver<E> receiver) throws E {
    Deque<Level> levels = new ArrayDeque<>();
    levels.push(first);
    while (!levels.isEmpty()) {
      Level level = levels.pop();
      if (level.left.hasNext()) {
        FilesAt.Entry entry = level.left.next();
        if (level.left.hasNext()) {
          levels.push(level);
        }
        String name = level.prefix + entry.name();
        if (excluded.covers(name)) {
          continue;
        }
        boolean directory = isDirectory(name, entry);
        if (directory ? OwnDirectories.isOne(root, name) : RemovalList.isOne(root, name)) {
          continue;
        }
        if (directory && isReadOnlyCache(name)) {
          if (caches.add(name)) {
            progress.warning(name, "it " + Caches.LEFT_OUT);
          }
          continue;
        }
        receiver.found(name);
        if (directory) {
          levels.push(new Level(name + "/", listOrNote(name).iterator()));
        }
      }
    }
  }

  private List<FilesAt.Entry> list(String directory) throws SystemCallException {
    try (DeepPath at = DeepPath.of(root, directory.isEmpty() ? "." : directory)) {
      int flags = LibC.O_RDONLY | LibC.O_DIRECTORY | FilesAt.O_NOFOLLOW;
      int descriptor = FilesAt.open(at.directory(), at.path(), flags, 0);
      try {
        Caches.Listing listing = withOrigins ? Caches.listAll(descriptor) : Caches.list(descriptor);
        if (listing.onlyNew()) {
          warnOfOrigin(directory);
        }
        List<FilesAt.Entry> entries = listing.entries();
        entries.sort(Comparator.comparing(FilesAt.Entry::name));
        return entries;
      } finally {
        LibC.INSTANCE.close(descriptor);
      }
    }
  }

  private List<FilesAt.Entry> listOrNote(String directory) {
    try {
      return list(directory);
    } catch (SystemCallException e) {
      progress.problem(
          directory, "its contents are missing: " + MountAttributes.reason(root, directory, e));
      return List.of();
    }
  }

  /** Not of the root: a user who persists a cache's directory asks for just its changes. */
  private void warnOfOrigin(String directory) {
    if (caches.add(directory)
        && !directory.isEmpty()
        && !caches.contains(FileNames.parent(directory))) {
      progress.warning(directory, "it " + Caches.ONLY_NEW_FILES);
    }
  }

  private boolean isReadOnlyCache(String name) {
    try (DeepPath at = DeepPath.of(root, name)) {
      return Caches.isReadOnlyCache(at.directory(), at.path());
    } catch (SystemCallException e) {
      return false; // reading it fails, too, and is noted then
    }
  }

  private boolean isDirectory(String name, FilesAt.Entry entry) {
    if (entry.type() != 0) {
      return entry.type() == FileStat.DIRECTORY;
    }
    try (DeepPath at = DeepPath.of(root, name)) {
      return FilesAt.stat(at.directory(), at.path()).isDirectory();
    } catch (SystemCallException e) {
      return false; // reading it fails, too, and is noted then
    }
  }
}
