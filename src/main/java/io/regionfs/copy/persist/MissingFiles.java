package io.regionfs.copy.persist;

import static java.util.stream.Collectors.toSet;

import io.regionfs.base.model.DatabaseJournals;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.FileChangedException;
import io.regionfs.copy.archive.LostStores;
import io.regionfs.copy.archive.LostStores.Loss;
import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.snapshot.Databases;
import io.regionfs.copy.archive.snapshot.FileStatus;
import io.regionfs.copy.archive.snapshot.LostFileException;
import io.regionfs.copy.archive.snapshot.Workers;
import java.io.IOException;
import java.time.Instant;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * The files that a snapshot does without, because their host is lost, or because they change
 * whenever they are read. A changing file is read <em>torn</em> after all others, unless it is a
 * database, which cannot recover from that. For the rest, the last stored copies stand in. For one
 * thread at a time.
 */
final class MissingFiles {
  private final Map<String, Instant> lost = new ConcurrentHashMap<>();
  private final Set<String> blocked = ConcurrentHashMap.newKeySet();
  private final Map<String, FileChangedException> busy = new HashMap<>();

  /** The files that have lost stores into their mappings. */
  private Map<String, Loss> incomplete = Map.of();

  /** Some of the busy files. */
  private final Set<String> torn = new TreeSet<>();

  /**
   * The names that show no current attributes or entries, as a dead host's directories do for a
   * while.
   */
  Set<String> blocked() {
    return Set.copyOf(blocked);
  }

  /** Notes which names are blocked, and returns the others. */
  Collection<FileStatus> list(int root, Exclusions excluded, Workers workers) throws IOException {
    blocked.clear();
    return FileStatus.below(root, excluded, workers, blocked::add);
  }

  /** Finds the lost files among those of which the target has no version. That opens each. */
  void probe(int root, Exclusions excluded, Set<String> stored, Workers workers)
      throws IOException {
    Map<String, Instant> earlier = Map.copyOf(lost);
    lost.clear();
    workers.forEach(
        list(root, excluded, workers),
        file -> {
          if (file.stat().isFile()
              && !stored.contains(file.version())
              && file.isLost(root)
              && LostStores.of(root, file.name()) != Loss.REFUSED) {
            lost.put(file.name(), earlier.getOrDefault(file.name(), Instant.now()));
          } else if (file.stat().isDirectory() && !file.name().isEmpty() && file.isLost(root)) {
            blocked.add(file.name());
          }
        });
  }

  /** Finds the files that have lost stores. Returns those that are new. */
  List<String> findIncomplete(int root, Exclusions excluded) throws IOException {
    Set<String> earlier = incomplete.keySet();
    incomplete = LostStores.below(root, excluded);
    return Lists.only(incomplete.keySet(), name -> !earlier.contains(name));
  }

  /**
   * Throws unless the job has left these files behind, as with an earlier checkpoint. One that it
   * writes or has overwritten belongs to its present state, where no older copy can stand in. One
   * can for a mapping of a lost host, as for its files.
   */
  void requireIncompleteLeftBehind(int root, Manifest last) throws IOException {
    for (String name : marked(Loss.REFUSED)) {
      if (last.entries().stream().anyMatch(entry -> entry.name().equals(name))
          || FileStatus.of(root, name).filter(FileStatus::isWritten).isPresent()) {
        throw failure(root, name);
      }
    }
  }

  /** Unlike the loss of a host, this is a failure of the job, which a requeue would repeat. */
  void requireNoneRefused() throws IOException {
    if (!marked(Loss.REFUSED).isEmpty()) {
      throw new IOException(LostStores.text("", incomplete));
    }
  }

  private List<String> marked(Loss loss) {
    return Lists.only(incomplete.keySet(), name -> incomplete.get(name) == loss);
  }

  /** A line about the files that may lack stores, though nothing was refused; empty if none. */
  Optional<String> doubt() {
    return incomplete.isEmpty() ? Optional.empty() : Optional.of(LostStores.text("", incomplete));
  }

  boolean hasLost() {
    return !lost.isEmpty() || !blocked.isEmpty();
  }

  /** What a generation has in place of the missing names, as far as the target has the bytes. */
  List<Manifest.Entry> standIns(Manifest last, List<Manifest.Entry> reusable) {
    Set<String> absent = unread();
    Set<String> keys = Lists.setOf(reusable, Manifest.Entry::key);
    return Lists.only(
        last.entries(),
        entry ->
            !absent.isEmpty()
                && ArchivePaths.upwards(entry.name()).anyMatch(absent::contains)
                && (entry.file().isFile()
                    ? keys.contains(entry.key())
                    : entry.file().sameAs() == null));
  }

  /** Returns false if the next attempt would treat the file as the last one did. */
  boolean addBusy(int root, String name, FileChangedException cause) throws IOException {
    if (busy.put(name, cause) != null) {
      return cause.name().equals(name) && torn.remove(name); // it shrinks while it is read
    }
    if (!Databases.isPart(root, name)) {
      torn.add(name);
    }
    return true;
  }

  /** A torn file that has been removed or renamed is missed no more. */
  void forgetRemoved(int root) throws IOException {
    for (String name : List.copyOf(torn)) {
      if (!isLost(name) && FileStatus.of(root, name).isEmpty()) {
        torn.remove(name);
        busy.remove(name);
      }
    }
  }

  /** Each pass tries the busy files again. Returns their names. */
  Set<String> takeBusy() {
    Set<String> names = new HashSet<>(busy.keySet());
    busy.clear();
    torn.clear();
    return names;
  }

  Map<String, Instant> since() {
    Map<String, Instant> all = new TreeMap<>(lost);
    busy.keySet().forEach(name -> all.put(name, Instant.MAX));
    incomplete.keySet().forEach(name -> all.put(name, Instant.MAX));
    return all;
  }

  /** The files to be read after the snapshot. */
  List<String> torn() {
    return Lists.only(torn, name -> !isLost(name) && !incomplete.containsKey(name));
  }

  private boolean isLost(String name) {
    return lost.containsKey(name) || ArchivePaths.upwards(name).anyMatch(blocked::contains);
  }

  /** The names whose present bytes a generation lacks. */
  List<String> missing() {
    Set<String> names = new TreeSet<>(since().keySet());
    names.addAll(blocked);
    torn().forEach(names::remove);
    return List.copyOf(names);
  }

  /** Those of them that no lost host excuses. */
  List<String> missingThoughReadable() {
    return Lists.only(
        missing(), name -> busy.containsKey(name) && !torn.contains(name) && !isLost(name));
  }

  /** What a snapshot leaves out. */
  Set<String> names() {
    return Stream.concat(unread().stream(), torn.stream()).collect(toSet());
  }

  /** With their journals. */
  private Set<String> unread() {
    return missing().stream()
        .map(name -> DatabaseJournals.databaseOf(name).orElse(name))
        .flatMap(name ->
            Stream.concat(Stream.of(name), DatabaseJournals.SUFFIXES.stream().map(name::concat)))
        .collect(toSet());
  }

  IOException failure(int root, String name) {
    if (incomplete.containsKey(name)) {
      return new IOException(LostStores.text("", incomplete));
    }
    return Objects.requireNonNullElse(busy.get(name), new LostFileException(root, name));
  }

  void warn(int root, Manifest written, Progress progress) {
    Set<String> stored = Lists.setOf(written.entries(), Manifest.Entry::name);
    for (String name : torn()) {
      progress.warning(
          name, "it changes whenever it is read, so it is stored torn, after the other files");
    }
    for (String name : missing()) {
      String result = stored.contains(name) ? "its last stored copy is kept" : "it is left out";
      progress.warning(name, whyMissing(root, name) + ", so " + result);
    }
  }

  private String whyMissing(int root, String name) {
    if (incomplete.containsKey(name)) {
      return "it may lack writes of a lost host that had mapped it";
    }
    return busy.containsKey(name) && !isLost(name)
        ? "it changes whenever it is read"
        : "it cannot be read, as after the loss of its host" + MountAttributes.needs(root, name);
  }
}
