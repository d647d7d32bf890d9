package io.regionfs.persist;

import io.regionfs.archive.ArchivedFile;
import io.regionfs.archive.FileNames;
import io.regionfs.posix.NativeText;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Finds a checkpoint whose writer was killed, or pauses between two files. Neither shows in times
 * or open files, but a job's checkpoints resemble each other. Names that differ only in their
 * numbers have the same <em>shape</em>.
 */
final class CheckpointShapes {
  private static final Pattern NUMBER = Pattern.compile("\\d+");

  /** The sizes of shorter files say nothing. */
  static final long LEAST_BYTES = 4097;

  private static final double FILE_SHARE = 0.98;
  private static final double DIRECTORY_SHARE = 0.995;

  private final Map<String, ArchivedFile> earlier = new HashMap<>();
  private final Map<String, Long> leastByShape = new HashMap<>();
  private final Map<String, List<ArchivedFile>> earlierByDirectory;

  /** What all numbered directories of a shape had, if they had a large file. */
  private final Map<String, Checkpoint> checkpoints = new HashMap<>();

  private final Manifest whole;
  private final List<ArchivedFile> present;
  private final Set<String> renamed;
  private final long largeBytes;

  private record Checkpoint(Set<String> shapes, int files, long bytes) {
    static Checkpoint of(List<ArchivedFile> files) {
      return new Checkpoint(
          files.stream().map(file -> shapeOf(file.name())).collect(Collectors.toSet()),
          files.size(),
          files.stream().mapToLong(ArchivedFile::size).sum());
    }

    Checkpoint commonWith(Checkpoint other) {
      return new Checkpoint(
          shapes.stream().filter(other.shapes::contains).collect(Collectors.toSet()),
          Math.min(files, other.files),
          Math.min(bytes, other.bytes));
    }

    boolean isSmallerThan(Checkpoint other) {
      return (double) bytes < DIRECTORY_SHARE * (double) other.bytes;
    }
  }

  /**
   * @param whole an earlier generation that is not partial
   * @param renamed the present files that got their names when they were finished
   */
  CheckpointShapes(Manifest whole, List<ArchivedFile> present, Set<String> renamed) {
    this.renamed = renamed;
    this.whole = whole;
    this.present = present;
    for (Manifest.Entry entry : whole.files()) {
      if (!entry.log() && !entry.growing()) {
        earlier.put(entry.file().name(), entry.file());
        leastByShape.merge(shapeOf(entry.file().name()), entry.file().size(), Math::min);
      }
    }
    largeBytes =
        largeBytes(
            Stream.concat(earlier.values().stream(), present.stream())
                .mapToLong(ArchivedFile::size)
                .max()
                .orElse(0));
    earlierByDirectory = new HashMap<>(byDirectory(earlier.values()));
    whole.entries().stream()
        .filter(entry -> entry.file().isDirectory())
        .forEach(entry -> earlierByDirectory.putIfAbsent(entry.file().name(), List.of()));
    earlierByDirectory.forEach(
        (name, files) -> {
          if (isNumbered(name) && files.stream().anyMatch(file -> file.size() >= largeBytes)) {
            checkpoints.merge(shapeOf(name), Checkpoint.of(files), Checkpoint::commonWith);
          }
        });
  }

  /** The size from which a file counts as a part of a checkpoint. */
  static long largeBytes(long largest) {
    return largest / 10;
  }

  /** The large file that was written last. */
  static Optional<ArchivedFile> newestLarge(List<ArchivedFile> files) {
    long large = largeBytes(files.stream().mapToLong(ArchivedFile::size).max().orElse(0));
    return files.stream()
        .filter(file -> file.isFile() && file.size() >= large)
        .max(Comparator.comparing(ArchivedFile::modified));
  }

  static boolean isNumbered(String name) {
    return NUMBER.matcher(name).find(name.lastIndexOf('/') + 1);
  }

  static String shapeOf(String name) {
    return NUMBER.matcher(name).replaceAll("0");
  }

  private static Map<String, List<ArchivedFile>> byDirectory(Collection<ArchivedFile> files) {
    return files.stream()
        .filter(file -> !file.isDirectory())
        .collect(Collectors.groupingBy(file -> FileNames.parent(file.name())));
  }

  /** Why a checkpoint looks cut short; empty if none does. */
  Optional<String> findCut() {
    Map<String, List<ArchivedFile>> files = byDirectory(present);
    String newest = newestLarge(present).map(file -> FileNames.parent(file.name())).orElse("");
    return present.stream()
        .filter(ArchivedFile::isDirectory)
        .map(ArchivedFile::name)
        .flatMap(
            name ->
                findCut(name, files.getOrDefault(name, List.of()), name.equals(newest)).stream())
        .findFirst()
        .or(this::findLostHost);
  }

  /** Whether this name is in a checkpoint's directory that the earlier generation lacks. */
  boolean isInNewCheckpoint(String name) {
    String directory = FileNames.parent(name);
    return !earlierByDirectory.containsKey(directory)
        && checkpoints.containsKey(shapeOf(directory));
  }

  /**
   * The first numbered directory of its shape that has changed after this time, unless an older one
   * beside it shows that it is whole.
   */
  Optional<String> findFirstCheckpoint(Instant changedAfter, Set<String> logs) {
    Set<String> known =
        earlierByDirectory.keySet().stream()
            .map(CheckpointShapes::shapeOf)
            .collect(Collectors.toSet());
    Map<String, List<ArchivedFile>> files =
        byDirectory(present.stream().filter(file -> !logs.contains(file.name())).toList());
    Function<ArchivedFile, List<ArchivedFile>> contents =
        directory -> files.getOrDefault(directory.name(), List.of());
    for (List<ArchivedFile> similar :
        present.stream()
            .filter(
                file ->
                    file.isDirectory()
                        && isNumbered(file.name())
                        && !known.contains(shapeOf(file.name())))
            .sorted(Comparator.comparing(ArchivedFile::modified).reversed())
            .collect(Collectors.groupingBy(file -> shapeOf(file.name())))
            .values()) {
      ArchivedFile newest = similar.get(0);
      Checkpoint found = Checkpoint.of(contents.apply(newest));
      boolean isFresh =
          Stream.concat(Stream.of(newest), contents.apply(newest).stream())
              .anyMatch(file -> file.modified().isAfter(changedAfter));
      boolean matters =
          largeBytes < LEAST_BYTES
              || similar.stream()
                  .map(contents)
                  .flatMap(List::stream)
                  .anyMatch(file -> file.size() >= largeBytes);
      boolean isProven =
          similar.stream()
              .skip(1)
              .map(contents)
              .map(Checkpoint::of)
              .anyMatch(older -> found.files >= older.files && !found.isSmallerThan(older));
      if (isFresh && matters && !isProven) {
        return Optional.of(newest.name());
      }
    }
    return Optional.empty();
  }

  /** Whether neither an earlier file nor a rename tells how long this large file should be. */
  boolean isUnproven(ArchivedFile file) {
    return file.size() >= largeBytes
        && !leastByShape.containsKey(shapeOf(file.name()))
        && !renamed.contains(file.name());
  }

  /** Users remove the files of a lost host. The other hosts' shards are then still the newest. */
  Optional<String> findLostHost() {
    Set<Instant> times =
        present.stream()
            .filter(ArchivedFile::isFile)
            .map(ArchivedFile::modified)
            .collect(Collectors.toSet());
    List<Manifest.Entry> large =
        whole.files().stream()
            .filter(
                entry ->
                    entry.file().size() >= largeBytes && earlier.containsKey(entry.file().name()))
            .toList();
    Optional<Instant> newest = newestLarge(present).map(ArchivedFile::modified);
    if (large.stream().noneMatch(entry -> newest.equals(Optional.of(entry.file().modified())))) {
      return Optional.empty();
    }
    Set<String> homes =
        large.stream()
            .filter(entry -> times.contains(entry.file().modified()))
            .map(Manifest.Entry::home)
            .collect(Collectors.toSet());
    return large.stream()
        .map(Manifest.Entry::home)
        .filter(home -> !home.isEmpty() && !homes.contains(home))
        .findFirst()
        .map(home -> "the files of " + NativeText.shown(home) + " were gone");
  }

  private Optional<String> findCut(String directory, List<ArchivedFile> files, boolean isNewest) {
    Checkpoint usual = checkpoints.get(shapeOf(directory));
    if (usual != null && files.stream().allMatch(ArchivedFile::isFile)) {
      Checkpoint found = Checkpoint.of(files);
      List<ArchivedFile> former = earlierByDirectory.get(directory);
      if (former != null) {
        if (isNewest && found.files < former.size() && found.isSmallerThan(Checkpoint.of(former))) {
          return Optional.of(NativeText.shown(directory) + " had lost files");
        }
      } else if (!found.shapes.containsAll(usual.shapes)
          || (found.files < usual.files && found.isSmallerThan(usual))) {
        return Optional.of(
            NativeText.shown(directory) + " had fewer files than earlier checkpoints");
      } else if (found.files != usual.files && !found.isSmallerThan(usual)) {
        return Optional.empty(); // the job has another number of ranks
      }
    }
    return files.stream()
        .filter(file -> file.isFile() && isShort(file, usual != null))
        .findFirst()
        .map(file -> NativeText.shown(file.name()) + " was shorter than in earlier checkpoints");
  }

  private boolean isShort(ArchivedFile file, boolean isInCheckpoint) {
    ArchivedFile former = earlier.get(file.name());
    if (former != null && renamed.contains(file.name())) {
      return false;
    }
    long usual =
        former != null ? former.size() : leastByShape.getOrDefault(shapeOf(file.name()), 0L);
    return usual >= Math.max(LEAST_BYTES, largeBytes)
        ? (double) file.size() < FILE_SHARE * (double) usual
        : isInCheckpoint && usual > 0 && file.size() == 0;
  }
}
