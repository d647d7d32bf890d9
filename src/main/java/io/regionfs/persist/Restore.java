package io.regionfs.persist;

import io.regionfs.archive.Progress;
import io.regionfs.archive.TreeLoader;
import io.regionfs.posix.NativeText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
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
              + ": 'regionfs generations' lists the others");
    }
    return Optional.of(new Restore(target, newest.get(), manifest.get()));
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
        GenerationReader reader = new GenerationReader(target, manifest)) {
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
    try (Lineage lineage = new Lineage(directory);
        TreeLoader loader = new TreeLoader(NativeText.of(directory), overwrite, progress);
        GenerationReader reader = new GenerationReader(target, manifest)) {
      boolean isMarked = lineage.beginLoad();
      loader.load(reader);
      if (isMarked && progress.problems().isEmpty()) {
        lineage.finishLoad(newest);
      }
    }
  }
}
