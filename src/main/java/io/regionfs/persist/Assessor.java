package io.regionfs.persist;

import static io.regionfs.persist.Lists.only;

import io.regionfs.archive.FileNames;
import io.regionfs.archive.snapshot.FileStatus;
import io.regionfs.persist.Activity.Seen;
import io.regionfs.persist.Manifest.Assessment;
import io.regionfs.posix.NativeText;
import java.io.IOException;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Gives each state of one directory its {@link Assessment}. For one thread at a time. */
final class Assessor {
  final Activity activity;
  private Saves saves = Saves.NONE;
  private Manifest newest = Manifest.NONE;
  private Manifest base = Manifest.NONE;
  private boolean hadLarge;
  private Instant unrestSince = Instant.MAX;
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
    boolean hasDoubt = !restore.doubt().isEmpty() || rules().unmarked().isPresent();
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
    base = history.finishedPart(history.read(saves.last(), last).orElse(Manifest.NONE));
    hadLarge = hasLarge(base) || hasLarge(history.read(saves.replaced(), last).orElse(base));
  }

  private static boolean hasLarge(Manifest one) {
    return one.files().stream().anyMatch(f -> !f.log() && f.file().size() >= Activity.LARGE_BYTES);
  }

  private SaveRules rules() {
    return new SaveRules(activity, base, newest.header().time(), hadLarge);
  }

  /** Assesses the names as generation {@code next}. {@code missing} says since when. */
  Verdict look(Collection<FileStatus> names, Map<String, Instant> missing, Instant at, long next) {
    JobState state = at.isBefore(ended) ? JobState.RUNNING : job;
    boolean runs = state == JobState.RUNNING;
    Instant now = Activity.earlier(at, ended);
    activity.look(names, missing, now);
    SaveRules rules = rules();
    if (saves.last() != newest.generation()
        && started.get(newest.generation()) == null
        && rules.hasFinished(newest)) {
      saves = saves.withRest(newest.generation(), true);
      base = newest;
      rules = rules();
    }
    boolean hasLost = rules.fresh.stream().anyMatch(one -> missing.containsKey(one.name));
    boolean isCut = state == JobState.KILLED || (state == JobState.FAILED && hasLost);
    int skips = rules.marker.filter(rules::isFresh).isPresent() ? 0 : saves.skips();
    String half = rules.unmarked().filter(rules::isNew).filter(any -> skips == 0).orElse("/");
    List<Seen> restless = runs || isCut ? rules.restless(now, runs) : List.of();
    List<Seen> unrest = only(restless, one -> !FileNames.isIn(one.name, half));
    unrestSince = unrest.isEmpty() ? Instant.MAX : Activity.earlier(unrestSince, now);

    Saves kept = rules.replaced.isEmpty() ? saves : saves.withLastReplaced();
    Set<String> leftOut = half.equals("/") ? Set.of() : Set.of(half);
    List<Seen> open = only(restless, one -> one.isOpen);
    Stability rank = runs || state == JobState.SUCCEEDED ? Stability.QUIET : Stability.FINAL;
    String reason = leftOut.isEmpty() ? "" : half + " lacked the marker";
    if (unrest.isEmpty()) {
      var added =
          only(rules.fresh, f -> !missing.containsKey(f.name) && !FileNames.isIn(f.name, half));
      kept = kept.withRest(next, !added.isEmpty() || !rules.replaced.isEmpty()).withSkips(skips);
    } else {
      Seen first = (open.isEmpty() ? unrest : open).get(0);
      reason = first.name + (first.isOpen ? " was being written" : " had just changed");
    }
    rank = !unrest.isEmpty() || (runs && rules.counted.isEmpty()) ? Stability.RECENT : rank;
    rank = open.isEmpty() && leftOut.isEmpty() ? rank : Stability.PARTIAL;
    long fallback = reason.isEmpty() || kept.skips() > 0 ? 0 : kept.last();
    Instant since = Activity.earlier(unrestSince, now);
    var result =
        new Assessment(rank, NativeText.shown(reason), since, now, fallback, leftOut, kept);
    return new Verdict(result, open.stream().anyMatch(one -> one.isLarge), rules.lacking(missing));
  }
}
