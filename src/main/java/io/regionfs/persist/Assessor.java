package io.regionfs.persist;

import static java.util.stream.Collectors.toSet;

import io.regionfs.archive.FileStatus;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Gives each state of one directory its {@link Manifest.Assessment}. For one thread at a time. */
final class Assessor {
  final Activity activity;
  private final QuietRule rule;

  /** The times of closed files that looks have seen. One that is gone shows a further save. */
  private final NavigableSet<Instant> witnessed = new TreeSet<>();

  private Saves saves = Saves.NONE;
  private List<Manifest.Entry> lastSave = List.of();
  private boolean isLastWhole;
  private @Nullable Manifest recent;
  private long skipped;
  private volatile JobState job = JobState.RUNNING;
  private volatile Instant ended = Instant.MAX;

  Assessor(QuietRule rule) {
    this.rule = rule;
    this.activity = new Activity(rule);
  }

  /** What a job has resumed from counts as finished. */
  void onLoaded(Restore restore, Target target) throws IOException {
    activity.startFrom(restore.manifest());
    skipped = restore.skips() ? restore.newest().number() : 0;
    if (skipped == 0 && !restore.manifest().files().isEmpty()) {
      new History(target).raise(restore.manifest(), Stability.FINAL);
    }
    Manifest newest = restore.newest().manifest().orElseThrow();
    newest.assessment().ifPresent(last -> activity.leftOut = last.unfinished());
    continueFrom(newest, new History(target));
  }

  /** For any thread. */
  void onJobEnded(JobState state, Instant time) {
    job = state;
    ended = time;
  }

  /** The next states follow this generation. */
  void continueFrom(Manifest newest, History history) throws IOException {
    activity.startFrom(newest);
    saves = history.savesOf(newest);
    saves = skipped == newest.generation() ? saves.withSkipped(skipped) : saves;
    Optional<Manifest> last = history.read(saves.last(), newest);
    isLastWhole = last.filter(one -> history.stabilityOf(one).isWhole()).isPresent();
    lastSave = last.map(history::finishedPart).map(Manifest::entries).orElse(List.of());
    activity.saved = lastSave.stream().map(Manifest.Entry::name).collect(toSet());
    boolean isRecent = history.stabilityOf(newest) == Stability.RECENT;
    recent = isRecent && skipped != newest.generation() ? newest : null;
    if (saves.last() == newest.generation()) {
      witnessed.clear();
    }
  }

  SaveRules.Verdict look(Collection<FileStatus> names, Map<String, Instant> missing, Instant now) {
    activity.look(names, now);
    Changes changes = new Changes(activity, missing.keySet(), lastSave, rule);
    Activity.Seen only = changes.fresh.size() == 1 ? changes.fresh.get(0) : null;
    if (recent != null
        && only != null
        && only.wasTruncated
        && only.began.isAfter(recent.header().time())) {
      // The next save shows that this one was finished, although no pause has followed it.
      saves = saves.withFinished(recent.generation(), true);
      lastSave = recent.entries();
      isLastWhole = true;
      witnessed.clear();
      changes = new Changes(activity, missing.keySet(), lastSave, rule);
    }
    Changes.only(changes.fresh, one -> !one.isOpen).forEach(one -> witnessed.add(one.modified));
    boolean runs = now.isBefore(ended);
    return new SaveRules(changes, missing, rule, runs ? JobState.RUNNING : job, runs ? now : ended)
        .judge(saves.skips() > 0, witnessed);
  }

  Manifest.Assessment assess(SaveRules.Verdict verdict, long generation) {
    SaveRules state = verdict.state();
    Stability stability = verdict.stability();
    Changes changes = state.changes();
    Saves next = changes.gone.isEmpty() ? saves : saves.withLastReplaced();
    if (stability.isWhole() || verdict.hasNewSave()) {
      next = next.withFinished(generation, verdict.hasNewSave());
    }
    long fallback = 0;
    Set<Instant> late = verdict.unfinished().stream().map(one -> one.modified).collect(toSet());
    if (stability == Stability.PARTIAL) {
      boolean hasOthers = !rule.hasMarkers() && changes.fresh.size() > verdict.unfinished().size();
      boolean isHere = hasOthers || changes.isUndoneWithout(verdict.added());
      fallback = changes.saved.isEmpty() || isHere ? generation : next.last();
    } else if (next.last() != generation && isLastWhole && !changes.saved.isEmpty()) {
      // The save may be finished. So it is given up only if it is the only one, and only once.
      fallback = saves.skips() == 0 && late.containsAll(witnessed) ? saves.last() : 0;
    }
    Duration work = rule.hasMarkers() ? Duration.ZERO : verdict.span();
    Instant now = state.now();
    return new Manifest.Assessment(
        stability, verdict.reason(), now.minus(work), now, fallback, verdict.added(), next);
  }
}
