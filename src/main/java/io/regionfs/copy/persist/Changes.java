package io.regionfs.copy.persist;

import static io.regionfs.copy.persist.Lists.only;
import static io.regionfs.copy.persist.Lists.setOf;
import static java.util.Comparator.comparing;

import io.regionfs.copy.persist.DirectoryActivity.Seen;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** How the directory differs from the {@link Baseline} at one look. Logs do not count. */
final class Changes {
  final DirectoryActivity activity;
  final Baseline baseline;

  /** The large files. Until a job has such a file, small ones count. */
  final List<Seen> counted;

  /** The counted files that the baseline lacks. */
  final List<Seen> fresh;

  /** The counted files of the baseline that the job has removed or overwritten. */
  final List<Manifest.Entry> replaced;

  private final Optional<Seen> lastMarker;

  /**
   * @param hadLarge whether the job has had a large file at rest
   */
  Changes(DirectoryActivity activity, Baseline baseline, boolean hadLarge) {
    this.activity = activity;
    this.baseline = baseline;
    List<Seen> withoutLogs = only(activity.files(), file -> !file.isLog);
    List<Seen> large = only(withoutLogs, file -> file.isLarge);
    counted = hadLarge || !large.isEmpty() ? large : withoutLogs;
    fresh = only(counted, baseline::isFresh);
    replaced = hadLarge ? only(gone(), Changes::isLarge) : gone();
    lastMarker =
        activity.files().stream()
            .filter(file -> file.isMarker)
            .max(comparing(marker -> marker.changed));
  }

  static boolean isLarge(Manifest.Entry entry) {
    return entry.file().size() >= DirectoryActivity.LARGE_BYTES;
  }

  private List<Manifest.Entry> gone() {
    Set<Instant> present = setOf(activity.files(), file -> file.modified);
    Set<String> logs = activity.logs();
    return only(
        baseline.files(),
        entry -> !logs.contains(entry.name()) && !present.contains(entry.file().modified()));
  }

  /** {@link Instant#MIN} if there is no marker. */
  Instant lastMarked() {
    return lastMarker.map(marker -> marker.changed).orElse(Instant.MIN);
  }

  boolean hasNewMarker() {
    return lastMarker.filter(baseline::isFresh).isPresent();
  }

  /** Whether the last marker is in a new checkpoint directory, of which the file is no part. */
  boolean hasNewMarkedDirectoryBeside(Seen file) {
    var numbered = new NumberedDirectories(activity, baseline);
    return lastMarker.filter(marker -> numbered.setApart(file, marker)).isPresent()
        && !numbered.showAShard(file);
  }

  /** Whether all that the job has done since is to truncate a file that it had just finished. */
  boolean onlyTruncateAFileOf(Manifest recent) {
    List<Seen> since = only(counted, file -> file.changed.isAfter(recent.header().time()));
    if (since.size() != 1) {
      return false;
    }
    Seen file = since.get(0);
    return recent.files().stream()
        .filter(baseline::isFresh)
        .anyMatch(stored -> stored.name().equals(file.name) && stored.file().size() > file.size);
  }
}
