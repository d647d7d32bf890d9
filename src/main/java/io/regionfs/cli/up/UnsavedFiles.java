package io.regionfs.cli.up;

import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.threads.DaemonThreads;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Names what {@code run} is about to delete, if the command has written nothing into a persisted
 * directory. Its checkpoints are then probably somewhere else in the mount.
 *
 * @param start of the command. Older files were loaded or staged in
 * @param hasInput whether files were staged in
 */
record UnsavedFiles(Path mountPoint, List<Path> persisted, Instant start, boolean hasInput) {
  /** For each of the two searches. The end of a job leaves little time. */
  private static final Duration SEARCH = Duration.ofSeconds(2);

  private static final int MOST_NAMED = 10;

  /**
   * The search has a thread of its own, because a mount without its service does not answer.
   *
   * @param stagedOut the directory whose files are saved too
   */
  Optional<String> warning(Optional<Path> stagedOut) throws InterruptedException {
    AtomicReference<Optional<String>> found = new AtomicReference<>(Optional.empty());
    DaemonThreads.start(() -> found.set(search(stagedOut)), "unsaved-files")
        .join(SEARCH.multipliedBy(3).toMillis());
    return Objects.requireNonNull(found.get());
  }

  private Optional<String> search(Optional<Path> stagedOut) {
    long end = System.nanoTime() + SEARCH.toNanos();
    Optional<Path> idle = persisted.stream().filter(one -> lacksNewFiles(one, end)).findFirst();
    if (idle.isEmpty()) {
      return Optional.empty();
    }
    List<String> saved =
        Stream.concat(persisted.stream(), stagedOut.stream()).map(RawNames::of).toList();
    Map<String, FileCount> unsaved = count(beside(saved, RawNames.of(mountPoint)));
    if (unsaved.isEmpty()) {
      return Optional.empty();
    }
    String names =
        unsaved.entrySet().stream()
            .sorted(Comparator.comparingLong(entry -> -entry.getValue().bytes()))
            .limit(MOST_NAMED)
            .map(entry -> RawNames.shown(entry.getKey()) + " (" + entry.getValue().text() + ")")
            .collect(Collectors.joining(", "));
    return Optional.of(
        "warning: the command has left no new file in %s. These are neither persisted nor staged out, and are deleted: %s%s. If they are checkpoints, name their directory in --persist"
            .formatted(
                idle.get(),
                names,
                unsaved.size() > MOST_NAMED
                    ? " and " + (unsaved.size() - MOST_NAMED) + " more"
                    : ""));
  }

  private boolean isNew(FileStat file) {
    return !file.changed().isBefore(start);
  }

  private boolean lacksNewFiles(Path directory, long end) {
    AtomicBoolean found = new AtomicBoolean();
    Predicate<FileStat> isFirstNew = file -> isNew(file) && !found.getAndSet(true);
    FileCount count =
        FileCount.of(directory, isFirstNew, () -> found.get() || System.nanoTime() - end > 0);
    return count.complete() && count.files() == 0;
  }

  /** The highest paths at or below this one that have nothing saved in them. */
  private static List<String> beside(List<String> saved, String path) {
    if (saved.contains(path)) {
      return List.of();
    }
    if (saved.stream().noneMatch(one -> one.startsWith(path + "/"))) {
      return List.of(path);
    }
    List<String> paths = new ArrayList<>();
    try {
      FileCount.entries(path).forEach(entry -> paths.addAll(beside(saved, entry)));
    } catch (SystemCallException e) {
      return List.of(); // the command has removed it
    }
    return List.copyOf(paths);
  }

  /** Each path gets its share of the time, so that a large data set hides no checkpoint. */
  private Map<String, FileCount> count(List<String> paths) {
    Map<String, FileCount> counts = new HashMap<>();
    long end = System.nanoTime() + SEARCH.toNanos();
    for (int done = 0; done < paths.size(); done++) {
      long now = System.nanoTime();
      long until = now + (end - now) / Math.min(MOST_NAMED, paths.size() - done);
      FileCount count =
          now - end > 0
              ? new FileCount(0, 0, "", false)
              : FileCount.of(
                  paths.get(done),
                  file -> !hasInput || isNew(file),
                  () -> System.nanoTime() - until > 0);
      if (count.files() > 0 || !count.complete()) {
        counts.put(paths.get(done), count);
      }
    }
    return counts;
  }
}
