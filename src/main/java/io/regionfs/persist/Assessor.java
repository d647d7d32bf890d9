package io.regionfs.persist;

import io.regionfs.archive.ArchivedFile;
import io.regionfs.archive.FileStatus;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Decides the {@link Stability} of each state of one directory. For one thread at a time. */
final class Assessor {
  /** A job that writes smaller checkpoints for so long has changed its ways. */
  private static final Duration LONGEST_SUSPICION = Duration.ofMinutes(15);

  private final QuietRule rule;
  private final Activity activity;
  private final Markers markers;

  /** Of the generation that was loaded, until the next one is written. */
  private @Nullable Stability loaded;

  /**
   * A state of the directory.
   *
   * @param source the directory's id
   */
  record State(List<ArchivedFile> members, Activity.Look look, Instant time, String source) {}

  Assessor(QuietRule rule) {
    this.rule = rule;
    this.activity = new Activity(rule);
    this.markers = new Markers(rule.markers());
  }

  void onLoaded(Manifest manifest, Stability stability) {
    activity.startFrom(manifest);
    loaded = stability;
  }

  void onWritten() {
    loaded = null;
  }

  Set<String> logsAfter(Optional<Manifest> base) {
    base.ifPresent(activity::startFrom);
    return activity.logs();
  }

  Activity.Look look(Collection<FileStatus> files, Instant now) {
    Activity.Look look = activity.look(files, now);
    return rule.hasMarkers()
        ? new Activity.Look(
            look.logs(), look.written(), look.writesLargeFile(), markers.unrest(files, look.logs()))
        : look;
  }

  /**
   * @param base the newest generation
   */
  Manifest.Assessment assess(State state, JobState job, Optional<Manifest> base, History history)
      throws IOException {
    Instant since = state.time;
    boolean inherited = false;
    Optional<String> cut = markers.findUnmarked(state.members);
    if (base.isPresent()) {
      Stability before = Objects.requireNonNullElse(loaded, history.stabilityOf(base.get()));
      if (!before.isAtLeast(Stability.FINAL) && !base.get().files().isEmpty()) {
        since = base.get().assessment().map(Manifest.Assessment::since).orElse(since);
      }
      inherited = before != Stability.QUIET && inherits(state, base.get());
      if (!rule.hasMarkers()) {
        cut = findCut(state, history.newest(base.get(), Stability.RECENT), since);
      }
    }
    Stability stability = stability(state, job, cut.isPresent(), inherited);
    String reason = stability.isAtLeast(Stability.FINAL) ? "" : cut.orElse(state.look.unrest());
    return new Manifest.Assessment(stability, reason, since, state.look.written(), inherited);
  }

  private Stability stability(State state, JobState job, boolean isCut, boolean inherited) {
    if (state.members.stream().noneMatch(ArchivedFile::isFile)) {
      return Stability.RECENT; // only half a checkpoint is worse than none
    }
    if (job == JobState.SUCCEEDED) {
      return Stability.QUIET;
    }
    if (rule.hasMarkers()) {
      return state.look.isQuiet() && !isCut ? Stability.QUIET : Stability.PARTIAL;
    }
    if (isCut || state.look.writesLargeFile()) {
      return Stability.PARTIAL;
    }
    if (!state.look.isQuiet()) {
      return job == JobState.WARNED ? Stability.FINAL : Stability.RECENT;
    }
    // The half file of a killed writer is quiet too, also during each restart that fails on it.
    return job == JobState.RUNNING && !inherited ? Stability.QUIET : Stability.FINAL;
  }

  private static boolean inherits(State state, Manifest base) {
    boolean wasLoaded =
        !base.header().source().equals(state.source)
            || base.assessment().filter(Manifest.Assessment::inherited).isPresent();
    return wasLoaded
        && !lastCheckpoint(state.members, state)
            .isAfter(
                lastCheckpoint(base.files().stream().map(Manifest.Entry::file).toList(), state));
  }

  private static Optional<String> findCut(State state, Optional<Manifest> whole, Instant since) {
    Instant last = lastCheckpoint(state.members, state);
    return whole
        .filter(earlier -> last.isBefore(History.endOf(earlier, since).plus(LONGEST_SUSPICION)))
        .flatMap(earlier -> new CheckpointShapes(earlier, state.members).findCut());
  }

  private static Instant lastCheckpoint(List<ArchivedFile> files, State state) {
    return CheckpointShapes.newestLarge(
            files.stream().filter(file -> !state.look.logs().contains(file.name())).toList())
        .map(ArchivedFile::modified)
        .orElse(Instant.EPOCH);
  }
}
