package io.regionfs.archive;

import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.SystemCallException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Puts the change times of loaded files into the order of their modification times, because
 * programs find their newest checkpoint by either. No call sets a change time, so each file is
 * touched in its turn. For one thread.
 */
public final class ChangeTimes {
  /** So many of the newest files wait for a coarse clock, so that their change times differ. */
  private static final int MOST_DISTINCT = 256;

  /** Two ticks of the slowest kernel clock. A filesystem with coarser times is not waited for. */
  private static final Duration LONGEST_TICK = Duration.ofMillis(20);

  private static final Duration POLL = Duration.ofMillis(1);

  private final Parents parents;

  /** By path, in the order of the load. */
  private final Map<String, Loaded> loaded = new LinkedHashMap<>();

  private boolean awaitsTicks = true;
  private Instant lastModified = Instant.MIN;
  private Instant lastChanged = Instant.MIN;

  private record Loaded(String path, @Nullable Instant accessed, Instant modified) {}

  ChangeTimes(Parents parents) {
    this.parents = parents;
  }

  /**
   * Orders files that another program has copied.
   *
   * @param paths from the directory
   */
  public static void order(String directory, List<String> paths) throws SystemCallException {
    int root = FilesAt.openDirectory(directory);
    try (Parents parents = new Parents(root)) {
      ChangeTimes times = new ChangeTimes(parents);
      for (String path : paths) {
        try {
          FileStat stat = FilesAt.stat(root, path);
          times.loaded.put(path, new Loaded(path, stat.accessed(), stat.modified()));
        } catch (SystemCallException e) {
          // It has vanished, is evicted, or lies below a closed directory.
        }
      }
      times.order();
    } finally {
      LibC.INSTANCE.close(root);
    }
  }

  void onLoaded(String path, ArchivedFile file) {
    loaded.put(path, new Loaded(path, file.accessed(), file.modified()));
  }

  /** To be called after all other changes. */
  void order() {
    List<Loaded> oldestFirst =
        loaded.values().stream().sorted(Comparator.comparing(Loaded::modified)).toList();
    loaded.clear();
    int left = oldestFirst.size();
    for (Loaded file : oldestFirst) {
      try {
        touch(file, left-- <= MOST_DISTINCT);
      } catch (SystemCallException e) {
        // It is evicted, another user's, or below a closed directory. Its bytes are loaded.
      }
    }
  }

  /** Sets only the access time, as a program may have written the file since it was loaded. */
  private void touch(Loaded file, boolean isAmongNewest) throws SystemCallException {
    List<String> names = FileNames.of(file.path);
    Integer parent = parents.of(names, false);
    if (parent == null) {
      return;
    }
    String name = names.isEmpty() ? "." : names.getLast();
    Instant accessed = Objects.requireNonNullElseGet(file.accessed, Instant::now);
    FilesAt.setTimes(parent, name, accessed, null);
    if (!isAmongNewest || !awaitsTicks) {
      return;
    }
    long deadline = System.nanoTime() + LONGEST_TICK.toNanos();
    Instant changed = FilesAt.stat(parent, name).changed();
    while (awaitsTicks && file.modified.isAfter(lastModified) && !changed.isAfter(lastChanged)) {
      boolean isLastTry = System.nanoTime() - deadline > 0;
      LockSupport.parkNanos(POLL.toNanos());
      FilesAt.setTimes(parent, name, accessed, null);
      changed = FilesAt.stat(parent, name).changed();
      awaitsTicks = !isLastTry || changed.isAfter(lastChanged);
    }
    lastModified = file.modified;
    lastChanged = changed;
  }
}
