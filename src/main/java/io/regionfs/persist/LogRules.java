package io.regionfs.persist;

import static io.regionfs.archive.FileNames.parent;
import static io.regionfs.archive.FileNames.stem;
import static io.regionfs.persist.Lists.only;

import io.regionfs.archive.FileNames;
import io.regionfs.persist.Activity.Seen;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/** Tells logs and databases, which never come to rest, from the files of a slow save. */
final class LogRules {
  private static final Duration LONGEST_SAVE = Duration.ofMinutes(15);

  private final QuietRule quiet;
  private final Baseline baseline;
  private final Instant newestGeneration;
  private final List<Seen> files;
  private final List<Seen> finished;

  LogRules(Activity activity, Baseline baseline, Instant newestGeneration) {
    this.quiet = activity.rule;
    this.baseline = baseline;
    this.newestGeneration = newestGeneration;
    this.files = activity.files();
    this.finished = only(files, this::isFinishedLargeFile);
  }

  private boolean isFinishedLargeFile(Seen file) {
    return file.isLarge && !file.isOpen && !file.isLog && baseline.isFresh(file);
  }

  /** A log stays one until {@link Activity} sees that it is rewritten. */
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
        || finished.stream().anyMatch(other -> isPassedBy(file, other));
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
          && !file.wasTruncated
          && !baseline.isNew(directory);
    }
    return !parent(finishedFile.name).equals(directory)
        || (wasBeingWrittenInTheGenerationBefore(file) && !isNewAndNumbered(directory));
  }

  private boolean isNewAndNumbered(String directory) {
    return baseline.isNew(directory) && FileNames.isNumbered(directory);
  }
}
