package io.regionfs.persist;

import io.regionfs.archive.FileNames;
import io.regionfs.archive.FileStatus;
import io.regionfs.archive.LostFileException;
import io.regionfs.archive.Progress;
import io.regionfs.archive.Workers;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * The unreadable files that a generation can do without, such as the log of a dead host. A crash
 * too takes the end of a log. A part of a checkpoint is never among them: its marker must not be
 * stored without it.
 *
 * @param kept the stored copies that stand in for some of them
 */
record LostFiles(Set<String> names, List<Manifest.Entry> kept) {
  static final LostFiles NONE = new LostFiles(Set.of(), List.of());

  /** The names of those files that cannot be read. */
  static Set<String> probe(int root, List<FileStatus> files, Workers workers) throws IOException {
    Set<String> lost = ConcurrentHashMap.newKeySet();
    workers.forEach(
        files,
        file -> {
          if (file.isLost(root)) {
            lost.add(file.name());
          }
        });
    return lost;
  }

  /**
   * @param files all of the directory, also the lost ones
   * @param stored the entries of the newest generation whose bytes the target has
   * @throws LostFileException if one may be a part of a checkpoint
   */
  static LostFiles of(
      Set<String> lost,
      Collection<FileStatus> files,
      List<Manifest.Entry> stored,
      Duration quietTime)
      throws LostFileException {
    Roles roles = new Roles(lost, files, stored);
    for (FileStatus file : files) {
      if (lost.contains(file.name()) && !roles.isDispensable(file, quietTime)) {
        throw new LostFileException(file.name());
      }
    }
    return new LostFiles(
        lost,
        stored.stream()
            .filter(entry -> lost.contains(entry.file().name()))
            .map(Manifest.Entry::asEnded)
            .toList());
  }

  void warn(Progress progress) {
    Set<String> stored = new HashSet<>();
    kept.forEach(entry -> stored.add(entry.file().name()));
    names.stream()
        .sorted()
        .forEach(
            name ->
                progress.warning(
                    name,
                    "it cannot be read, as after the loss of its host, so "
                        + (stored.contains(name)
                            ? "its last stored copy is kept"
                            : "it is left out")));
  }

  /** Tells checkpoints from other files by their names: the size of a lost file may be outdated. */
  private static final class Roles {
    private final Map<String, Manifest.Entry> stored = new HashMap<>();

    /** The shapes of stored files that are no logs. */
    private final Set<String> finished = new HashSet<>();

    /** The shapes of large files, and of the nearest numbered directories above them. */
    private final Set<String> checkpoints = new HashSet<>();

    /** The directories that have large files. */
    private final Set<String> checkpointDirectories = new HashSet<>();

    private final Instant lastCheckpoint;

    Roles(Set<String> lost, Collection<FileStatus> files, List<Manifest.Entry> entries) {
      Map<String, Long> sizes = new HashMap<>();
      files.forEach(file -> sizes.put(file.name(), file.stat().size()));
      for (Manifest.Entry entry : entries) {
        String name = entry.file().name();
        stored.put(name, entry);
        if (entry.log()) {
          sizes.remove(name);
        } else {
          sizes.merge(name, entry.file().size(), Math::max);
          finished.add(CheckpointShapes.shapeOf(name));
        }
      }
      long large = CheckpointShapes.largeBytes(sizes.values().stream().reduce(0L, Math::max));
      sizes.values().removeIf(size -> size < large);
      for (String name : sizes.keySet()) {
        checkpoints.add(CheckpointShapes.shapeOf(name));
        checkpointDirectories.add(FileNames.parent(name));
        upwards(FileNames.parent(name))
            .filter(CheckpointShapes::isNumbered)
            .findFirst()
            .map(CheckpointShapes::shapeOf)
            .ifPresent(checkpoints::add);
      }
      lastCheckpoint =
          files.stream()
              .filter(file -> sizes.containsKey(file.name()) && !lost.contains(file.name()))
              .map(file -> file.stat().modified())
              .max(Comparator.naturalOrder())
              .orElse(Instant.MIN);
    }

    private static Stream<String> upwards(String name) {
      return Stream.iterate(name, at -> !at.isEmpty(), FileNames::parent);
    }

    boolean isDispensable(FileStatus file, Duration quietTime) {
      Manifest.Entry copy = stored.get(file.name());
      if (copy != null && copy.log() && !finished.contains(CheckpointShapes.shapeOf(file.name()))) {
        return true;
      }
      if (upwards(file.name()).map(CheckpointShapes::shapeOf).anyMatch(checkpoints::contains)) {
        return false;
      }
      boolean hasGrown = copy != null && file.stat().size() > copy.file().size();
      boolean isOld = lastCheckpoint.isAfter(file.stat().modified().plus(quietTime));
      boolean wasLog = copy != null && copy.log();
      return file.isWritten()
          || (hasGrown && wasLog)
          || ((hasGrown || isOld) && !recursWithCheckpoints(file.name()));
    }

    /** A rank saves its small state long before the large files beside it are finished. */
    private boolean recursWithCheckpoints(String name) {
      return finished.contains(CheckpointShapes.shapeOf(name))
          && checkpointDirectories.contains(FileNames.parent(name));
    }
  }
}
