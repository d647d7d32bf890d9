package io.regionfs.persist;

import static io.regionfs.persist.Activity.LARGE_BYTES;
import static io.regionfs.persist.Activity.TINY_BYTES;
import static java.util.Comparator.naturalOrder;
import static java.util.stream.Collectors.toSet;

import io.regionfs.archive.ArchivedFile;
import io.regionfs.archive.FileNames;
import io.regionfs.persist.Activity.Seen;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** How a directory differs from the generation that has its last finished save. */
final class Changes {
  static final Comparator<Seen> BY_TIME =
      Comparator.comparing((Seen one) -> one.modified).thenComparing(one -> one.name);

  final NavigableMap<String, Seen> names;

  /** The files by which saves are recognised, and those of them that the generation lacks. */
  final Set<Seen> large;

  final List<Seen> fresh;

  /** The generation's large files and markers, and those of them that the directory lacks. */
  final List<ArchivedFile> saved = new ArrayList<>();

  final List<ArchivedFile> gone;
  final Instant savedAt;
  private final Set<String> leftOut;
  private final Instant markedAt;
  private final Map<String, Instant> stored = new HashMap<>();

  /** Its time tells a file from its successor, also after a rename or a load. */
  private final Set<Instant> storedTimes = new HashSet<>();

  Changes(Activity activity, Set<String> missing, List<Manifest.Entry> generation, QuietRule rule) {
    names = activity.seen;
    leftOut = activity.leftOut;
    generation.forEach(entry -> stored.put(entry.name(), entry.file().modified()));
    var storedFiles = only(generation, entry -> !entry.file().isDirectory());
    storedFiles.forEach(entry -> storedTimes.add(entry.file().modified()));
    // A file that is rewritten all the time is the checkpoint if there is no other.
    var files = only(names.values(), one -> !one.isDirectory && (!one.isLog || one.wasTruncated));
    var removed = only(storedFiles, entry -> !entry.log() && !names.containsKey(entry.name()));
    long most = rule.hasMarkers() ? TINY_BYTES : 0;
    most = files.stream().map(one -> one.mostBytes).reduce(most, Math::max);
    most = removed.stream().map(entry -> entry.file().size()).reduce(most, Math::max);
    long least = most >= LARGE_BYTES ? LARGE_BYTES : most >= TINY_BYTES ? TINY_BYTES : 0;
    boolean hasOthers = files.stream().anyMatch(one -> one.mostBytes >= least && !one.isLog);
    large = new HashSet<>(only(files, one -> one.mostBytes >= least && !(one.isLog && hasOthers)));
    for (Manifest.Entry entry : storedFiles) {
      Seen now = names.get(entry.name());
      boolean isLog = now == null ? entry.log() : now.isLog && !large.contains(now);
      if ((!isLog && entry.file().size() >= least) || rule.markers().matches(entry.name())) {
        saved.add(entry.file());
      }
    }
    savedAt = saved.stream().map(ArchivedFile::modified).max(naturalOrder()).orElse(Instant.EPOCH);
    var markers = saved.stream().filter(file -> rule.markers().matches(file.name()));
    markedAt = markers.map(ArchivedFile::modified).max(naturalOrder()).orElse(Instant.MAX);
    // The large files may have nothing to do with a small checkpoint.
    if (large.stream().noneMatch(one -> isFresh(one) && !one.isMarker && !isBeside(one))) {
      var marked = only(files, one -> !rule.isPause(storedAt(one), markedAt) && !isBeside(one));
      large.addAll(only(marked, one -> one.mostBytes >= TINY_BYTES && !one.isLog));
    }
    Predicate<Seen> isOldLoss = one -> missing.contains(one.name) && one.modified.isBefore(savedAt);
    fresh = only(files, one -> large.contains(one) && isFresh(one) && !isOldLoss.test(one));
    Set<Instant> present = new HashSet<>(files.stream().map(one -> one.modified).toList());
    only(files, this::isBeside).forEach(one -> present.add(storedAt(one)));
    gone = only(saved, file -> !present.contains(file.modified()));
  }

  static <T> List<T> only(Collection<T> all, Predicate<T> chosen) {
    return all.stream().filter(chosen).toList();
  }

  boolean isFresh(Seen one) {
    return one.isDirectory ? isNew(one.name) : !storedTimes.contains(one.modified);
  }

  /** Whether the job is known to write this file apart from its saves. */
  boolean isBeside(Seen one) {
    boolean isKnown = !isNew(one.name) || upwards(one.name).anyMatch(leftOut::contains);
    return (isKnown && one.isBeside) || storedAt(one).isAfter(markedAt);
  }

  /** When the generation's file of this name was written. */
  private Instant storedAt(Seen one) {
    return stored.getOrDefault(one.name, Instant.MIN);
  }

  boolean isNew(String name) {
    return !name.isEmpty() && !stored.containsKey(name);
  }

  /** The name itself, and its directories below the top. */
  static Stream<String> upwards(String name) {
    return Stream.iterate(name, at -> !at.isEmpty(), FileNames::parent);
  }

  static boolean isIn(String name, String entry) {
    return entry.isEmpty() || name.equals(entry) || name.startsWith(entry + "/");
  }

  Collection<Seen> below(String directory) {
    return names.subMap(directory + '/', directory + (char) ('/' + 1)).values();
  }

  /** The highest directory above a file that has nothing of an earlier save, or else the file. */
  String directoryOf(Seen file) {
    return upwards(file.name)
        .filter(name -> saved.stream().noneMatch(earlier -> isIn(earlier.name(), name)))
        .reduce(file.name, (lower, higher) -> higher);
  }

  /**
   * The new directories beside that of a file, in which the next save has begun without a large
   * file: they are empty, or have a name that the file's directory has too.
   */
  List<Seen> begunAfter(Seen file) {
    return only(names.values(), one -> one.isDirectory && isFresh(one) && isNext(one, file));
  }

  private boolean isNext(Seen next, Seen file) {
    Collection<Seen> inside = below(next.name);
    var twins = inside.stream().map(one -> file.directory + one.name.substring(next.name.length()));
    return !file.directory.isEmpty()
        && next.directory.equals(FileNames.parent(file.directory))
        && next.isAfter(file)
        && inside.stream().allMatch(one -> one.isAfter(file))
        && (inside.isEmpty() || twins.anyMatch(names::containsKey));
  }

  /** The new names among these, with each directory that has only files from after this time. */
  Set<String> addedWith(List<Seen> unfinished, Instant after) {
    Set<String> added = new TreeSet<>();
    only(unfinished, one -> isNew(one.name)).forEach(one -> added.add(one.name));
    added.removeIf(name -> !MissingFiles.databaseOf(name).equals(name)); // the database needs it
    for (String name : added.stream().flatMap(Changes::upwards).collect(toSet())) {
      if (below(name).stream().allMatch(one -> !one.isLog && one.modified.isAfter(after))) {
        added.add(name);
      }
    }
    added.removeIf(name -> upwards(name).skip(1).anyMatch(added::contains));
    return added;
  }

  /** Whether the directory without these names is the generation again, but with newer logs. */
  boolean isUndoneWithout(Set<String> added) {
    var logs = only(names.values(), one -> one.isLog && !one.wasTruncated);
    Set<String> busy = logs.stream().map(one -> MissingFiles.databaseOf(one.name)).collect(toSet());
    return Stream.concat(stored.keySet().stream(), names.keySet().stream())
        .filter(name -> !busy.contains(MissingFiles.databaseOf(name)))
        .allMatch(name -> isNew(name) ? upwards(name).anyMatch(added::contains) : isAsStored(name));
  }

  private boolean isAsStored(String name) {
    Seen one = names.get(name);
    return one != null && (one.isDirectory || storedAt(one).equals(one.modified));
  }
}
