package io.regionfs.copy.persist;

import io.regionfs.base.posix.RawNames;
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
  final DirectoryActivity activity;
  private RetainedGenerations retained = RetainedGenerations.NONE;
  private Manifest newest = Manifest.NONE;
  private Baseline baseline = Baseline.NONE;
  private boolean hadLarge;
  private Instant unrestSince = Instant.MAX;
  private Instant lastWhileRunning = Instant.MIN;
  private volatile JobState job = JobState.RUNNING;
  private volatile Instant ended = Instant.MAX;

  /** The generation that was the newest at this job's start, and its saves after that start. */
  private Map<Long, RetainedGenerations> started = Map.of();

  /** A state that is {@code lacking} a file must not be stored. */
  record Verdict(Assessment assessment, boolean isWriting, Optional<String> lacking) {}

  Assessor(QuietRule rule) {
    this.activity = new DirectoryActivity(rule);
  }

  /** What a job has resumed from is at rest. Only a start without a doubt allows the next skip. */
  void onLoaded(Restore restore) throws IOException {
    Manifest last = restore.newest().manifest().orElseThrow();
    activity.startFrom(restore.manifest());
    boolean hasDoubt =
        !restore.doubt().isEmpty() || new MarkerRule(activity).unfinishedDirectory().isPresent();
    if (!restore.skips() && !last.files().isEmpty()) {
      new ResumabilityHistory(restore.target()).raise(last, Resumability.FINAL);
    }
    ResumabilityHistory history = new ResumabilityHistory(restore.target());
    RetainedGenerations known = history.savesOf(last).withSkips(hasDoubt ? 1 : 0);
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
  void continueFrom(Manifest last, ResumabilityHistory history) throws IOException {
    retained = started.getOrDefault(last.generation(), history.savesOf(last));
    if (activity.seen.isEmpty()) {
      activity.startFrom(last);
      var unrest = last.assessment().filter(any -> retained.last() != last.generation());
      unrestSince = unrest.map(Assessment::since).orElse(Instant.MAX);
    }
    newest = last;
    Manifest base = history.finishedPart(history.read(retained.last(), last).orElse(Manifest.NONE));
    baseline = new Baseline(base);
    hadLarge = hasLarge(base) || hasLarge(history.read(retained.replaced(), last).orElse(base));
  }

  private static boolean hasLarge(Manifest one) {
    return one.files().stream().anyMatch(entry -> !entry.log() && Changes.isLarge(entry));
  }

  /** Assesses the names as generation {@code next}. {@code missing} says since when. */
  Verdict look(Collection<FileStatus> names, Map<String, Instant> missing, Instant at, long next) {
    JobState state = at.isBefore(ended) ? JobState.RUNNING : job;
    Instant now = DirectoryActivity.earlier(at, ended);
    lastWhileRunning = state == JobState.RUNNING ? now : lastWhileRunning;
    activity.look(names, missing, now);
    Changes changes = markLogsAndCompare();
    if (newestTurnsOutToHaveBeenAtRest(changes)) {
      retained = retained.withRest(newest.generation(), true);
      baseline = new Baseline(newest);
      changes = markLogsAndCompare();
    }
    SaveRules rules =
        new SaveRules(
            changes, new SaveRules.Look(state, now, lastWhileRunning, missing), retained.skips());
    unrestSince =
        rules.isDirectoryAtRest() ? Instant.MAX : DirectoryActivity.earlier(unrestSince, now);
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
        newest.assessment().filter(one -> one.stability() == Resumability.RECENT).isPresent();
    return isOfThisJob
        && wasRecent
        && retained.last() != newest.generation()
        && changes.onlyTruncateAFileOf(newest);
  }

  private Assessment assessment(SaveRules rules, Instant now, long next) {
    RetainedGenerations after = rules.savesAfter(retained, next);
    return new Assessment(
        rules.stability(),
        RawNames.shown(rules.doubt()),
        DirectoryActivity.earlier(unrestSince, now),
        now,
        rules.fallback(after, next),
        rules.leftOut().map(Set::of).orElse(Set.of()),
        after);
  }
}
