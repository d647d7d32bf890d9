package io.regionfs.copy.persist;

import static io.regionfs.copy.archive.ArchivePaths.isIn;
import static io.regionfs.copy.archive.ArchivePaths.parent;
import static io.regionfs.copy.archive.ArchivePaths.stem;
import static io.regionfs.copy.archive.ArchivePaths.upwards;
import static io.regionfs.copy.persist.Lists.only;

import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.persist.DirectoryActivity.Seen;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Finds the last checkpoint of a series of directories, if it has lost a file. A pass is not
 * refused for that once other large files have followed, because these may be checkpoints too.
 */
record LossRule(Changes changes) {
  Optional<String> damagedDirectory(Set<String> missing) {
    return changes.activity.files().stream()
        .filter(file -> missing.contains(file.name) && !file.isLog)
        .flatMap(file -> upwards(parent(file.name)))
        .distinct()
        .filter(changes.baseline::isNewAndNumbered)
        .filter(this::endsASeries)
        .findFirst();
  }

  /** The directories of ranks are no series: the job writes them side by side. */
  private boolean endsASeries(String directory) {
    List<Seen> own = countedIn(directory);
    List<Seen> siblings =
        only(
            changes.activity.directories(),
            other -> !other.name.equals(directory) && stem(other.name).equals(stem(directory)));
    List<Seen> earlier = siblings.stream().flatMap(one -> countedIn(one.name).stream()).toList();
    return !own.isEmpty()
        && !earlier.isEmpty()
        && siblings.stream()
            .allMatch(one -> ArchivePaths.BY_NUMBERS.compare(one.name, directory) < 0)
        && Collections.max(changeTimes(earlier)).isBefore(Collections.min(changeTimes(own)));
  }

  private static List<Instant> changeTimes(List<Seen> files) {
    return files.stream().map(file -> file.changed).toList();
  }

  private List<Seen> countedIn(String directory) {
    return only(changes.counted, file -> isIn(file.name, directory));
  }
}
