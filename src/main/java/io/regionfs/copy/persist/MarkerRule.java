package io.regionfs.copy.persist;

import static io.regionfs.copy.archive.ArchivePaths.areNamesakes;
import static io.regionfs.copy.archive.ArchivePaths.parent;
import static io.regionfs.copy.archive.ArchivePaths.stem;
import static io.regionfs.copy.archive.ArchivePaths.upwards;
import static io.regionfs.copy.persist.Lists.only;
import static java.util.Comparator.comparing;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toSet;

import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.persist.DirectoryActivity.Seen;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Finds the directory of a checkpoint whose marker has not been written. */
final class MarkerRule {
  private final List<Seen> markers;
  private final List<Seen> directories;
  private final List<Seen> withoutMarker;

  MarkerRule(DirectoryActivity activity) {
    markers = activity.markers();
    directories = markers.isEmpty() ? List.of() : activity.directories();
    Set<String> marked = markers.stream().flatMap(marker -> upwards(marker.name)).collect(toSet());
    withoutMarker = only(directories, directory -> !marked.contains(directory.name));
  }

  /**
   * If {@code step1} has the marker, and {@code step2} has changed since and lacks it: that one.
   */
  Optional<String> unfinishedDirectory() {
    return highestOfNumberedSiblings()
        .filter(this::hasChangedSinceASiblingsMarker)
        .filter(this::aloneLacksTheMarker)
        .max(comparing(directory -> directory.modified))
        .map(directory -> directory.name);
  }

  private Stream<Seen> highestOfNumberedSiblings() {
    return directories.stream().collect(groupingBy(one -> stem(one.name))).values().stream()
        .map(siblings ->
            Collections.max(siblings, comparing(one -> one.name, ArchivePaths.BY_NUMBERS)));
  }

  private boolean hasChangedSinceASiblingsMarker(Seen directory) {
    return markers.stream()
        .filter(marker -> directory.modified.isAfter(marker.modified))
        .flatMap(marker -> upwards(parent(marker.name)))
        .anyMatch(marked -> stem(marked).equals(stem(directory.name)));
  }

  /** {@code step2/rank1} stays if {@code step1/rank1} has no marker either. */
  private boolean aloneLacksTheMarker(Seen directory) {
    List<Seen> namesakes = only(withoutMarker, other -> areNamesakes(other.name, directory.name));
    return namesakes.equals(List.of(directory));
  }
}
