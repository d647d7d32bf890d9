package io.regionfs.copy.archive.snapshot;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.DeepPath;
import io.regionfs.copy.archive.FileChangedException;
import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.copy.archive.NameFinder;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.SavedFile;
import java.io.IOException;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Holds the files below a directory open, and follows their changes on request. For one thread. */
final class HeldTree implements AutoCloseable {

  /** What a call gets whose name a program has just removed, or given to another type of file. */
  private static final Set<Integer> RACES =
      Set.of(
          Errno.ENOENT.code(),
          Errno.ENOTDIR.code(),
          Errno.EINVAL.code(),
          Errno.ELOOP.code(),
          Errno.ESTALE.code());

  private final int root;
  private final Exclusions excluded;
  private final Workers workers;
  private final HoldPolicy policy;
  private final NameFinder finder;
  private final NavigableMap<String, HeldFile> files = new TreeMap<>();

  /**
   * What one sweep has found.
   *
   * @param grown the former samples of files that have only grown
   * @param others names that are new, gone or changed in another way
   */
  record Changes(Map<SampledFile, SampledFile.Sample> grown, NavigableSet<String> others) {
    Changes() {
      this(new ConcurrentHashMap<>(), new ConcurrentSkipListSet<>());
    }

    List<String> names() {
      return Stream.concat(grown.keySet().stream().map(HeldFile::name), others.stream()).toList();
    }
  }

  /**
   * @param progress gets warnings. Its problems do not count: a sweep fails for those that last
   */
  HeldTree(int root, Exclusions excluded, HoldPolicy policy, Workers workers, Progress progress) {
    this.policy = policy;
    this.root = root;
    this.excluded = excluded;
    this.workers = workers;
    this.finder = new NameFinder(root, excluded, progress);
  }

  /** By name. A directory comes before all that is below it. */
  NavigableMap<String, HeldFile> files() {
    return Collections.unmodifiableNavigableMap(files);
  }

  void openAll() throws IOException {
    Set<String> names = new TreeSet<>();
    finder.findAll(names::add);
    open(names);
  }

  /** Looks at these files again, and for new names in those that are directories. */
  Changes sweep(Collection<String> names) throws IOException {
    Changes changes = compare(names);
    open(changes.others);
    return changes;
  }

  /** As {@link #sweep}, but goes on holding the former files. Only growth is followed. */
  Changes compare(Collection<String> names) throws IOException {
    Changes changes = new Changes();
    workers.forEach(
        names.stream().map(files::get).filter(Objects::nonNull).toList(),
        file -> {
          try {
            examine(file, changes);
          } catch (IOException e) {
            requireRace(root, file.name(), e);
            changes.others.add(file.name());
          }
        });
    return changes;
  }

  private void examine(HeldFile file, Changes changes) throws IOException {
    String name = file.name();
    if (file.stat().isDirectory()) {
      finder.findNew(name, files::containsKey, changes.others::add);
    }
    FileStat now;
    try (DeepPath at = DeepPath.of(root, name)) {
      now = AtSyscalls.stat(at.directory(), at.path());
    }
    if (now.isDirectory() && file.isSameInode(now) && !excluded.isEmpty()) {
      return; // excluded names change its time too
    }
    HeldFile.Change change = file.compare(now);
    if (change == HeldFile.Change.OTHER && file instanceof VersionedFile) {
      policy.onChanged(file, now);
    }
    if (change == HeldFile.Change.GROWN && file instanceof SampledFile sampled) {
      changes.grown.put(sampled, sampled.growTo(now));
    } else if (change == HeldFile.Change.OTHER || !now.changed().equals(file.stat().changed())) {
      changes.others.add(name);
    }
  }

  /** Holds what has these names now. The name of a directory must precede those below it. */
  void open(Set<String> names) throws IOException {
    Map<String, HeldFile> opened = new ConcurrentHashMap<>();
    try {
      workers.forEach(
          names,
          name -> {
            try {
              HeldFile file = policy.open(root, name);
              opened.put(name, file);
              if (file.size() > 0) {
                file.setHome(MountAttributes.home(root, name));
              }
            } catch (IOException e) {
              requireRace(root, name, e);
            }
          });
    } finally {
      names.forEach(name -> replace(name, opened.get(name)));
    }
  }

  /** Holds a regular file that the sweeps have not looked at. No sweep may follow. */
  TornFile openTorn(String name) throws IOException {
    try {
      TornFile file = new TornFile(root, SavedFile.open(root, name));
      replace(name, file);
      if (files.containsKey(name) && file.stat().isFile()) {
        file.setHome(MountAttributes.home(root, name));
        return file;
      }
    } catch (SystemCallException e) {
      requireRace(root, name, e);
    }
    throw new FileChangedException(name, "was removed before it was saved");
  }

  /** Empty if the name leads to no regular file. */
  Optional<FileStatus> statusNow(String name) throws IOException {
    return FileStatus.of(root, name);
  }

  private Map<String, HeldFile> below(String name) {
    return files.subMap(name + '/', name + (char) ('/' + 1));
  }

  /** The size of what is held under and below a name. */
  long bytesOf(String name) {
    return Stream.concat(Stream.ofNullable(files.get(name)), below(name).values().stream())
        .mapToLong(HeldFile::size)
        .sum();
  }

  boolean isDirectory(String name) {
    HeldFile file = files.get(name);
    return file != null && file.stat().isDirectory();
  }

  /** Tells the policy of this file, and of all others that have changed in place. */
  void noteChanges(String failed) throws IOException {
    workers.forEach(
        files.values(),
        file ->
            FileStatus.of(root, file.name())
                .map(FileStatus::stat)
                .filter(now ->
                    file.name().equals(failed) || !now.changed().equals(file.stat().changed()))
                .ifPresent(now -> policy.onChanged(file, now)));
  }

  /** Lets go of a directory that has lost its name. */
  void dropIfGone(String name) throws IOException {
    try (DeepPath at = DeepPath.of(root, name)) {
      if (isDirectory(name) && AtSyscalls.statIfThere(at.directory(), at.path()) == null) {
        replace(name, null);
      }
    } catch (SystemCallException e) {
      requireRace(root, name, e);
    }
  }

  private void replace(String name, @Nullable HeldFile file) {
    HeldFile former = files.remove(name);
    if (former != null) {
      former.close();
      if (file == null || !former.isSameInode(file.stat())) {
        Map<String, HeldFile> below = below(name);
        below.values().forEach(HeldFile::close);
        below.clear();
      }
    }
    if (file != null) {
      HeldFile parent = files.get(ArchivePaths.parent(name));
      if (name.isEmpty() || (parent != null && parent.stat().isDirectory())) {
        files.put(name, file);
      } else {
        file.close();
      }
    }
  }

  /** Throws unless a program's change explains the failure. The next sweep finds that change. */
  static void requireRace(int root, String name, IOException failure) throws IOException {
    if (failure instanceof SystemCallException call) {
      if (name.isEmpty() || !RACES.contains(call.errno())) {
        throw TreeSnapshot.unreadable(root, name, call);
      }
    } else if (!(failure instanceof FileChangedException)) {
      throw failure;
    }
  }

  @Override
  public void close() {
    files.values().forEach(HeldFile::close);
  }
}
