package io.regionfs.copy.persist;

import io.regionfs.base.posix.RawNames;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.TreeLoader;
import io.regionfs.copy.archive.snapshot.Workers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * A generation that is chosen to be loaded.
 *
 * @param manifest the part of the whole one that is loaded
 */
public record Restore(PersistTarget target, Generation newest, Manifest whole, Manifest manifest) {
  /** The default of {@code run --persist-fallback}. */
  public static final Duration USUALLY_MOST_LOST = Duration.ofMinutes(15);

  /**
   * Empty if the target has no generation at all.
   *
   * @param number empty: the newest
   */
  public static Optional<Restore> of(PersistTarget target, OptionalLong number) throws IOException {
    Optional<Generation> newest = Generation.newest(target);
    if (newest.isEmpty()) {
      return Optional.empty();
    }
    Optional<Generation> chosen =
        number.isEmpty() ? newest : Generation.read(target, number.getAsLong());
    Optional<Manifest> manifest = chosen.flatMap(Generation::manifest);
    if (manifest.isEmpty()) {
      throw new IOException(
          chosen.map(Generation::problem).orElse("there is no generation " + number.orElse(0))
              + wayOn(target, number.isEmpty() ? newest : Optional.empty()));
    }
    return Optional.of(new Restore(target, newest.get(), manifest.get(), manifest.get()));
  }

  private static String wayOn(PersistTarget target, Optional<Generation> unusable)
      throws IOException {
    if (unusable.isEmpty()) {
      return ": 'regionfs generations' lists the others";
    }
    Long before = Generation.numbers(target).lower(unusable.get().number());
    String manifest = target + "/" + TargetKeys.manifest(unusable.get().number());
    return before == null
        ? ": there is no other generation, so copy what you need from %s/%s, and go on with a new target"
            .formatted(target, TargetKeys.FILES)
        : ": 'regionfs load --generation %d' loads the one before; for 'run' to go on from it, move %s and %s out of the target"
            .formatted(before, manifest, TargetKeys.filesOf(target, unusable.get().number()));
  }

  /**
   * What a job resumes from: this generation or the last one at rest, less a directory that lacks
   * its marker.
   *
   * @param mostLost the longest unrest that is given up
   */
  public Restore resumable(Duration mostLost) throws IOException {
    ResumabilityHistory history = new ResumabilityHistory(target);
    return history
        .fallback(whole, mostLost)
        .map(older -> new Restore(target, newest, older, history.finishedPart(older)))
        .orElse(this);
  }

  /** Whether this is not all of the newest generation. */
  public boolean skips() {
    return whole.generation() != newest.number() || !whole.equals(manifest);
  }

  /**
   * Repeats this generation as the newest, and as one at rest. Pruning keeps the generation itself
   * and the one that was the newest. Returns the new number.
   *
   * @param omitted paths that the new generation lacks
   */
  public long promote(List<String> omitted) throws IOException {
    Manifest last = newest.manifest().orElseThrow(() -> new IOException(newest.problem()));
    Set<String> names = new HashSet<>();
    for (String path : omitted) {
      var found =
          Lists.only(
              manifest.entries(),
              one -> RawNames.shown(one.name()).equals(path.replaceFirst("/+$", "")));
      if (found.isEmpty() || found.get(0).name().isEmpty()) {
        throw new RefusedException("generation %d has no path '%s'", manifest.generation(), path);
      }
      found.forEach(one -> names.add(one.name()));
    }
    long number = last.generation() + 1;
    RetainedGenerations retained =
        new ResumabilityHistory(target).savesOf(last).withSkipped(last.generation()).withSkips(0);
    retained = retained.withRest(manifest.generation(), true).withRest(number, !names.isEmpty());
    Instant time = manifest.header().time();
    var finished =
        new Manifest.Assessment(Resumability.FINAL, "", time, time, 0, Set.of(), retained);
    Manifest repeated = manifest.without(names).repeatedAfter(last, "", finished);
    Generation written =
        GenerationWriter.commit(target, repeated)
            .orElseThrow(GenerationWriter.OvertakenException::new);
    target.setCurrent(repeated.directory());
    return written.number();
  }

  /**
   * The paths to omit so that the rest can be loaded: each file that the target has lost or
   * damaged, or its highest directory that has no other file. Empty if the target is not at fault.
   */
  public List<String> damaged(Progress failedLoad) {
    Set<String> bad =
        failedLoad.problems().stream()
            .filter(problem -> problem.reason().contains(target + "/" + TargetKeys.FILES))
            .map(Progress.Problem::file)
            .collect(Collectors.toCollection(TreeSet::new));
    Set<String> needed =
        manifest.files().stream()
            .map(entry -> RawNames.shown(entry.name()))
            .filter(name -> !bad.contains(name))
            .flatMap(ArchivePaths::upwards)
            .collect(Collectors.toSet());
    return bad.stream()
        .map(name ->
            ArchivePaths.upwards(name)
                .filter(at -> !needed.contains(at))
                .reduce(name, (lower, upper) -> upper))
        .distinct()
        .toList();
  }

  /** The paths of the stored generation that are not loaded. */
  public List<String> leftOut() {
    Set<String> names = whole.assessment().map(Manifest.Assessment::unfinished).orElse(Set.of());
    return whole.equals(manifest) ? List.of() : names.stream().map(RawNames::shown).toList();
  }

  /** Why the generation may have half a checkpoint; empty if it is at rest. */
  public String doubt() throws IOException {
    boolean isWhole = new ResumabilityHistory(target).stabilityOf(whole).isWhole();
    return whole.assessment().filter(any -> !isWhole).map(Manifest.Assessment::reason).orElse("");
  }

  /** Names the files that are not as they were at the generation's moment. */
  private void warnOfFlaws(Progress progress) throws IOException {
    Set<Long> present = manifest.torn().isEmpty() ? Set.of() : Generation.numbers(target);
    for (Manifest.Entry entry : manifest.torn()) {
      long lastWhole = Objects.requireNonNull(entry.tear()).lastWhole();
      String copy =
          present.contains(lastWhole)
              ? "generation " + lastWhole + " has the last"
              : "the target has no";
      progress.warning(
          entry.name(),
          "it is torn: it was read after the other files, while the job was changing it; %s whole copy of %s"
              .formatted(copy, RawNames.shown(entry.name())));
    }
    Set<String> names = Lists.setOf(manifest.entries(), Manifest.Entry::name);
    for (String name : manifest.header().missing()) {
      progress.warning(
          name,
          "it could not be read when the generation was written, so "
              + (names.contains(name) ? "this is an older copy" : "it is missing"));
    }
  }

  /** The names of the generation's files that a directory has already. */
  public List<String> presentIn(Path directory) throws IOException {
    if (!Files.exists(directory)) {
      return List.of();
    }
    try (TreeLoader loader = new TreeLoader(RawNames.of(directory), false, new Progress())) {
      return manifest.entries().stream()
          .filter(entry -> !entry.file().isDirectory() && loader.isPresent(entry.name()))
          .map(Manifest.Entry::name)
          .toList();
    }
  }

  /**
   * Makes the directory if it is missing, and loads into it. If there is no problem, the directory
   * may continue the target.
   */
  public void load(Path directory, boolean overwrite, Progress progress) throws IOException {
    boolean isMissing = !Files.isDirectory(directory);
    if (isMissing) {
      Files.createDirectories(directory.toAbsolutePath().resolveSibling(""));
      Files.createDirectories(directory, TargetModes.PRIVATE_DIRECTORY);
    }
    warnOfFlaws(progress);
    // An interrupt of this thread ends the reads of all.
    StoredBytes stored = new StoredBytes(target, Thread.currentThread()::isInterrupted);
    try (Lineage lineage = new Lineage(directory);
        TreeLoader loader = new TreeLoader(RawNames.of(directory), overwrite, progress);
        GenerationReader reader =
            new GenerationReader(
                stored, GenerationReader.inLoadOrder(manifest), loader::isReserved);
        Workers workers = new Workers();
        Copiers copiers = Copiers.of(directory, target, progress)) {
      if (isMissing) {
        loader.onDirectoryMade();
      }
      boolean isMarked = lineage.beginLoad();
      SpreadLoad spread = new SpreadLoad(lineage.directory(), manifest, stored, progress);
      loader.load(reader, spread.homes(), () -> spread.run(loader, copiers, workers));
      if (isMarked && progress.problems().isEmpty()) {
        lineage.finishLoad(newest);
        new KnownVersions(lineage, workers).onLoaded(newest, whole, progress);
      }
    }
  }
}
