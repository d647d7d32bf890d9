package io.regionfs.copy.persist;

import static io.regionfs.copy.archive.ArchivePaths.isIn;
import static io.regionfs.copy.archive.ArchivePaths.parent;
import static io.regionfs.copy.archive.ArchivePaths.partAtNumbers;
import static io.regionfs.copy.archive.ArchivePaths.stem;
import static io.regionfs.copy.archive.ArchivePaths.upwards;
import static java.util.Comparator.comparing;

import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.persist.DirectoryActivity.Seen;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The checkpoint that ends with the newest of some files. A file belongs to it if it lies in its
 * numbered directory, was written in the same burst, or is overwritten in place beside it.
 */
final class Checkpoint {
  private final DirectoryActivity activity;
  private final QuietRule quiet;
  private final Baseline baseline;
  private final List<Seen> newestFirst;
  private final Seen last;
  private final Instant burstStart;
  private final Instant burstEnd;
  private final Optional<String> directory;
  private final boolean directoryHasSibling;

  /**
   * @param files at least one
   */
  Checkpoint(List<Seen> files, Changes changes) {
    activity = changes.activity;
    quiet = activity.rule;
    baseline = changes.baseline;
    newestFirst = files.stream().sorted(comparing((Seen one) -> one.changed).reversed()).toList();
    last = newestFirst.get(0);
    burstStart = findBurstStart();
    burstEnd = Collections.max(List.of(changes.lastMarked(), last.changed));
    directory = findNumberedDirectory();
    directoryHasSibling = directory.filter(this::hasNumberedSibling).isPresent();
  }

  private Instant findBurstStart() {
    Instant start = last.changed;
    for (Seen file : newestFirst) {
      if (!quiet.isPause(file.changed, start)) {
        start = DirectoryActivity.earlier(start, file.began);
      }
    }
    return start;
  }

  /** The highest new one above the last file, or else the nearest. */
  private Optional<String> findNumberedDirectory() {
    return upwards(parent(last.name))
        .filter(ArchivePaths::isNumbered)
        .reduce((lower, upper) -> baseline.isNew(upper) ? upper : lower);
  }

  private boolean hasNumberedSibling(String name) {
    return Stream.concat(baseline.names().stream(), activity.seen.keySet().stream())
        .anyMatch(other -> !other.equals(name) && stem(other).equals(stem(name)));
  }

  /**
   * The files and blocked directories that belong to this checkpoint and cannot be read.
   *
   * @param missing says since when
   */
  Stream<String> unreadableParts(Map<String, Instant> missing) {
    Stream<String> files =
        activity.seen.values().stream()
            .filter(file -> missing.containsKey(file.name))
            .filter(file -> hasFile(file, Objects.requireNonNull(missing.get(file.name))))
            .map(file -> file.name);
    return Stream.concat(files, activity.blocked.stream().filter(this::hasBlockedName));
  }

  private boolean hasFile(Seen file, Instant missingSince) {
    if (file == last) {
      return true;
    }
    boolean wasThereAtTheSave = !missingSince.isBefore(last.began);
    if (liesInItsDirectory(file.name)
        && !file.isLog
        && (wasThereAtTheSave || directoryHasSibling)) {
      return true;
    }
    return wasThereAtTheSave
        && !isLog(file)
        && (wasWrittenInTheSameBurst(file) || isOverwrittenWithIt(file));
  }

  private boolean liesInItsDirectory(String name) {
    return directory.filter(own -> isIn(name, own)).isPresent();
  }

  private boolean wasWrittenInTheSameBurst(Seen file) {
    return !quiet.isPause(file.changed, burstStart) && !quiet.isPause(burstEnd, file.changed);
  }

  /** Small files at the top of the persisted directory are the job's, and no checkpoint's. */
  private boolean isOverwrittenWithIt(Seen file) {
    return isOldNeighbour(file) && (file.isLarge || !parent(file.name).isEmpty());
  }

  private boolean isOldNeighbour(Seen file) {
    return !baseline.isNew(last.name)
        && !baseline.isNew(file.name)
        && parent(file.name).equals(parent(last.name));
  }

  /** A state file that grows with each save only looks like a log. A small open file is one. */
  private boolean isLog(Seen file) {
    if (file.isLog) {
      return file.isOpen || file.isSteady || !isOldNeighbour(file);
    }
    return file.isOpen && !file.isLarge;
  }

  /** What lies below a blocked name is not known, so its name has to decide. */
  private boolean hasBlockedName(String name) {
    boolean areBothStored = !baseline.isFresh(last) && !baseline.isNew(name);
    if (areBothStored) {
      return false;
    }
    return differsOnlyInDigits(name)
        || (liesInItsDirectory(name) && (directoryHasSibling || mayBeOfAFirstCheckpoint(name)))
        || newestFirst.stream().anyMatch(file -> isKnownPart(file) && isIn(file.name, name))
        || quiet.markers().matches(name);
  }

  /** As the directory of another rank does. An older, stored checkpoint is not meant. */
  private boolean differsOnlyInDigits(String name) {
    return partAtNumbers(name, last.name)
        && (baseline.isNew(name) || !baseline.isNew(parent(last.name)));
  }

  /** A new numbered directory may as well be that of the whole run, with its logs. */
  private boolean mayBeOfAFirstCheckpoint(String name) {
    List<Seen> below = Lists.only(activity.files(), file -> isIn(file.name, name));
    boolean hasOnlyLogs = !below.isEmpty() && below.stream().allMatch(file -> file.isLog);
    return directory.filter(baseline::isNew).isPresent() && !hasOnlyLogs;
  }

  /** A stored file counts only if the job overwrites its checkpoint in place. */
  private boolean isKnownPart(Seen file) {
    return baseline.isFresh(file) ? wasWrittenInTheSameBurst(file) : !baseline.isNew(last.name);
  }
}
