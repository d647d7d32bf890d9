package io.regionfs.copy.persist;

import io.regionfs.base.posix.NativeText;
import io.regionfs.copy.archive.snapshot.FileStatus;
import io.regionfs.copy.persist.Manifest.Assessment;
import java.io.IOException;
import java.time.Instant;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Gives each state of one directory its {@link Assessment}. For one thread at a time. */
final class Assessor {
  final Activity activity;
  private Saves saves = Saves.NONE;
  private Manifest newest = Manifest.NONE;
  private Baseline baseline = Baseline.NONE;
  private boolean hadLarge;
  private Instant unrestSince = Instant.MAX;
  private Instant lastWhileRunning = Instant.MIN;
  private volatile JobState job = JobState.RUNNING;
  private volatile Instant ended = Instant.MAX;

  /** The generation that was the newest at this job's start, and its saves after that start. */
  private Map<Long, Saves> started = Map.of();

  /** A state that is {@code lacking} a file must not be stored. */
  record Verdict(Assessment assessment, boolean isWriting, Optional<String> lacking) {}

  Assessor(QuietRule rule) {
    this.activity = new Activity(rule);
  }

  /** What a job has resumed from is at rest. Only a start without a doubt allows the next skip. */
  void onLoaded(Restore restore) throws IOException {
    Manifest last = restore.newest().manifest().orElseThrow();
    activity.startFrom(restore.manifest());
    boolean hasDoubt =
        !restore.doubt().isEmpty() || new MarkerRule(activity).unfinishedDirectory().isPresent();
    if (!restore.skips() && !last.files().isEmpty()) {
      new History(restore.target()).raise(last, Stability.FINAL);
    }
    History history = new History(restore.target());
    Saves known = history.savesOf(last).withSkips(hasDoubt ? 1 : 0);
    long number = last.generation();
    started = Map.of(number, restore.skips() ? known.withSkipped(number) : known);
    continueFrom(last, history);
  }

  /** For any thread. */
  void onJobEnded(JobState state, Instant time) {
    job = state;
    ended = time;
  }

  /** The next states follow this generation. */
  void continueFrom(Manifest last, History history) throws IOException {
    saves = started.getOrDefault(last.generation(), history.savesOf(last));
    if (activity.seen.isEmpty()) {
      activity.startFrom(last);
      var unrest = last.assessment().filter(any -> saves.last() != last.generation());
      unrestSince = unrest.map(Assessment::since).orElse(Instant.MAX);
    }
    newest = last;
    Manifest base = history.finishedPart(history.read(saves.last(), last).orElse(Manifest.NONE));
    baseline = new Baseline(base);
    hadLarge = hasLarge(base) || hasLarge(history.read(saves.replaced(), last).orElse(base));
  }

  private static boolean hasLarge(Manifest one) {
    return one.files().stream().anyMatch(entry -> !entry.log() && Changes.isLarge(entry));
  }

  /** Assesses the names as generation {@code next}. {@code missing} says since when. */
  Verdict look(Collection<FileStatus> names, Map<String, Instant> missing, Instant at, long next) {
    JobState state = at.isBefore(ended) ? JobState.RUNNING : job;
    Instant now = Activity.earlier(at, ended);
    lastWhileRunning = state == JobState.RUNNING ? now : lastWhileRunning;
    activity.look(names, missing, now);
    Changes changes = markLogsAndCompare();
    if (newestTurnsOutToHaveBeenAtRest(changes)) {
      saves = saves.withRest(newest.generation(), true);
      baseline = new Baseline(newest);
      changes = markLogsAndCompare();
    }
    SaveRules rules =
        new SaveRules(
            changes, new SaveRules.Look(state, now, lastWhileRunning, missing), saves.skips());
    unrestSince = rules.isDirectoryAtRest() ? Instant.MAX : Activity.earlier(unrestSince, now);
    return new Verdict(
        assessment(rules, now, next),
        rules.isLargeFileBeingWritten(),
        rules.missingPartOfTheNewestCheckpoint());
  }

  private Changes markLogsAndCompare() {
    new LogRules(activity, baseline, newest.header().time()).markLogs();
    return new Changes(activity, baseline, hadLarge);
  }

  /** A job that begins to overwrite its last save had finished that save. */
  private boolean newestTurnsOutToHaveBeenAtRest(Changes changes) {
    boolean isOfThisJob = !started.containsKey(newest.generation());
    boolean wasRecent =
        newest.assessment().filter(one -> one.stability() == Stability.RECENT).isPresent();
    return isOfThisJob
        && wasRecent
        && saves.last() != newest.generation()
        && changes.onlyTruncateAFileOf(newest);
  }

  private Assessment assessment(SaveRules rules, Instant now, long next) {
    Saves after = rules.savesAfter(saves, next);
    return new Assessment(
        rules.stability(),
        NativeText.shown(rules.doubt()),
        Activity.earlier(unrestSince, now),
        now,
        rules.fallback(after, next),
        rules.leftOut().map(Set::of).orElse(Set.of()),
        after);
  }
}
