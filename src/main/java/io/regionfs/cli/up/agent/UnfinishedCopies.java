package io.regionfs.cli.up.agent;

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
import java.util.UUID;

/**
 * Files that are being staged out. Each is written into a temporary directory beside its place, and
 * gets its name when it is complete. tar fills what it cannot read with zeros, so it must not write
 * to the final name: the file there may be the only good one. Names are as in {@link TreeCopy}.
 */
final class UnfinishedCopies implements AutoCloseable {
  private final String temporary = ".regionfs-up-" + UUID.randomUUID();
  private final AgentCall.Copy request;
  private final List<String> names;

  UnfinishedCopies(AgentCall.Copy request, List<String> names) {
    this.request = request;
    this.names = names;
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
    String failure = "";
    for (String name : names) {
      try {
        if (!compare || isComplete(name)) {
          FilesAt.rename(
              FilesAt.AT_FDCWD, target(temporaryName(name)), FilesAt.AT_FDCWD, target(name), true);
        }
      } catch (SystemCallException e) {
        failure = NativeText.shown(target(name)) + ": " + e.getMessage();
      }
      progress.run();
    }
    if (!failure.isEmpty()) {
      throw new CommandException("cannot write " + failure);
    }
  }

  private String target(String name) {
    return NativeText.of(request.to()) + name.substring(1);
  }

  private boolean isComplete(String name) {
    String original = NativeText.of(request.from()) + name.substring(1);
    String copy = target(temporaryName(name));
    try {
      FileStat stat = FilesAt.stat(original);
      return stat.type() == FilesAt.stat(copy).type()
          && (!stat.isFile() || haveSameBytes(original, copy));
    } catch (IOException e) {
      return false; // tar has reported it
    }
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
      FilesAt.remove(FilesAt.AT_FDCWD, target(name), isDirectory);
    } catch (SystemCallException e) {
      return; // it has its name, or was never made
    }
  }
}
