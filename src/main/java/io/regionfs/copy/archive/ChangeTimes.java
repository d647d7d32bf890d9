package io.regionfs.copy.archive;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.SystemCallException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Puts the change times of copies into the order of their modification times, because programs find
 * their newest checkpoint by either. No call sets a change time, so each file is touched in its
 * turn. For one thread.
 *
 * <p>A coarse clock gives many files the same time, and waiting a tick for each would take hours.
 * So only some files wait: the newest of all, and the newest of each series.
 */
public final class ChangeTimes {
  /** So many files of each of the two kinds wait for a coarse clock. */
  private static final int MOST_WAITING = 256;

  /** Two ticks of the slowest kernel clock. A filesystem with coarser times is not waited for. */
  private static final Duration LONGEST_TICK = Duration.ofMillis(20);

  /** For all files together, if hosts whose clocks differ date them. */
  private static final Duration SKEW_PATIENCE = Duration.ofSeconds(10);

  private static final Duration POLL = Duration.ofMillis(1);

  private final Filesystem filesystem;

  /** By path, in the order of the copy. */
  private final Map<String, Copy> copies = new LinkedHashMap<>();

  private boolean awaitsTicks = true;
  private long skewNanosLeft = SKEW_PATIENCE.toNanos();

  /** Touches files. */
  interface Filesystem {
    /** Sets only the access time, as a program may have written the file. Returns the ctime. */
    Instant touch(String path, Instant accessed) throws SystemCallException;
  }

  /**
   * @param weight how likely it is to be a checkpoint
   */
  private record Copy(String path, @Nullable Instant accessed, Instant modified, long weight) {}

  private record Ranked(Copy copy, int newerInSeries) {}

  ChangeTimes(Filesystem filesystem) {
    this.filesystem = filesystem;
  }

  static Filesystem of(DirectorySink sink) {
    return (path, accessed) -> {
      DirectorySink.Place place = sink.place(path, false);
      AtSyscalls.setTimes(place.directory(), place.name(), accessed, null);
      return AtSyscalls.stat(place.directory(), place.name()).changed();
    };
  }

  /** As {@link #order(String, List, Runnable)}, for a caller that shows no progress. */
  public static void order(String directory, List<String> paths) throws SystemCallException {
    order(directory, paths, () -> {});
  }

  /**
   * Orders files that several workers have copied.
   *
   * @param paths from the directory
   * @param progress runs after each step
   */
  public static void order(String directory, List<String> paths, Runnable progress)
      throws SystemCallException {
    int root = AtSyscalls.openDirectory(directory);
    try (DirectorySink sink = new DirectorySink(root, new Parents(root), false, new Progress())) {
      ChangeTimes times = new ChangeTimes(of(sink));
      for (String path : paths) {
        try {
          DirectorySink.Place place = sink.place(path, false);
          FileStat stat = AtSyscalls.stat(place.directory(), place.name());
          times.add(path, stat.accessed(), stat.modified(), stat.isDirectory(), stat.size());
        } catch (SystemCallException e) {
          // It has vanished, is evicted, or lies below a closed directory.
        }
        progress.run();
      }
      times.order(progress);
    } finally {
      LibC.INSTANCE.close(root);
    }
  }

  void onLoaded(String path, ArchivedFile file) {
    add(path, file.accessed(), file.modified(), file.isDirectory(), file.size());
  }

  void add(
      String path, @Nullable Instant accessed, Instant modified, boolean isDirectory, long size) {
    copies.put(path, new Copy(path, accessed, modified, isDirectory ? Long.MAX_VALUE : size));
  }

  /** To be called after all other changes. */
  void order(Runnable progress) {
    List<Copy> oldestFirst =
        copies.values().stream().sorted(Comparator.comparing(Copy::modified)).toList();
    copies.clear();
    Set<Copy> waiting = null; // a fine clock needs none
    Instant modified = Instant.MIN;
    Instant ofOlder = Instant.MIN;
    Instant latest = Instant.MIN;
    for (Copy file : oldestFirst) {
      if (file.modified.isAfter(modified)) {
        modified = file.modified;
        ofOlder = latest;
      }
      try {
        Instant changed = touchUnlessBehind(file, ofOlder);
        if (changed.equals(ofOlder) && awaitsTicks) {
          waiting = waiting == null ? chooseWaiting(oldestFirst) : waiting;
          changed = waiting.contains(file) ? touchInNextTick(file, ofOlder) : changed;
        }
        latest = changed.isAfter(latest) ? changed : latest;
      } catch (SystemCallException e) {
        // It is evicted, another user's, or below a closed directory. Its bytes are copied.
      }
      progress.run();
    }
  }

  private Instant touch(Copy file) throws SystemCallException {
    return filesystem.touch(file.path, Objects.requireNonNullElseGet(file.accessed, Instant::now));
  }

  /** Since Linux 6.13 the second touch gets a fine time, because the first one's was read. */
  private Instant touchUnlessBehind(Copy file, Instant ofOlder) throws SystemCallException {
    Instant changed = touch(file);
    changed = changed.isAfter(ofOlder) ? changed : touch(file);
    while (changed.isBefore(ofOlder) && skewNanosLeft > 0) {
      long start = System.nanoTime();
      LockSupport.parkNanos(POLL.toNanos());
      changed = touch(file);
      skewNanosLeft -= System.nanoTime() - start;
    }
    return changed;
  }

  private Instant touchInNextTick(Copy file, Instant ofOlder) throws SystemCallException {
    long deadline = System.nanoTime() + LONGEST_TICK.toNanos();
    while (true) {
      boolean isLastTry = System.nanoTime() - deadline > 0;
      LockSupport.parkNanos(POLL.toNanos());
      Instant changed = touch(file);
      if (changed.isAfter(ofOlder) || isLastTry) {
        awaitsTicks = changed.isAfter(ofOlder);
        return changed;
      }
    }
  }

  /** Each series has its newest file chosen before any has its second, and large files go first. */
  private static Set<Copy> chooseWaiting(List<Copy> oldestFirst) {
    Map<String, List<Copy>> series = new HashMap<>();
    for (Copy file : oldestFirst.reversed()) {
      series.computeIfAbsent(seriesOf(file.path), any -> new ArrayList<>()).add(file);
    }
    List<Ranked> ranked = new ArrayList<>();
    for (List<Copy> newestFirst : series.values()) {
      for (int i = 0; i < Math.min(MOST_WAITING, newestFirst.size() - 1); i++) {
        ranked.add(new Ranked(newestFirst.get(i), i));
      }
    }
    Set<Copy> waiting = new HashSet<>();
    oldestFirst.reversed().stream().limit(MOST_WAITING).forEach(waiting::add);
    ranked.stream()
        .filter(one -> !waiting.contains(one.copy))
        .sorted(
            Comparator.comparingInt(Ranked::newerInSeries)
                .thenComparingLong(one -> -one.copy.weight))
        .limit(MOST_WAITING)
        .toList()
        .forEach(one -> waiting.add(one.copy));
    return waiting;
  }

  /**
   * The same for paths that differ only in the numbers of their deepest numbered name. Files
   * without any number form a series with their siblings of the same extension.
   */
  private static String seriesOf(String path) {
    String numbered =
        ArchivePaths.upwards(path).filter(ArchivePaths::isNumbered).findFirst().orElse("");
    if (!numbered.isEmpty()) {
      return ArchivePaths.stem(numbered) + path.substring(numbered.length());
    }
    String name = ArchivePaths.last(path);
    int dot = name.lastIndexOf('.');
    return ArchivePaths.parent(path) + "/*" + (dot < 0 ? "" : name.substring(dot));
  }
}
