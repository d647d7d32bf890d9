package io.regionfs.copy.persist;

import static io.regionfs.copy.archive.ArchivePaths.areNamesakes;
import static io.regionfs.copy.archive.ArchivePaths.isIn;
import static io.regionfs.copy.archive.ArchivePaths.parent;
import static io.regionfs.copy.archive.ArchivePaths.partAtNumbers;
import static io.regionfs.copy.archive.ArchivePaths.upwards;

import io.regionfs.copy.persist.DirectoryActivity.Seen;
import java.util.stream.Stream;

/**
 * What a new numbered directory says about a file in it. It may be one checkpoint, as {@code
 * step50} is, or hold a whole run with its logs and buffers, as {@code run7} does.
 */
record NumberedDirectories(DirectoryActivity activity, Baseline baseline) {
  /** The nearest new numbered directory above the file; empty if there is none. */
  private String around(Seen file) {
    return upwards(parent(file.name)).filter(baseline::isNewAndNumbered).findFirst().orElse("");
  }

  boolean contain(Seen file) {
    return !around(file).isEmpty();
  }

  /** Whether the save has a directory of its own, below the one that it shares with the file. */
  boolean setApart(Seen file, Seen ofSave) {
    return !around(ofSave).equals(around(file)) && isIn(around(ofSave), around(file));
  }

  /** Whether the file lies in one, and follows a finished file of another step, rank or shard. */
  boolean showAShard(Seen file) {
    return contain(file)
        && finishedBefore(file).anyMatch(other -> partAtNumbers(file.name, other))
        && !wasALogOfAnEarlierRun(file);
  }

  /** Small files count only for a small one. */
  private Stream<String> finishedBefore(Seen file) {
    return Stream.concat(
        baseline.files().stream()
            .filter(stored -> Changes.isLarge(stored) || !file.isLarge)
            .map(Manifest.Entry::name),
        activity.files().stream()
            .filter(other -> (other.isLarge || !file.isLarge) && other.active.isBefore(file.active))
            .map(other -> other.name));
  }

  /** This job's own logs prove nothing: one shard that was taken for a log would make more. */
  private boolean wasALogOfAnEarlierRun(Seen file) {
    return activity.files().stream()
        .anyMatch(other -> other.wasLogAtTheStart && areNamesakes(other.name, file.name));
  }
}
