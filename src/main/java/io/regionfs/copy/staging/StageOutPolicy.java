package io.regionfs.copy.staging;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.SameBytes;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.DirectorySink;
import io.regionfs.copy.archive.TemporaryDirectory;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The policy of a stage-out for files. Each is written into a temporary directory beside its place,
 * and gets its name only when it is complete: the file there may be the only good one. A database
 * and its {@link Journals} get their names together.
 */
final class StageOutPolicy implements CopyWorker.Policy {
  private final CopyWorker worker;
  private final StagingMessages.Input input;
  private final TargetTree target;
  private final Set<String> oldJournals;

  /** The files that may be in the temporary directory. */
  private final Set<String> unfinished = new HashSet<>();

  /** Of the last file; the next one is mostly beside it. */
  private @Nullable TemporaryDirectory temporary;

  /**
   * @param oldJournals those that the target has
   */
  StageOutPolicy(CopyWorker worker, Set<String> oldJournals) {
    this.worker = worker;
    this.input = worker.request.input();
    this.target = worker.target;
    this.oldJournals = oldJournals;
  }

  @Override
  public void copy(List<String> names, HardLinks links) throws IOException {
    TemporaryDirectory directory = temporaryBeside(names.getFirst());
    Map<String, FileStat> sources = new HashMap<>();
    for (String name : names) {
      try (SourceFile file = worker.open(name)) {
        unfinished.add(name);
        if (!CopyWorker.isNoFile(file)) {
          worker.make(file, name, directory.descriptor(), links);
        }
        if (CopyWorker.isNoFile(file) || file.hasChanged()) {
          throw new UnreadableException(
              name, new SystemCallException(Errno.EBUSY.code(), CopyWorker.CHANGED));
        }
        sources.put(name, file.stat());
      }
    }
    replace(names, sources);
    for (String name : names) {
      FileStat source = Objects.requireNonNull(sources.get(name));
      links.onCopied(source, name, directory.parent(), ArchivePaths.last(name));
    }
  }

  private TemporaryDirectory temporaryBeside(String name) throws SystemCallException {
    List<String> parent = ArchivePaths.of(ArchivePaths.parent(name));
    if (temporary != null && temporary.serves(parent, Map.of())) {
      return temporary;
    }
    close();
    if (!target.isDirectory(ArchivePaths.parent(name))) {
      throw new SystemCallException(
          Errno.ENOTDIR.code(), target.shown(ArchivePaths.parent(name)) + " is no directory");
    }
    int directory = target.place(name).directory();
    TemporaryDirectory made =
        TemporaryDirectory.in(directory, ArchivePaths.temporaryOfStageOut(), parent, Map.of());
    temporary = made;
    worker.attributes.noteExisting(made.descriptor(), ".");
    return made;
  }

  private TemporaryDirectory temporary() {
    return Objects.requireNonNull(temporary);
  }

  private void giveName(String name) throws SystemCallException {
    String last = ArchivePaths.last(name);
    var from = new DirectorySink.Place(temporary().descriptor(), last);
    target.sink().commit(name, from, new DirectorySink.Place(temporary().parent(), last), true);
    unfinished.remove(name);
  }

  /**
   * No journal of the target is ever beside another version of its file: all step aside first. They
   * are then deleted, unless the target has anything that the cluster has not seen.
   *
   * @param files a file, and then its journals
   */
  private void replace(List<String> files, Map<String, FileStat> sources)
      throws SystemCallException {
    String name = files.getFirst();
    Map<String, FileStat> there = new HashMap<>();
    for (String file : files) {
      target.find(file).filter(stat -> !stat.isDirectory()).ifPresent(old -> there.put(file, old));
      FileStat source = Objects.requireNonNull(sources.get(file));
      worker.rights.protect(file, source, there.get(file), temporary().descriptor());
    }
    List<String> old = new ArrayList<>();
    for (String journal : Journals.of(name, oldJournals)) {
      if (target.find(journal).filter(FileStat::isFile).isPresent()) {
        old.add(journal);
      }
    }
    boolean keeps = isOtherVersion(name, there.get(name), sources);
    for (String journal : old) {
      keeps |=
          files.contains(journal)
              ? isOtherVersion(journal, there.get(journal), sources)
              : target.find(journal).filter(stat -> isAsStaged(journal, stat)).isEmpty();
    }
    if (keeps && there.containsKey(name)) {
      old.add(name);
    }
    String backup = old.isEmpty() ? "" : swap(name, old);
    if (old.isEmpty()) {
      giveName(name);
    }
    for (String journal : files.subList(1, files.size())) {
      giveName(journal);
    }
    for (String file : old) {
      String aside = backup + file.substring(name.length());
      if (!keeps) {
        target.remove(aside, false);
      } else {
        worker.notes.remark(
            (file.equals(name) && old.size() == 1
                    ? "%s was changed outside of the cluster. That version is kept as %s"
                    : "%s belongs to another version of its database, and is kept as %s")
                .formatted(target.shown(file), target.shown(aside)));
      }
    }
  }

  /**
   * Sets the old files aside and gives the new one its name, or does neither.
   *
   * @return the name that they now begin with
   */
  private String swap(String name, List<String> old) throws SystemCallException {
    List<String> suffixes = old.stream().map(file -> file.substring(name.length())).toList();
    String backup =
        target.backupName(name, Stream.concat(Stream.of(""), suffixes.stream()).toList());
    int moved = 0;
    try {
      for (; moved < old.size(); moved++) {
        target.rename(old.get(moved), backup + suffixes.get(moved));
      }
      giveName(name);
      return backup;
    } catch (SystemCallException e) {
      while (--moved >= 0) {
        target.rename(backup + suffixes.get(moved), old.get(moved));
      }
      throw e;
    }
  }

  private boolean isAsStaged(String name, FileStat old) {
    StagedInput.Version staged = input.versions().get(name);
    return staged != null && staged.has(old);
  }

  /** Whether the target's file is newer than its replacement, or was edited after the stage-in. */
  private boolean isOtherVersion(String name, @Nullable FileStat old, Map<String, FileStat> sources)
      throws SystemCallException {
    if (old == null || isAsStaged(name, old)) {
      return false;
    }
    FileStat copy = AtSyscalls.stat(temporary().descriptor(), ArchivePaths.last(name));
    // A coarse target has rounded the copy's time down. One that refuses times has dated it now.
    Instant written = Objects.requireNonNull(sources.get(name)).modified();
    int order =
        old.modified().compareTo(written.isBefore(copy.modified()) ? written : copy.modified());
    return order != 0
        && (order > 0 || input.isTarget())
        && (old.type() != copy.type() || !hasContentsOfCopy(ArchivePaths.last(name), copy));
  }

  /** Follows no symbolic link, and opens only regular files. */
  private boolean hasContentsOfCopy(String last, FileStat copy) {
    String theirs = "/proc/self/fd/" + temporary().parent() + "/" + last;
    String ours = "/proc/self/fd/" + temporary().descriptor() + "/" + last;
    try {
      return copy.type() == FileStat.SYMLINK
          ? AtSyscalls.readLink(AtSyscalls.AT_FDCWD, theirs)
              .equals(AtSyscalls.readLink(AtSyscalls.AT_FDCWD, ours))
          : !copy.isFile() || SameBytes.in(theirs, ours);
    } catch (IOException e) {
      return false; // in doubt, both are kept
    }
  }

  /** Removes the files that have not got their names, and the temporary directory. */
  @Override
  public void close() {
    TemporaryDirectory directory = temporary;
    temporary = null;
    if (directory != null) {
      for (String name : unfinished) {
        target.sink().discard(name, directory.descriptor(), ArchivePaths.last(name));
      }
      unfinished.clear();
      directory.remove(target.progress());
    }
  }
}
