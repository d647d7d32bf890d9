package io.regionfs.persist;

import io.regionfs.archive.ArchivedFile;
import io.regionfs.archive.FileNames;
import io.regionfs.archive.FileStatus;
import io.regionfs.posix.NativeText;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Decides the {@link Stability} of each state of one directory. For one thread at a time. */
final class Assessor {
  /** A job that writes smaller checkpoints for so long has changed its ways. */
  private static final Duration LONGEST_SUSPICION = Duration.ofMinutes(15);

  /** A first checkpoint is believed after this time, also if it is rewritten without a pause. */
  private static final Duration LONGEST_DOUBT = Duration.ofMinutes(1);

  private final QuietRule rule;
  private final Activity activity;
  private final Markers markers;

  /** Of the generation that was loaded, until the next one is written. */
  private @Nullable Stability loaded;

  private boolean doubtsFirstCheckpoint;
  private volatile Instant killed = Instant.MAX;

  /**
   * A state of the directory.
   *
   * @param source the directory's id
   */
  record State(
      List<ArchivedFile> members,
      List<FileStatus> files,
      Activity.Look look,
      Instant time,
      String source) {}

  Assessor(QuietRule rule) {
    this.rule = rule;
    this.activity = new Activity(rule);
    this.markers = new Markers(rule.markers());
  }

  void onLoaded(Manifest manifest, Stability stability) {
    activity.startFrom(manifest);
    loaded = stability;
  }

  /** For any thread. */
  void onJobKilled(Instant time) {
    killed = time;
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
    Optional<CheckpointShapes> shapes = Optional.empty();
    if (base.isPresent()) {
      Stability before = Objects.requireNonNullElse(loaded, history.stabilityOf(base.get()));
      if (!before.isAtLeast(Stability.FINAL) && !base.get().files().isEmpty()) {
        since = base.get().assessment().map(Manifest.Assessment::since).orElse(since);
      }
      inherited = before != Stability.QUIET && inherits(state, base.get());
      shapes = shapes(state, base.get(), history, since);
    }
    Optional<String> cut = findCut(state, shapes);
    Stability stability = stability(state, job, cut.isPresent(), inherited);
    doubtsFirstCheckpoint = false;
    if (stability == Stability.RECENT
        && job == JobState.RUNNING
        && state.time.isBefore(since.plus(LONGEST_DOUBT))) {
      cut =
          shapes
              .flatMap(
                  known ->
                      known.findFirstCheckpoint(state.time.minus(rule.time()), state.look.logs()))
              .map(
                  name ->
                      NativeText.shown(name) + " was the first of its kind, and had just changed");
      doubtsFirstCheckpoint = cut.isPresent();
      stability = cut.isPresent() ? Stability.PARTIAL : stability;
    }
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

  /** Empty if there is nothing to compare with, or if the job has changed its ways. */
  private static Optional<CheckpointShapes> shapes(
      State state, Manifest base, History history, Instant since) throws IOException {
    Instant last = lastCheckpoint(state.members, state);
    return history
        .newest(base, Stability.RECENT)
        .filter(earlier -> last.isBefore(History.endOf(earlier, since).plus(LONGEST_SUSPICION)))
        .map(earlier -> new CheckpointShapes(earlier, state.members, renamedSince(base, state)));
  }

  private Optional<String> findCut(State state, Optional<CheckpointShapes> shapes) {
    return rule.hasMarkers()
        ? markers
            .findUnmarked(state.members)
            .or(() -> shapes.flatMap(CheckpointShapes::findLostHost))
        : shapes.flatMap(
            known ->
                known
                    .findCut()
                    .or(() -> findOpen(state, known))
                    .or(() -> findKilled(state, known)));
  }

  private static Optional<String> findOpen(State state, CheckpointShapes shapes) {
    return state.files.stream()
        .filter(FileStatus::isWritten)
        .map(FileStatus::name)
        .filter(name -> !state.look.logs().contains(name) && shapes.isInNewCheckpoint(name))
        .findFirst()
        .map(name -> NativeText.shown(name) + " was being written");
  }

  /** Whether the last state was partial only until the directory is quiet. */
  boolean doubtsFirstCheckpoint() {
    return doubtsFirstCheckpoint;
  }

  /** A first checkpoint cannot be compared with others. But a kill amid its writing shows. */
  private Optional<String> findKilled(State state, CheckpointShapes shapes) {
    return state.members.stream()
        .filter(file -> file.isFile() && !state.look.logs().contains(file.name()))
        .max(Comparator.comparing(ArchivedFile::modified))
        .filter(
            last ->
                last.size() >= Activity.SMALL_BYTES
                    && last.modified().isAfter(killed.minus(rule.time()))
                    && shapes.isUnproven(last))
        .map(last -> "the job was killed just after a write to " + NativeText.shown(last.name()));
  }

  /**
   * The files that got their names after their last write, so their writers had finished them. A
   * rename changes the times of the inode and of its directory. So does a load, whose files are
   * older than the generation. A new file of a mount has such times until its first write.
   */
  private static Set<String> renamedSince(Manifest base, State state) {
    Map<String, Instant> directories =
        state.members.stream()
            .filter(ArchivedFile::isDirectory)
            .collect(Collectors.toMap(ArchivedFile::name, ArchivedFile::modified));
    return state.files.stream()
        .filter(
            file -> {
              Instant written = file.stat().modified();
              return !file.isWritten()
                  && file.stat().size() > 0
                  && written.isAfter(base.header().time())
                  && file.stat().changed().isAfter(written)
                  && directories
                      .getOrDefault(FileNames.parent(file.name()), written)
                      .isAfter(written);
            })
        .map(FileStatus::name)
        .collect(Collectors.toSet());
  }

  private static Instant lastCheckpoint(List<ArchivedFile> files, State state) {
    return CheckpointShapes.newestLarge(
            files.stream().filter(file -> !state.look.logs().contains(file.name())).toList())
        .map(ArchivedFile::modified)
        .orElse(Instant.EPOCH);
  }
}
