package io.regionfs.copy.staging;

import io.regionfs.base.model.DatabaseJournals;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.DeepPath;
import io.regionfs.copy.archive.DirectorySink;
import io.regionfs.copy.archive.Progress;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The directory into which staging copies, with what a stage-out asks of the files that are there.
 * Names are as in {@link StagingMessages}. For one thread.
 */
public final class TargetTree implements AutoCloseable {
  private static final int OWNER = 0700;

  private final String top;
  private final int root;
  private final Progress progress = new Progress();
  private final DirectorySink sink;

  public TargetTree(String directory) throws SystemCallException {
    this(directory, false);
  }

  /**
   * @param isMount whether it is the cluster's
   */
  TargetTree(String directory, boolean isMount) throws SystemCallException {
    top = directory;
    try {
      String path = RawNames.of(directory) + "/.";
      var _ =
          AtSyscalls.stat(AtSyscalls.AT_FDCWD, path, true); // NFS forgets entries that are outdated
      root = AtSyscalls.open(AtSyscalls.AT_FDCWD, path, AtSyscalls.O_PATH, 0);
    } catch (SystemCallException e) {
      throw new SystemCallException(e.errno(), directory + ": " + e.getMessage());
    }
    sink = DirectorySink.shared(root, isMount, progress);
  }

  DirectorySink sink() {
    return sink;
  }

  Progress progress() {
    return progress;
  }

  /** A line for each unfinished copy that could not be removed. */
  List<String> leftovers() {
    return progress.problems().stream()
        .map(problem -> top + "/" + problem.file() + ": " + problem.reason())
        .toList();
  }

  /** It is valid until the next call of this tree. */
  DirectorySink.Place place(String name) throws SystemCallException {
    return sink.place(name, false);
  }

  <T extends @Nullable Object> T call(String name, DeepPath.Call<T> call)
      throws SystemCallException {
    DirectorySink.Place place = place(name);
    return call.on(place.directory(), place.name());
  }

  public String shown(String name) {
    return CopyNotes.shown(top, name);
  }

  /** Empty also if one of its parents is no directory. */
  Optional<FileStat> find(String name) throws SystemCallException {
    try {
      return Optional.of(call(name, (directory, last) -> AtSyscalls.stat(directory, last, true)));
    } catch (SystemCallException e) {
      if (e.errno() != Errno.ENOENT.code() && e.errno() != Errno.ENOTDIR.code()) {
        throw e;
      }
      return Optional.empty();
    }
  }

  /** Empty after any failure. No file may be replaced on the strength of that answer. */
  public Optional<FileStat> findIfReadable(String name) {
    try {
      return find(name);
    } catch (SystemCallException e) {
      return Optional.empty();
    }
  }

  boolean isDirectory(String name) throws SystemCallException {
    return find(name).filter(FileStat::isDirectory).isPresent();
  }

  /**
   * Makes each name a directory that its owner can write to. New ones are private until they get
   * their own modes. A failure does not keep the others from being made.
   *
   * @param names parents come first
   */
  public StagingMessages.Prepared prepare(List<String> names, Runnable progress) {
    StagingMessages.Prepared done =
        new StagingMessages.Prepared(
            new ArrayList<>(),
            new ArrayList<>(),
            new ArrayList<>(),
            new ArrayList<>(),
            new ArrayList<>());
    noteJournals(".", done);
    Set<String> failed = new HashSet<>();
    for (String name : names) {
      try {
        if (failed.contains(ArchivePaths.parent(name))) {
          failed.add(name);
        } else {
          prepare(name, done);
        }
      } catch (SystemCallException e) {
        failed.add(name);
        done.failures().add("cannot write " + shown(name) + ": " + e.getMessage());
      }
      progress.run();
    }
    return done;
  }

  private void prepare(String name, StagingMessages.Prepared done) throws SystemCallException {
    FileStat found = find(name).orElse(null);
    if (found != null && found.isDirectory()) {
      if (call(name, (parent, last) -> DirectorySink.unlock(found.mode(), parent, last))) {
        done.unlocked().add(new StagingMessages.Mode(name, found.mode()));
      }
      noteJournals(name, done);
      return;
    }
    if (found != null) {
      done.remarks()
          .add(
              "%s was no directory, as it is in the cluster. It is kept as %s"
                  .formatted(shown(name), shown(setAside(name))));
    }
    try {
      DirectorySink.Place place = place(name);
      AtSyscalls.makeDirectory(place.directory(), place.name(), OWNER);
      done.made().add(name);
    } catch (SystemCallException e) {
      if (find(name).filter(FileStat::isDirectory).isEmpty()) { // else another job was faster
        throw e;
      }
    }
  }

  private void noteJournals(String directory, StagingMessages.Prepared done) {
    try {
      entries(directory).stream()
          .filter(name -> DatabaseJournals.databaseOf(name).isPresent())
          .forEach(done.journals()::add);
    } catch (SystemCallException e) {
      if (e.errno()
          != Errno.EACCES.code()) { // else a drop box, in which this user keeps no database
        done.failures().add("cannot list " + shown(directory) + ": " + e.getMessage());
      }
    }
  }

  /** The names in a directory. */
  List<String> entries(String name) throws SystemCallException {
    int flags = LibC.O_RDONLY | LibC.O_DIRECTORY | AtSyscalls.O_NOFOLLOW;
    int directory = call(name, (parent, last) -> AtSyscalls.open(parent, last, flags, 0));
    try {
      return AtSyscalls.list(directory).stream().map(entry -> name + "/" + entry.name()).toList();
    } finally {
      LibC.INSTANCE.close(directory);
    }
  }

  /** Also from a directory that is read-only. */
  void remove(String name, boolean isDirectory) throws SystemCallException {
    int mode = AtSyscalls.stat(place(name).directory(), "").mode();
    String parent = ArchivePaths.parent(name);
    boolean unlocked = call(parent, (above, last) -> DirectorySink.unlock(mode, above, last));
    try {
      DirectorySink.Place place = place(name);
      AtSyscalls.remove(place.directory(), place.name(), isDirectory);
    } finally {
      if (unlocked) {
        relock(parent, mode);
      }
    }
  }

  /** Replaces a file of the new name, which is in the same directory. */
  void rename(String name, String newName) throws SystemCallException {
    DirectorySink.Place old = place(name);
    AtSyscalls.rename(
        old.directory(), old.name(), old.directory(), ArchivePaths.last(newName), true);
  }

  /** Gives directories the modes that they had before {@link #prepare}, the deepest first. */
  public void restore(List<StagingMessages.Mode> modes) throws IOException {
    for (StagingMessages.Mode mode : modes.reversed()) {
      try {
        if (isDirectory(mode.name())) {
          relock(mode.name(), mode.mode());
        }
      } catch (SystemCallException e) {
        throw new IOException(
            "cannot make " + shown(mode.name()) + " read-only again: " + e.getMessage(), e);
      }
    }
  }

  private void relock(String name, int mode) throws SystemCallException {
    DirectorySink.Place place = place(name);
    DirectorySink.relock(mode, place.directory(), place.name());
  }

  /** Renames a file as {@code cp --backup=numbered} does, and returns its new name. */
  String setAside(String name) throws SystemCallException {
    String backup = backupName(name, List.of(""));
    rename(name, backup);
    return backup;
  }

  /** The first numbered name that is free with each of these suffixes. */
  String backupName(String name, List<String> suffixes) throws SystemCallException {
    for (int number = 1; ; number++) {
      String backup = name + ".~" + number + "~";
      boolean isFree = true;
      for (String suffix : suffixes) {
        isFree &= find(backup + suffix).isEmpty();
      }
      if (isFree) {
        return backup;
      }
    }
  }

  @Override
  public void close() {
    sink.close();
    LibC.INSTANCE.close(root);
  }
}
