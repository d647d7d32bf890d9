package io.regionfs.copy.persist;

import static io.regionfs.copy.archive.ArchivePaths.isIn;
import static io.regionfs.copy.archive.ArchivePaths.partAtNumbers;
import static io.regionfs.copy.persist.Lists.only;

import io.regionfs.copy.persist.DirectoryActivity.Seen;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Applies the rules of "Which generation a job resumes from" in docs/checkpoints.md to one look at
 * a directory. Decision 62 has the reasons for their details.
 */
final class SaveRules {
  private final Changes changes;
  private final Look look;
  private final int skips;
  private final Optional<String> unmarked;
  private final Optional<String> leftOut;
  private final List<Seen> notAtRest;

  /**
   * @param lastWhileRunning the time of the last look at which the job ran
   * @param missing the files that cannot be read, and since when
   */
  record Look(JobState job, Instant now, Instant lastWhileRunning, Map<String, Instant> missing) {
    boolean jobRuns() {
      return job == JobState.RUNNING;
    }
  }

  /**
   * @param earlierSkips as in {@link RetainedGenerations}
   */
  SaveRules(Changes changes, Look look, int earlierSkips) {
    this.changes = changes;
    this.look = look;
    this.skips = changes.hasNewMarker() ? 0 : earlierSkips;
    this.unmarked = directoryThatAMarkerLeavesOut();
    this.leftOut = unmarked.or(() -> new LossRule(changes).damagedDirectory(look.missing.keySet()));
    this.notAtRest =
        commandHasEndedByItself() ? List.of() : only(changes.counted, file -> !isAtRest(file));
  }

  /** Rule 1: the next job then gets what was left, whatever the exit code. */
  private boolean commandHasEndedByItself() {
    return switch (look.job) {
      case SUCCEEDED, WARNED -> true;
      case FAILED -> !hasLostANewFile();
      case RUNNING, KILLED -> false;
    };
  }

  private boolean hasLostANewFile() {
    return changes.fresh.stream().anyMatch(this::isMissing);
  }

  private boolean isMissing(Seen file) {
    return look.missing.containsKey(file.name);
  }

  /** Rule 2: after a kill or a loss, the next job gets the newest generation that was at rest. */
  private boolean isAtRest(Seen file) {
    if (isOpenForWriting(file)) {
      return false;
    }
    return !changes.baseline.isFresh(file)
        || hasLastChangedBeforeTheLastMarker(file)
        || hasLastChangedAtLeastTheQuietTimeAgo(file)
        || wouldCostAMarkedDirectory(file);
  }

  /** No look may have seen that the file is a log or a buffer, and none will follow. */
  private boolean wouldCostAMarkedDirectory(Seen file) {
    return !look.jobRuns() && changes.hasNewMarkedDirectoryBeside(file);
  }

  /** A lost file stays open, but is active no more. */
  private boolean isOpenForWriting(Seen file) {
    return look.jobRuns() && file.isOpen && file.active.equals(look.now);
  }

  private boolean hasLastChangedBeforeTheLastMarker(Seen file) {
    return file.hasEndedBy(changes.lastMarked()) && !mayHaveBeenOpenUntilTheEnd(file);
  }

  /**
   * A file that is open just after a marker is a slower rank's, unless its close is only reported
   * late. Only the next look at the running job tells that, because a kill closes the file too.
   */
  private boolean mayHaveBeenOpenUntilTheEnd(Seen file) {
    return file.active.isAfter(changes.lastMarked()) && file.active.equals(look.lastWhileRunning);
  }

  private boolean hasLastChangedAtLeastTheQuietTimeAgo(Seen file) {
    return changes.activity.rule.isPause(file.active, look.now);
  }

  /** Rule 3: a marker leaves out at most one directory. */
  private Optional<String> directoryThatAMarkerLeavesOut() {
    if (wouldSkipAtTwoStartsInARow(skips)) {
      return Optional.empty();
    }
    return new MarkerRule(changes.activity).unfinishedDirectory().filter(changes.baseline::isNew);
  }

  /** No two starts in a row skip anything, unless a new marker has shown progress between them. */
  private static boolean wouldSkipAtTwoStartsInARow(int skips) {
    return skips > 0;
  }

  Optional<String> leftOut() {
    return leftOut;
  }

  private boolean isLeftOut(Seen file) {
    return leftOut.filter(directory -> isIn(file.name, directory)).isPresent();
  }

  /** Whether all is at rest, apart from the directory that rule 3 leaves out. */
  boolean isDirectoryAtRest() {
    return notAtRest.stream().allMatch(this::isLeftOut);
  }

  private List<Seen> openFiles() {
    return only(notAtRest, file -> file.isOpen);
  }

  boolean isLargeFileBeingWritten() {
    return openFiles().stream().anyMatch(file -> file.isLarge);
  }

  Resumability stability() {
    if (!openFiles().isEmpty() || leftOut.isPresent()) {
      return Resumability.PARTIAL;
    }
    if (!isDirectoryAtRest() || hasOnlyLogsSoFar()) {
      return Resumability.RECENT;
    }
    return look.jobRuns() || look.job == JobState.SUCCEEDED
        ? Resumability.QUIET
        : Resumability.FINAL;
  }

  private boolean hasOnlyLogsSoFar() {
    return look.jobRuns() && changes.counted.isEmpty();
  }

  /** Why this state may have half a checkpoint; empty if nothing says so. */
  String doubt() {
    if (isDirectoryAtRest()) {
      String flaw = unmarked.isPresent() ? " lacked the marker" : " had lost a file";
      return leftOut.map(directory -> directory + flaw).orElse("");
    }
    if (!openFiles().isEmpty()) {
      return openFiles().get(0).name + " was being written";
    }
    return only(notAtRest, file -> !isLeftOut(file)).get(0).name + " had just changed";
  }

  /** What pruning keeps once this state is generation {@code next}. */
  RetainedGenerations savesAfter(RetainedGenerations before, long next) {
    RetainedGenerations retained = changes.replaced.isEmpty() ? before : before.withLastReplaced();
    return isDirectoryAtRest()
        ? retained.withRest(next, largeFilesDiffer()).withSkips(skips)
        : retained;
  }

  private boolean largeFilesDiffer() {
    return !changes.replaced.isEmpty()
        || changes.fresh.stream().anyMatch(file -> !isMissing(file) && !isLeftOut(file));
  }

  /**
   * The generation that a start takes in place of this state; 0 if it takes all of this one. Rule 3
   * also holds where rule 2 offers no generation.
   *
   * @param next the number of this state
   */
  long fallback(RetainedGenerations after, long next) {
    if (doubt().isEmpty()) {
      return 0;
    }
    long atRest = wouldSkipAtTwoStartsInARow(after.skips()) ? 0 : after.last();
    return atRest == 0 && leftOut.isPresent() ? next : atRest;
  }

  /**
   * A state is refused if it lacks a part of the newest checkpoint, of the newest marked one, or of
   * the newest unmarked one that has taken the place of a stored one, wholly or in part.
   */
  Optional<String> missingPartOfTheNewestCheckpoint() {
    if (look.missing.isEmpty() && changes.activity.blocked.isEmpty()) {
      return Optional.empty();
    }
    List<Seen> saved = only(changes.counted, file -> file.isLarge || !file.isOpen);
    List<Seen> marked = only(saved, file -> !file.changed.isAfter(changes.lastMarked()));
    return Stream.of(
            saved,
            marked,
            unmarkedSuccessorsOfRemovedFiles(saved),
            unmarkedSuccessorsBeforeAnOverwrite(saved))
        .filter(files -> !files.isEmpty())
        .flatMap(files -> new Checkpoint(files, changes).unreadableParts(look.missing))
        .findFirst()
        .or(() ->
            changes.activity.blocked.stream()
                .filter(name -> succeeds(name, changes.replaced))
                .findFirst());
  }

  private List<Seen> unmarkedSuccessorsOfRemovedFiles(List<Seen> saved) {
    var removed = only(changes.replaced, old -> !changes.activity.seen.containsKey(old.name()));
    return changes.hasNewMarker() ? List.of() : only(saved, file -> succeeds(file.name, removed));
  }

  /**
   * Some jobs overwrite a file, such as their optimizer's, a while after each numbered checkpoint.
   * Without the new checkpoint, the stored one would stand beside a file of a later step.
   */
  private List<Seen> unmarkedSuccessorsBeforeAnOverwrite(List<Seen> saved) {
    if (changes.hasNewMarker()) {
      return List.of();
    }
    Set<String> replaced = Lists.setOf(changes.replaced, Manifest.Entry::name);
    List<Seen> overwritten = only(changes.fresh, file -> replaced.contains(file.name));
    return only(
        saved,
        file ->
            overwritten.stream().anyMatch(later -> mayEndTheSaveOf(file, later))
                && succeeds(file.name, changes.baseline.files()));
  }

  /** A file that begins after a loss, or much later, is a new save. So passes go on then. */
  private boolean mayEndTheSaveOf(Seen file, Seen later) {
    return later.began.isAfter(file.changed)
        && later.began.isBefore(look.missing.getOrDefault(file.name, Instant.MAX))
        && later.changed.isBefore(file.changed.plus(LogRules.LONGEST_SAVE));
  }

  private boolean succeeds(String name, List<Manifest.Entry> stored) {
    return changes.baseline.isNew(name)
        && stored.stream().anyMatch(old -> partAtNumbers(name, old.name()));
  }
}
