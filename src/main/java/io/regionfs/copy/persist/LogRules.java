package io.regionfs.copy.persist;

import static io.regionfs.copy.archive.ArchivePaths.parent;
import static io.regionfs.copy.archive.ArchivePaths.partAtNumbers;
import static io.regionfs.copy.archive.ArchivePaths.stem;
import static io.regionfs.copy.persist.Lists.only;

import io.regionfs.copy.persist.DirectoryActivity.Seen;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/** Tells logs, databases and buffers, which never come to rest, from the files of a slow save. */
final class LogRules {
  static final Duration LONGEST_SAVE = Duration.ofMinutes(15);

  private final QuietRule quiet;
  private final Baseline baseline;
  private final NumberedDirectories numbered;
  private final Instant newestGeneration;
  private final List<Seen> files;
  private final List<Seen> finished;

  /** The new markers, and the finished large files of new numbered directories. */
  private final List<Seen> endsOfSaves;

  LogRules(DirectoryActivity activity, Baseline baseline, Instant newestGeneration) {
    this.quiet = activity.rule;
    this.baseline = baseline;
    this.numbered = new NumberedDirectories(activity, baseline);
    this.newestGeneration = newestGeneration;
    this.files = activity.files();
    this.finished = only(files, this::isFinishedLargeFile);
    this.endsOfSaves = only(files, this::isEndOfASave);
  }

  private boolean isEndOfASave(Seen file) {
    return file.isMarker
        ? baseline.isFresh(file)
        : isFinishedLargeFile(file) && numbered.contain(file);
  }

  private boolean isFinishedLargeFile(Seen file) {
    return file.isLarge && !file.isOpen && !file.isLog && baseline.isFresh(file);
  }

  /** A log stays one until {@link DirectoryActivity} sees that it is rewritten. */
  void markLogs() {
    for (Seen file : files) {
      file.isLog = !file.isMarker && (file.isLog || behavesLikeLog(file));
    }
  }

  private boolean behavesLikeLog(Seen file) {
    if (!quiet.isPause(file.began, file.active)) {
      return false;
    }
    return !file.isLarge
        || outlastsAnySave(file)
        || isOldAndChangedInPlace(file)
        || finished.stream().anyMatch(other -> isPassedBy(file, other))
        || keepsItsSizeBesideASave(file);
  }

  private static boolean outlastsAnySave(Seen file) {
    return file.began.plus(LONGEST_SAVE).isBefore(file.active);
  }

  private boolean wasBeingWrittenInTheGenerationBefore(Seen file) {
    return !file.began.isAfter(newestGeneration) && file.active.isAfter(newestGeneration);
  }

  private boolean isOldAndChangedInPlace(Seen file) {
    return wasBeingWrittenInTheGenerationBefore(file)
        && !file.wasTruncated
        && !baseline.isNew(file.name);
  }

  /** A new or truncated file may be a slow shard, until a file of another save is finished. */
  private boolean isPassedBy(Seen file, Seen finishedFile) {
    boolean areShards = stem(finishedFile.name).equals(stem(file.name));
    if (areShards) {
      return false;
    }
    String directory = parent(file.name);
    boolean hasBegunLater = quiet.isPause(file.began, finishedFile.began);
    if (!hasBegunLater) {
      return wasBeingWrittenInTheGenerationBefore(file)
          && quiet.isPause(finishedFile.changed, file.active) // a growing log is closed at times
          && !file.wasTruncated
          && !baseline.isNew(directory);
    }
    return !parent(finishedFile.name).equals(directory)
        || (wasBeingWrittenInTheGenerationBefore(file) && !numbered.showAShard(file));
  }

  /** A mapped buffer does, however soon the save follows its start. A slow shard grows. */
  private boolean keepsItsSizeBesideASave(Seen file) {
    return quiet.isPause(file.sized, file.active)
        && !file.wasTruncated
        && Stream.concat(
                endsOfSaves.stream()
                    .filter(end -> !numbered.contain(file) || numbered.setApart(file, end)),
                finished.stream().filter(later -> quiet.isPause(file.sized, later.began)))
            .anyMatch(end -> outlasts(file, end.changed))
        && !numbered.showAShard(file);
  }

  private boolean outlasts(Seen file, Instant endOfSave) {
    return !file.sized.isAfter(endOfSave)
        && !file.hasEndedBy(endOfSave)
        && finished.stream()
            .noneMatch(
                shard -> shard.hasEndedBy(endOfSave) && partAtNumbers(file.name, shard.name));
  }
}
