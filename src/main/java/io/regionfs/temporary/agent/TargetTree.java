package io.regionfs.temporary.agent;

import io.regionfs.admin.CommandException;
import io.regionfs.model.DatabaseJournals;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.NativeText;
import io.regionfs.posix.SystemCallException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The directory into which a stage-out copies. No symbolic link below it is followed: it could lead
 * to files whose names the cluster never had. Names are as in {@link TreeCopy}. For one thread.
 */
final class TargetTree {
  private static final int OWNER = 0700;
  private static final int PERMISSIONS = 07777;

  private final String top;
  private final Map<String, Boolean> directories = new HashMap<>();

  TargetTree(String directory) {
    top = NativeText.of(directory);
  }

  /** As system calls take it. */
  String path(String name) {
    return top + "/" + name;
  }

  String shown(String name) {
    return NativeText.shown(top + name.substring(1));
  }

  /** Empty also if one of its parents is no directory. */
  Optional<FileStat> find(String name) {
    try {
      // A fresh look at each parent makes NFS forget entries that another host has replaced.
      return name.equals(".") || isDirectory(TreeCopy.parent(name))
          ? Optional.of(FilesAt.stat(FilesAt.AT_FDCWD, path(name), true))
          : Optional.empty();
    } catch (SystemCallException e) {
      return Optional.empty(); // if it is not just missing, writing it fails with the reason
    }
  }

  /** The answer is remembered. */
  boolean isDirectory(String name) {
    Boolean known = directories.get(name);
    if (known == null) {
      known = find(name).filter(FileStat::isDirectory).isPresent();
      directories.put(name, known);
    }
    return known;
  }

  /**
   * Makes each name a directory that its owner can write to. New ones are private until they get
   * their own modes. A failure does not keep the others from being made.
   *
   * @param names parents come first
   */
  AgentCall.Prepared prepare(List<String> names, Runnable progress) {
    AgentCall.Prepared done =
        new AgentCall.Prepared(
            new ArrayList<>(),
            new ArrayList<>(),
            new ArrayList<>(),
            new ArrayList<>(),
            new ArrayList<>());
    noteJournals(".", done);
    for (String name : names) {
      try {
        if (isDirectory(TreeCopy.parent(name))) {
          prepare(name, done);
          directories.put(name, true);
        }
      } catch (SystemCallException e) {
        done.failures().add("cannot write " + shown(name) + ": " + e.getMessage());
      }
      progress.run();
    }
    return done;
  }

  private void prepare(String name, AgentCall.Prepared done) throws SystemCallException {
    FileStat found = find(name).orElse(null);
    if (found != null && found.isDirectory()) {
      if ((found.mode() & OWNER) != OWNER && trySetMode(name, found.mode() | OWNER)) {
        done.unlocked().add(new AgentCall.Mode(name, found.mode()));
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
      FilesAt.makeDirectory(FilesAt.AT_FDCWD, path(name), OWNER);
      done.made().add(name);
    } catch (SystemCallException e) {
      if (find(name).filter(FileStat::isDirectory).isEmpty()) { // else another job was faster
        throw e;
      }
    }
  }

  private void noteJournals(String directory, AgentCall.Prepared done) {
    try {
      entries(directory).stream()
          .filter(name -> DatabaseJournals.databaseOf(name).isPresent())
          .forEach(done.journals()::add);
    } catch (SystemCallException e) {
      return; // a drop box, in which this user keeps no database
    }
  }

  /** The names in a directory. */
  List<String> entries(String name) throws SystemCallException {
    int directory = FilesAt.openDirectory(path(name));
    try {
      return FilesAt.list(directory).stream().map(entry -> name + "/" + entry.name()).toList();
    } finally {
      LibC.INSTANCE.close(directory);
    }
  }

  /** Also from a directory that is read-only. */
  void remove(String name, boolean isDirectory) throws SystemCallException {
    String parent = TreeCopy.parent(name);
    int mode = FilesAt.stat(path(parent)).mode();
    boolean unlocked = (mode & OWNER) != OWNER && trySetMode(parent, mode | OWNER);
    try {
      FilesAt.remove(FilesAt.AT_FDCWD, path(name), isDirectory);
    } finally {
      if (unlocked) {
        FilesAt.setMode(FilesAt.AT_FDCWD, path(parent), mode & PERMISSIONS);
      }
    }
  }

  /** Replaces a file of the new name. */
  void rename(String name, String newName) throws SystemCallException {
    FilesAt.rename(FilesAt.AT_FDCWD, path(name), FilesAt.AT_FDCWD, path(newName), true);
  }

  /** Gives directories the modes that they had before {@link #prepare}, the deepest first. */
  void restore(List<AgentCall.Mode> modes) {
    for (int i = modes.size() - 1; i >= 0; i--) {
      AgentCall.Mode mode = modes.get(i);
      if (isDirectory(mode.name()) && !trySetMode(mode.name(), mode.mode())) {
        throw new CommandException("cannot make " + shown(mode.name()) + " read-only again");
      }
    }
  }

  /** Another user's directory may be writable for this one, whatever its owner may do. */
  private boolean trySetMode(String name, int mode) {
    try {
      FilesAt.setMode(FilesAt.AT_FDCWD, path(name), mode & PERMISSIONS);
      return true;
    } catch (SystemCallException e) {
      return false;
    }
  }

  /** Renames a file as {@code cp --backup=numbered} does, and returns its new name. */
  String setAside(String name) throws SystemCallException {
    String backup = backupName(name, List.of(""));
    rename(name, backup);
    return backup;
  }

  /** The first numbered name that is free with each of these suffixes. */
  String backupName(String name, List<String> suffixes) {
    for (int number = 1; ; number++) {
      String backup = name + ".~" + number + "~";
      if (suffixes.stream().allMatch(suffix -> find(backup + suffix).isEmpty())) {
        return backup;
      }
    }
  }
}
