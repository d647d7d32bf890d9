package io.regionfs.temporary.agent;

import io.regionfs.admin.CommandException;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.NativeText;
import io.regionfs.posix.SystemCallException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Consumer;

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
  private final Consumer<String> remarks;

  /** Why a file has not got its name; empty: all have. */
  private String failure = "";

  UnfinishedCopies(AgentCall.Copy request, List<String> wanted, Consumer<String> remarks) {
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
   * Gives the files their names.
   *
   * @param compare whether some may be incomplete. Those are left out
   * @param progress runs after each file
   */
  void finish(boolean compare, Runnable progress) {
    for (String name : names) {
      try {
        if (!compare || isComplete(name)) {
          keepOtherVersion(name);
          FilesAt.rename(
              FilesAt.AT_FDCWD,
              target.path(temporaryName(name)),
              FilesAt.AT_FDCWD,
              target.path(name),
              true);
        }
      } catch (SystemCallException e) {
        failure = target.shown(name) + ": " + e.getMessage();
      }
      progress.run();
    }
    if (!failure.isEmpty()) {
      throw new CommandException("cannot write " + failure);
    }
  }

  /** Sets a file aside that is newer than its replacement, or was edited after the stage-in. */
  private void keepOtherVersion(String name) throws SystemCallException {
    Optional<FileStat> old = target.find(name).filter(stat -> !stat.isDirectory());
    if (old.isEmpty()) {
      return;
    }
    long theirs = FileVersions.modified(old.get());
    long ours = FileVersions.modified(FilesAt.stat(target.path(temporaryName(name))));
    StagedInput.Version staged = request.input().versions().get(name);
    boolean known = theirs == ours || (staged != null && theirs == staged.modified());
    if (!known && (theirs > ours || request.input().isTarget()) && !isSameAsCopy(name)) {
      remarks.accept(
          "%s was changed outside of the cluster. That version is kept as %s"
              .formatted(target.shown(name), target.shown(target.setAside(name))));
    }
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
      return haveSameContents(original, copy);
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
        : !stat.isFile() || haveSameBytes(first, second);
  }

  /** A {@link Path} cannot have every name, but that of a descriptor. */
  private static boolean haveSameBytes(String first, String second) throws IOException {
    int one = FilesAt.open(FilesAt.AT_FDCWD, first, FilesAt.O_PATH, 0);
    try {
      int other = FilesAt.open(FilesAt.AT_FDCWD, second, FilesAt.O_PATH, 0);
      try {
        return Files.mismatch(Path.of("/proc/self/fd/" + one), Path.of("/proc/self/fd/" + other))
            < 0;
      } finally {
        LibC.INSTANCE.close(other);
      }
    } finally {
      LibC.INSTANCE.close(one);
    }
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
