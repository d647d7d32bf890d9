package io.regionfs.persist;

import io.regionfs.archive.Progress;
import io.regionfs.archive.TreeLoader;
import io.regionfs.archive.Workers;
import io.regionfs.posix.NativeText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/** A generation that is chosen to be loaded. */
public final class Restore {
  private final Target target;
  private final Generation newest;
  private final Manifest manifest;

  private Restore(Target target, Generation newest, Manifest manifest) {
    this.target = target;
    this.newest = newest;
    this.manifest = manifest;
  }

  /**
   * Empty if the target has no generation at all.
   *
   * @param number empty: the newest
   */
  public static Optional<Restore> of(Target target, OptionalLong number) throws IOException {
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
    return Optional.of(new Restore(target, newest.get(), manifest.get()));
  }

  private static String wayOn(Target target, Optional<Generation> unusable) throws IOException {
    Long before =
        unusable.isEmpty() ? null : Generation.numbers(target).lower(unusable.get().number());
    if (unusable.isEmpty()) {
      return ": 'regionfs generations' lists the others";
    }
    String manifest = target + "/" + Keys.manifest(unusable.get().number());
    return before == null
        ? ": there is no other generation, so copy what you need from %s/%s, and go on with a new target"
            .formatted(target, Keys.FILES)
        : ": 'regionfs load --generation %d' loads the one before; for 'run' to go on from it, move %s out of the target"
            .formatted(before, manifest);
  }

  /**
   * The generation from which a job resumes: this one, or an older one that is more stable.
   *
   * @param mostLost for how long the job may have gone on writing after the older one
   */
  public Restore resumable(Duration mostLost) throws IOException {
    return new Restore(target, newest, new History(target).resumable(manifest, mostLost));
  }

  public Stability stability() throws IOException {
    return new History(target).stabilityOf(manifest);
  }

  Generation newest() {
    return newest;
  }

  public Manifest manifest() {
    return manifest;
  }

  /** The names of the generation's files that a directory has already. */
  public List<String> presentIn(Path directory) throws IOException {
    if (!Files.exists(directory)) {
      return List.of();
    }
    try (TreeLoader loader = new TreeLoader(NativeText.of(directory), false, new Progress());
        GenerationReader reader = new GenerationReader(storedBytes(), manifest, any -> true)) {
      return loader.present(reader);
    }
  }

  /**
   * Makes the directory if it is missing, and loads into it. If there is no problem, the directory
   * may continue the target.
   */
  public void load(Path directory, boolean overwrite, Progress progress) throws IOException {
    if (!Files.isDirectory(directory)) {
      Files.createDirectories(directory);
    }
    StoredBytes stored = storedBytes();
    try (Lineage lineage = new Lineage(directory);
        TreeLoader loader = new TreeLoader(NativeText.of(directory), overwrite, progress);
        GenerationReader reader = new GenerationReader(stored, manifest, loader::isReserved);
        Workers workers = new Workers();
        Copiers copiers = Copiers.of(directory, target, progress)) {
      boolean isMarked = lineage.beginLoad();
      SpreadLoad spread = new SpreadLoad(lineage.directory(), manifest, stored, progress);
      loader.load(reader, spread.homes(), () -> spread.run(loader, copiers, workers));
      if (isMarked && progress.problems().isEmpty()) {
        lineage.finishLoad(newest);
        noteVersions(new KnownVersions(lineage, workers), progress);
      }
    }
  }

  private void noteVersions(KnownVersions versions, Progress progress) {
    try {
      versions.onLoaded(newest, manifest);
    } catch (IOException e) {
      progress.warning("", "the next 'persist' will read all files: " + e.getMessage());
    }
  }

  /** An interrupt of this thread ends the reads of all. */
  private StoredBytes storedBytes() {
    return new StoredBytes(target, Thread.currentThread()::isInterrupted);
  }
}
