package io.regionfs.copy.persist;

import io.regionfs.copy.archive.MountAttributes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The path under which a job has written a generation's files. Programs put absolute paths into
 * their checkpoints, so a job that gets the files under another path may not find them.
 */
public final class RecordedPath {
  private RecordedPath() {}

  /**
   * The path for a new generation. A copy outside of RegionFS, in which somebody edits a
   * checkpoint, keeps the path of the job.
   *
   * @param root the descriptor of the directory
   */
  static String of(Path directory, int root, Optional<Manifest> previous) throws IOException {
    String before = previous.map(one -> one.header().path()).orElse("");
    return before.isEmpty() || !MountAttributes.hosts(root).isEmpty() ? text(directory) : before;
  }

  private static String text(Path directory) {
    return directory.toAbsolutePath().normalize().toString();
  }

  /** Empty unless the generation has files that were written under another path. */
  public static Optional<String> warning(Manifest loaded, Path directory) {
    String written = loaded.header().path();
    return written.isEmpty() || written.equals(text(directory)) || loaded.files().isEmpty()
        ? Optional.empty()
        : Optional.of(
            "warning: generation %d was written in %s, and is now in %s. If the program has recorded absolute paths, they still lead there: give all jobs of one target the same mount point"
                .formatted(loaded.generation(), written, directory));
  }
}
