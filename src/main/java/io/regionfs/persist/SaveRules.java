package io.regionfs.persist;

import static io.regionfs.persist.Changes.BY_TIME;
import static io.regionfs.persist.Changes.isIn;
import static io.regionfs.persist.Changes.only;
import static io.regionfs.persist.Stability.PARTIAL;
import static io.regionfs.persist.Stability.QUIET;
import static io.regionfs.persist.Stability.RECENT;
import static java.util.Comparator.naturalOrder;

import io.regionfs.archive.ArchivedFile;
import io.regionfs.persist.Activity.Seen;
import io.regionfs.posix.NativeText;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Says whether the last <em>save</em> in a directory is finished: the files that a job has made or
 * replaced in one burst. docs/persisting.md states the rules, and decision 62 their reasons.
 *
 * @param missing since when each file cannot be read
 * @param now not later than the job's end
 */
record SaveRules(
    Changes changes, Map<String, Instant> missing, QuietRule rule, JobState job, Instant now) {
  private static final Duration AT_ONCE = Duration.ofMillis(500);
  private static final Duration LONGEST_SAVE = Duration.ofMinutes(15);

  /**
   * @param unfinished the large files and directories of a save that is not known to be finished
   * @param added what a load leaves out to undo that save
   * @param hasNewSave whether a finished save is here that the generation lacks
   * @param lacking the missing files without which this state must not be stored
   */
  record Verdict(
      SaveRules state,
      Stability stability,
      String reason,
      List<Seen> unfinished,
      Set<String> added,
      boolean hasNewSave,
      List<Seen> lacking) {
    /** For how long the unfinished save was being written. */
    Duration span() {
      var ends = unfinished.stream().map(one -> one.ended);
      return Duration.between(state.start(unfinished), ends.max(naturalOrder()).orElse(state.now));
    }
  }

  /**
   * @param hasSkipped whether a start has skipped a save since the last finished one
   * @param closed the times at which files were closed since the last finished save
   */
  Verdict judge(boolean hasSkipped, NavigableSet<Instant> closed) {
    var markers = only(changes.names.values(), one -> one.isMarker && !isOpen(one));
    if (!markers.isEmpty()) {
      return byMarker(Collections.max(markers, BY_TIME), hasSkipped && job.isOrderly());
    }
    // A pattern that never matches must not cost the job all its saves.
    boolean lasts = !closed.isEmpty() && closed.first().plus(LONGEST_SAVE).isBefore(closed.last());
    boolean recurs = hasSkipped && (job.isOrderly() || closed.lower(now.minusSeconds(60)) != null);
    boolean hasMatched = changes.saved.stream().anyMatch(one -> rule.markers().matches(one.name()));
    if (!rule.hasMarkers() || (!hasMatched && (!changes.saved.isEmpty() || lasts || recurs))) {
      return byPause();
    }
    if (changes.fresh.isEmpty() && changes.saved.isEmpty()) {
      return whole(job == JobState.SUCCEEDED ? QUIET : RECENT, List.of());
    }
    Instant start = start(changes.fresh).minus(rule.time());
    return partial(
        QuietRule.NO_MARKER, changes.fresh, changes.addedWith(changes.fresh, start), List.of());
  }

  private Verdict byMarker(Seen marker, boolean recurs) {
    var before = only(changes.large, one -> !one.isAfter(marker) && !one.isMarker);
    var last = before.stream().filter(one -> isIn(one.name, marker.directory)).max(BY_TIME);
    String home = last.orElse(marker).directory;
    List<Seen> finished = new ArrayList<>(only(changes.fresh, one -> !one.isAfter(marker)));
    List<Seen> late = new ArrayList<>();
    for (Seen one : only(changes.fresh, file -> file.isAfter(marker))) {
      boolean isComplete = !isOpen(one) && (job.isOrderly() || rule.isPause(one.ended, now));
      // A slower rank, a clock that is ahead, or a copy: the next save would not begin so soon.
      boolean isTail =
          changes.isNew(one.directory)
              ? !isOpen(one) && !rule.isPause(marker.modified, one.modified)
              : isComplete
                  && changes.isNew(one.name)
                  && one.began.isBefore(marker.modified.plus(AT_ONCE));
      String below = changes.isNew(one.name) ? home : marker.directory;
      boolean isAbove =
          last.isPresent() && isIn(below, one.directory) && !below.equals(one.directory);
      if (isTail && List.of(home, marker.directory).contains(one.directory)) {
        finished.add(one);
      } else if (!isAbove && !(isComplete && changes.isBeside(one))) {
        late.add(one);
      }
    }
    for (Seen file : List.of(marker, last.orElse(marker))) {
      late.addAll(only(changes.begunAfter(file), one -> one.isAfter(marker)));
    }
    boolean isNew =
        changes.isFresh(marker) && late.stream().allMatch(one -> spares(one, finished, recurs));
    finished.add(marker);
    List<Seen> save = isNew ? finished : List.of();
    if (late.isEmpty()) {
      return whole(QUIET, save);
    }
    // Names from before the marker stay.
    var added = new ArrayList<>(only(late, one -> one.appeared.isAfter(marker.modified)));
    added.removeIf(one -> marker.isAfter(changes.names.getOrDefault(one.directory, one)));
    String reason = shown(late.get(0), "was newer than the last marker");
    return partial(reason, late, changes.addedWith(added, marker.modified), save);
  }

  /** Whether a file that was written after the marker has left its save alone. */
  private boolean spares(Seen late, List<Seen> finished, boolean recurs) {
    boolean isOnlyEdited = !late.wasTruncated && !late.wasRenamed();
    boolean isOther = isOnlyEdited ? recurs || late.wasEarly : recurs && !late.wasInSave;
    // A job that saves under new names, or by renames, overwrites only other files.
    Predicate<Seen> differs =
        one ->
            changes.isNew(one.name)
                ? !late.wasTruncated || !one.directory.equals(late.directory)
                : one.wasRenamed() && !late.wasRenamed();
    return changes.isNew(late.name)
        || changes.isBeside(late)
        || finished.stream().anyMatch(one -> isOther || differs.test(one));
  }

  private Verdict byPause() {
    Stability calm = job == JobState.RUNNING || job == JobState.SUCCEEDED ? QUIET : Stability.FINAL;
    List<Seen> fresh = new ArrayList<>(changes.fresh);
    changes.large.stream().max(BY_TIME).map(changes::begunAfter).ifPresent(fresh::addAll);
    if (fresh.isEmpty()) {
      return whole(changes.large.isEmpty() ? RECENT : calm, fresh);
    }
    Seen last = Collections.max(fresh, BY_TIME);
    List<Seen> burst = burst(last, fresh);
    boolean isAlone = burst.size() == 1 && !isFollowed(last);
    List<Seen> cut = new ArrayList<>(only(burst, one -> isOpen(one) && !isMissing(one)));
    cut.addAll(only(missingOf(fresh), one -> one.isOpen || (one == last && isAlone)));
    boolean mayHaveEnded = job == JobState.FAILED && fresh.stream().noneMatch(this::isMissing);
    boolean hasEnded = job.isOrderly() || (mayHaveEnded && isFollowed(last));
    if (cut.isEmpty()
        && (hasEnded || burst.stream().allMatch(one -> rule.isPause(one.ended, now)))) {
      return whole(calm, fresh);
    }
    Set<Seen> save = new LinkedHashSet<>(cut.isEmpty() ? List.of(last) : cut);
    if (burst.stream().anyMatch(one -> !changes.isNew(one.name))) {
      save.addAll(only(fresh, one -> !changes.isNew(one.name)));
      if (burst.size() == save.size() + 1) {
        save.addAll(only(burst, one -> !one.began.isAfter(last.began))); // "last" is its copy
      }
    } else if (!changes.saved.isEmpty() && !changes.directoryOf(last).equals(last.name)) {
      save.addAll(burst);
    }
    for (Seen lost : only(cut, this::isMissing)) {
      save.addAll(only(burst, one -> !rule.isPause(one.modified, lost.began)));
    }
    List<Seen> late = List.copyOf(save);
    List<Seen> before = only(fresh, one -> !save.contains(one));
    var ends = before.stream().map(one -> one.modified);
    Instant after = ends.max(naturalOrder()).orElse(start(late).minus(rule.time()));
    Set<String> added = changes.addedWith(late, after);
    List<Seen> earlier = Set.copyOf(burst).containsAll(before) ? List.of() : before;
    if (cut.isEmpty()) {
      String reason = shown(last, "had just changed");
      var lacking = missingOf(missingOf(fresh).isEmpty() ? before : fresh);
      boolean isNew = !earlier.isEmpty();
      return new Verdict(this, RECENT, reason, late, isNew ? added : Set.of(), isNew, lacking);
    }
    String how = isMissing(cut.get(0)) ? "could not be read" : "was being written";
    return partial(shown(cut.get(0), how), late, added, missing.isEmpty() ? earlier : before);
  }

  /** Whether the job has lived on after this write: it has renamed the file, or written another. */
  private boolean isFollowed(Seen last) {
    boolean isFollowed = last.mostBytes < Activity.TINY_BYTES;
    for (Seen one : only(changes.names.values(), any -> !any.isLog && changes.isFresh(any))) {
      boolean isRenamed = one.wasRenamed() && !one.changed.isBefore(last.modified);
      boolean isLater = !one.isDirectory && one.size > 0 && one.isAfter(last);
      isFollowed |= isIn(last.name, one.name) ? isRenamed : isLater;
    }
    return isFollowed && !last.isDirectory && last.size > 0;
  }

  /** The files that lead up to this one without a pause, within its directory if that is new. */
  private List<Seen> burst(Seen last, List<Seen> files) {
    String directory = changes.directoryOf(last);
    List<Seen> burst = new ArrayList<>();
    Instant start = last.began;
    for (Seen one : files.stream().sorted(BY_TIME.reversed()).toList()) {
      boolean isInside = isIn(one.name, directory);
      boolean isNear = isInside || one.isOpen || (directory.equals(last.name) && !last.isDirectory);
      if (one == last
          || (isInside && one.isOpen)
          || (isNear && !rule.isPause(one.modified, start))) {
        burst.add(one);
        start = Collections.min(List.of(start, one.began));
      }
    }
    return burst;
  }

  /** The missing files that have appeared with the last save among these files. */
  private List<Seen> missingOf(List<Seen> files) {
    if (missing.isEmpty() || files.isEmpty()) {
      return List.of();
    }
    Seen end = Collections.max(files, BY_TIME);
    Seen last = files.stream().filter(one -> !one.isMarker).max(BY_TIME).orElse(end);
    Instant start = start(burst(last, files));
    String directory = changes.directoryOf(last);
    List<Seen> parts = new ArrayList<>();
    for (Seen one : only(changes.names.values(), this::isMissing)) {
      boolean isLarge = changes.large.contains(one);
      boolean isLater = end.isMarker ? one.isAfter(end) : rule.isPause(end.modified, one.modified);
      boolean isNear = isLarge || (!last.directory.isEmpty() && isIn(one.name, last.directory));
      boolean isOld = !changes.isNew(last.name) && !changes.isNew(one.name);
      boolean isInPlace = isNear && isOld && !(isLater && end.isMarker);
      boolean mayBeLog = one.isOpen && !isLarge && (end.isMarker || !changes.isNew(one.name));
      boolean isInBurst = !rule.isPause(one.modified, start) && !isLater && !mayBeLog;
      boolean wasThere = !missing.getOrDefault(one.name, now).isBefore(last.began);
      if ((isLarge || !one.isLog)
          && one.modified.isAfter(start.minus(LONGEST_SAVE))
          && (one == end || isIn(one.name, directory) || (wasThere && (isInPlace || isInBurst)))) {
        parts.add(one);
      }
    }
    return parts;
  }

  /** Unless a part of the generation's last save was removed without a successor. */
  private Verdict whole(Stability stability, List<Seen> save) {
    Predicate<ArchivedFile> isOfLast = file -> !rule.isPause(file.modified(), changes.savedAt);
    List<ArchivedFile> gone = only(changes.gone, isOfLast);
    boolean isDamage =
        changes.large.isEmpty() || gone.size() < only(changes.saved, isOfLast).size();
    if (save.isEmpty() && !gone.isEmpty() && isDamage && job != JobState.SUCCEEDED) {
      return partial(NativeText.shown(gone.get(0).name()) + " was gone", save, Set.of(), save);
    }
    return new Verdict(this, stability, "", List.of(), Set.of(), !save.isEmpty(), missingOf(save));
  }

  /** Without a new save, the state is not worth storing if it lacks a large file. */
  private Verdict partial(String reason, List<Seen> late, Set<String> added, List<Seen> save) {
    List<Seen> lacking =
        save.isEmpty()
            ? only(late, one -> isMissing(one) && changes.large.contains(one))
            : only(missingOf(save), one -> !late.contains(one));
    return new Verdict(this, PARTIAL, reason, late, added, !save.isEmpty(), lacking);
  }

  /** A mount reports the closes of a job that has ended a little later. */
  private boolean isOpen(Seen file) {
    return file.isOpen && job == JobState.RUNNING;
  }

  private boolean isMissing(Seen file) {
    return missing.containsKey(file.name);
  }

  private Instant start(List<Seen> files) {
    return files.stream().map(one -> one.began).min(naturalOrder()).orElse(now);
  }

  private static String shown(Seen file, String how) {
    return NativeText.shown(file.name) + " " + how;
  }
}
