package io.regionfs.copy.archive;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.SystemCallException;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/**
 * The tree walk of all copies. It finds the names below a directory depth first, without recursion,
 * and follows no symlink. A {@link RemovalList} counts as an attribute of its directory.
 */
public final class NameFinder {
  private final int root;
  private final Exclusions excluded;
  private final Scope scope;
  private final Listener listener;

  /** The directories of caches that it has met, so that it tells once of each cache. */
  private final Set<String> caches = ConcurrentHashMap.newKeySet();

  /** What a walk finds of {@link CacheCopyRules} and of {@link OwnDirectories}. */
  public enum Scope {
    /** Only the new files of writable caches. */
    OWN_FILES,

    /** The origins' files in writable caches too. */
    WITH_ORIGINS,

    /** All that any program sees. */
    EVERYTHING;

    /** A user who names a directory of a cache asks for the origin's files too. */
    public static Scope ofTop(int directory) {
      return CacheCopyRules.isInCache(directory) ? WITH_ORIGINS : OWN_FILES;
    }
  }

  /** Follows a walk. */
  public interface Listener {
    void onUnlisted(String directory, SystemCallException failure);

    /**
     * @param remark for the user; it follows the name
     */
    void onCache(String directory, String remark);

    /**
     * Returns the entries that the walk goes on with, in its order. Their directory is still open.
     */
    default List<AtSyscalls.Entry> onListed(
        int descriptor, String directory, List<AtSyscalls.Entry> entries) {
      entries.sort(Comparator.comparing(AtSyscalls.Entry::name));
      return entries;
    }
  }

  private record Notes(int root, Progress progress) implements Listener {
    @Override
    public void onUnlisted(String directory, SystemCallException failure) {
      progress.problem(
          directory,
          "its contents are missing: " + MountAttributes.reason(root, directory, failure));
    }

    @Override
    public void onCache(String directory, String remark) {
      progress.warning(directory, "it " + remark);
    }
  }

  /**
   * @param root the directory; the caller closes it
   */
  public NameFinder(int root, Exclusions excluded, Scope scope, Listener listener) {
    this.root = root;
    this.excluded = excluded;
    this.scope = scope;
    this.listener = listener;
  }

  /** Finds the entries of each directory in the order of their names. */
  public NameFinder(int root, Exclusions excluded, Scope scope, Progress progress) {
    this(root, excluded, scope, new Notes(root, progress));
  }

  public NameFinder(int root, Exclusions excluded, Progress progress) {
    this(root, excluded, Scope.OWN_FILES, progress);
  }

  /** Gets the path of each file, that of a directory before those of its contents. */
  public interface Receiver<E extends Exception> {
    void found(String name) throws E;
  }

  /**
   * @param prefix empty, or the directory's path with a slash
   */
  private record Level(String prefix, Iterator<AtSyscalls.Entry> left) {}

  public <E extends Exception> void findAll(Receiver<E> receiver) throws E {
    receiver.found("");
    find(new Level("", listOrNote("", "").iterator()), receiver);
  }

  /** Finds all below a directory, or below a symlink to one. */
  public <E extends Exception> void findBelow(String directory, Receiver<E> receiver) throws E {
    find(new Level(directory + "/", listOrNote(directory, directory + "/.").iterator()), receiver);
  }

  /** Finds the entries of a directory that are not known, and all that is below them. */
  public void findNew(
      String directory, Predicate<String> known, Receiver<RuntimeException> receiver)
      throws SystemCallException {
    String prefix = directory.isEmpty() ? "" : directory + "/";
    List<AtSyscalls.Entry> entries = list(directory, directory);
    entries.removeIf(entry -> known.test(prefix + entry.name()));
    find(new Level(prefix, entries.iterator()), receiver);
  }

  private <E extends Exception> void find(Level first, Receiver<E> receiver) throws E {
    Deque<Level> levels = new ArrayDeque<>();
    levels.push(first);
    while (!levels.isEmpty()) {
      Level level = levels.pop();
      if (level.left.hasNext()) {
        AtSyscalls.Entry entry = level.left.next();
        if (level.left.hasNext()) {
          levels.push(level);
        }
        String name = level.prefix + entry.name();
        if (excluded.covers(name)) {
          continue;
        }
        boolean directory = isDirectory(name, entry);
        if (scope != Scope.EVERYTHING
            && (directory ? isLeftOut(name) : RemovalList.isOne(root, name))) {
          continue;
        }
        receiver.found(name);
        if (directory) {
          levels.push(new Level(name + "/", listOrNote(name, name).iterator()));
        }
      }
    }
  }

  private boolean isLeftOut(String directory) {
    if (OwnDirectories.isOne(root, directory)) {
      return true;
    }
    boolean isCache = isReadOnlyCache(directory);
    if (isCache && caches.add(directory)) {
      listener.onCache(directory, CacheCopyRules.LEFT_OUT);
    }
    return isCache;
  }

  private List<AtSyscalls.Entry> list(String directory, String path) throws SystemCallException {
    try (DeepPath at = DeepPath.of(root, path.isEmpty() ? "." : path)) {
      int flags = LibC.O_RDONLY | LibC.O_DIRECTORY | AtSyscalls.O_NOFOLLOW;
      int descriptor = AtSyscalls.open(at.directory(), at.path(), flags, 0);
      try {
        CacheCopyRules.Listing listing =
            scope == Scope.OWN_FILES
                ? CacheCopyRules.list(descriptor)
                : CacheCopyRules.listAll(descriptor);
        if (listing.onlyNew()) {
          warnOfOrigin(directory);
        }
        return listener.onListed(descriptor, directory, listing.entries());
      } finally {
        LibC.INSTANCE.close(descriptor);
      }
    }
  }

  private List<AtSyscalls.Entry> listOrNote(String directory, String path) {
    try {
      return list(directory, path);
    } catch (SystemCallException e) {
      listener.onUnlisted(directory, e);
      return List.of();
    }
  }

  /** Not of the root: a user who persists a cache's directory asks for just its changes. */
  private void warnOfOrigin(String directory) {
    if (caches.add(directory)
        && !directory.isEmpty()
        && !caches.contains(ArchivePaths.parent(directory))) {
      listener.onCache(directory, CacheCopyRules.ONLY_NEW_FILES);
    }
  }

  private boolean isReadOnlyCache(String name) {
    try (DeepPath at = DeepPath.of(root, name)) {
      return CacheCopyRules.isReadOnlyCache(at.directory(), at.path());
    } catch (SystemCallException e) {
      return false; // reading it fails, too, and is noted then
    }
  }

  private boolean isDirectory(String name, AtSyscalls.Entry entry) {
    if (entry.type() != 0) {
      return entry.type() == FileStat.DIRECTORY;
    }
    try (DeepPath at = DeepPath.of(root, name)) {
      return AtSyscalls.stat(at.directory(), at.path()).isDirectory();
    } catch (SystemCallException e) {
      return false; // reading it fails, too, and is noted then
    }
  }
}
