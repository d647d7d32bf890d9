package io.regionfs.temporary.agent;

import io.regionfs.admin.CommandException;
import io.regionfs.model.DatabaseJournals;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.NativeText;
import io.regionfs.posix.SameBytes;
import io.regionfs.posix.SystemCallException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Files that are being staged out. Each is written into a temporary directory beside its place, and
 * gets its name when it is complete. tar fills what it cannot read with zeros, so it must not write
 * to the final name: the file there may be the only good one. Names are as in {@link TreeCopy}.
 */
final class UnfinishedCopies implements AutoCloseable {
  private final String temporary = ".regionfs-up-" + UUID.randomUUID();
  private final AgentCall.Copy request;
  private final TargetTree target;
  private final List<String> names;
  private final TargetRights rights;
  private final Consumer<String> remarks;
  private final Consumer<String> onNamed;

  /** Why a file has not got its name; empty: all have. */
  private String failure = "";

  /**
   * @param onNamed gets each file that has got its name
   */
  UnfinishedCopies(
      AgentCall.Copy request,
      List<String> wanted,
      Consumer<String> remarks,
      Consumer<String> onNamed) {
    this.rights = new TargetRights(request);
    this.onNamed = onNamed;
    this.request = request;
    this.target = new TargetTree(request.to());
    this.remarks = remarks;
    this.names = wanted.stream().filter(name -> target.isDirectory(TreeCopy.parent(name))).toList();
    for (String parent : TreeCopy.parents(wanted)) {
      if (!target.isDirectory(parent)) {
        failure = target.shown(parent) + ": it is no directory";
      }
    }
  }

  /** Those of the wanted files that have a directory to go to. */
  List<String> names() {
    return names;
  }

  /** Where the files are written. */
  List<String> temporaryNames() {
    return names.stream().map(this::temporaryName).toList();
  }

  /** Makes tar write them there. The flag S leaves the targets of symlinks alone. */
  String tarOption() {
    return "--transform=s,[^/]*$," + temporary + "/&,S";
  }

  private String temporaryName(String name) {
    int slash = name.lastIndexOf('/');
    return name.substring(0, slash + 1) + temporary + name.substring(slash);
  }

  /**
   * Gives the files their names. A database and its {@link Journals} get theirs together.
   *
   * @param compare whether some may be incomplete. Those are left out
   * @param progress runs after each file
   */
  void finish(boolean compare, Runnable progress) {
    Set<String> all = Set.copyOf(names);
    Set<String> oldJournals = Set.copyOf(request.input().journals());
    for (String name : names) {
      if (DatabaseJournals.databaseOf(name).filter(one -> isDatabase(one, all)).isEmpty()) {
        List<String> files = new ArrayList<>(List.of(name));
        boolean isDatabase = isDatabase(name, all);
        files.addAll(isDatabase ? Journals.of(name, all) : List.of());
        try {
          if (!compare || files.stream().allMatch(this::isComplete)) {
            replace(files, isDatabase ? Journals.of(name, oldJournals) : List.of());
            files.forEach(onNamed);
          }
        } catch (SystemCallException e) {
          failure = target.shown(name) + ": " + e.getMessage();
        }
      }
      progress.run();
    }
    if (!failure.isEmpty()) {
      throw new CommandException("cannot write " + failure);
    }
  }

  /** A journal has no journals of its own. */
  private static boolean isDatabase(String name, Set<String> all) {
    return all.contains(name) && DatabaseJournals.databaseOf(name).isEmpty();
  }

  /**
   * No journal of the target is ever beside another version of its file: all step aside first. They
   * are then deleted, unless the target has anything that the cluster has not seen.
   *
   * @param files a file, and then its journals
   */
  private void replace(List<String> files, List<String> oldJournals) throws SystemCallException {
    String name = files.get(0);
    for (String file : files) {
      relink(file);
      rights.protect(file, target.path(temporaryName(file)));
    }
    List<String> old = new ArrayList<>(oldJournals);
    old.removeIf(journal -> target.find(journal).filter(FileStat::isFile).isEmpty());
    boolean keeps = isOtherVersion(name);
    for (String journal : old) {
      keeps |= files.contains(journal) ? isOtherVersion(journal) : !isAsStaged(journal);
    }
    if (keeps && target.find(name).filter(stat -> !stat.isDirectory()).isPresent()) {
      old.add(name);
    }
    String backup = old.isEmpty() ? "" : swap(name, old);
    if (old.isEmpty()) {
      target.rename(temporaryName(name), name);
    }
    for (String journal : files.subList(1, files.size())) {
      target.rename(temporaryName(journal), journal);
    }
    for (String file : old) {
      String aside = backup + file.substring(name.length());
      if (!keeps) {
        target.remove(aside, false);
      } else {
        remarks.accept(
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
      target.rename(temporaryName(name), name);
      return backup;
    } catch (SystemCallException e) {
      while (--moved >= 0) {
        target.rename(backup + suffixes.get(moved), old.get(moved));
      }
      throw e;
    }
  }

  /** Gives the copy of a symlink the text that {@link MountLinks} has chosen. */
  private void relink(String name) throws SystemCallException {
    String text = request.input().links().get(name);
    if (text != null && !request.input().follows(name)) {
      String path = target.path(temporaryName(name));
      FileStat link = FilesAt.stat(path);
      FilesAt.remove(FilesAt.AT_FDCWD, path, false);
      FilesAt.makeSymlink(text, FilesAt.AT_FDCWD, path);
      if (FilesAt.stat(path).uid() != link.uid()) {
        FilesAt.setOwner(FilesAt.AT_FDCWD, path, link.uid(), link.gid());
      }
      FilesAt.setTimes(FilesAt.AT_FDCWD, path, null, link.modified());
    }
  }

  private boolean isAsStaged(String name) {
    StagedInput.Version staged = request.input().versions().get(name);
    return staged != null && target.find(name).filter(staged::has).isPresent();
  }

  /** Whether the target's file is newer than its replacement, or was edited after the stage-in. */
  private boolean isOtherVersion(String name) throws SystemCallException {
    Optional<FileStat> old = target.find(name).filter(stat -> !stat.isDirectory());
    if (old.isEmpty()) {
      return false;
    }
    long theirs = FileVersions.modified(old.get());
    long ours = FileVersions.modified(FilesAt.stat(target.path(temporaryName(name))));
    boolean known = theirs == ours || isAsStaged(name);
    return !known && (theirs > ours || request.input().isTarget()) && !isSameAsCopy(name);
  }

  private boolean isSameAsCopy(String name) {
    try {
      return haveSameContents(target.path(name), target.path(temporaryName(name)));
    } catch (IOException e) {
      return false; // in doubt, both are kept
    }
  }

  private boolean isComplete(String name) {
    String original = NativeText.of(request.from()) + name.substring(1);
    String copy = target.path(temporaryName(name));
    try {
      return request.input().follows(name)
          ? FilesAt.stat(copy).isFile() && SameBytes.in(original, copy)
          : haveSameContents(original, copy);
    } catch (IOException e) {
      return false; // tar has reported it
    }
  }

  /** Follows no symbolic link, and opens only regular files. */
  private static boolean haveSameContents(String first, String second) throws IOException {
    FileStat stat = FilesAt.stat(first);
    if (stat.type() != FilesAt.stat(second).type()) {
      return false;
    }
    return stat.type() == FileStat.SYMLINK
        ? FilesAt.readLink(FilesAt.AT_FDCWD, first)
            .equals(FilesAt.readLink(FilesAt.AT_FDCWD, second))
        : !stat.isFile() || SameBytes.in(first, second);
  }

  /** Removes the files that have not got their names, and the temporary directories. */
  @Override
  public void close() {
    List<String> files = temporaryNames();
    files.forEach(name -> remove(name, false));
    TreeCopy.parents(files).forEach(name -> remove(name, true));
  }

  private void remove(String name, boolean isDirectory) {
    try {
      FilesAt.remove(FilesAt.AT_FDCWD, target.path(name), isDirectory);
    } catch (SystemCallException e) {
      return; // it has its name, or was never made
    }
  }
}
