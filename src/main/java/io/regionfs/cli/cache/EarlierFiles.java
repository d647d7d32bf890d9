package io.regionfs.cli.cache;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SameBytes;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.posix.TerminalText;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.copy.archive.CacheCopyRules;
import io.regionfs.copy.archive.ChangeTimes;
import io.regionfs.copy.archive.EffectiveAccess;
import io.regionfs.copy.archive.RemovalList;
import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * What a directory has before it becomes a writable cache, such as the new files of an earlier job
 * after a stage-in. Only an empty directory can become a cache. So they wait in a private directory
 * beside it during the import, and are then put on top of the origin's files. They admit no further
 * users there, by the rule of {@link EffectiveAccess}. Paths are {@link RawNames}.
 */
record EarlierFiles(String directory, String waiting, EarlierDirectory top, PrintWriter err) {
  private static final int OWNER = 0700;

  /** Empties the directory. Empty if it has no files, or cannot become a cache anyway. */
  static Optional<EarlierFiles> moveOutOf(Path given, PrintWriter err) throws IOException {
    if (!Files.isDirectory(given)) {
      return Optional.empty();
    }
    Path real = MountedPath.ofDirectory(given).path();
    String directory = RawNames.of(real);
    if (AtSyscalls.stat(directory + "/..").filesystem() != AtSyscalls.stat(directory).filesystem()
        || CacheCopyRules.isOfOrigin(AtSyscalls.AT_FDCWD, directory)
        || names(directory).isEmpty()) {
      return Optional.empty();
    }
    String beside = directory + ".before-cache";
    String waiting = beside + CacheCopyRules.freeSuffix(AtSyscalls.AT_FDCWD, beside);
    EarlierFiles files = new EarlierFiles(directory, waiting, new EarlierDirectory(directory), err);
    try {
      AtSyscalls.makeDirectory(AtSyscalls.AT_FDCWD, waiting, OWNER);
      for (String name : names(directory)) {
        move(directory + "/" + name, waiting + "/" + name);
      }
    } catch (SystemCallException e) {
      if (AtSyscalls.statIfThere(AtSyscalls.AT_FDCWD, waiting) != null) {
        files.moveBack();
      }
      throw new CommandException(
          "%s was not added, as its files cannot wait in %s during the import: %s: give an empty directory"
              .formatted(given, RawNames.shown(waiting), e.getMessage()),
          e);
    }
    return Optional.of(files);
  }

  /** Also if the directory has not become a cache. */
  void moveBack() {
    List<String> moved = new ArrayList<>();
    try {
      merge(
          top,
          waiting,
          directory,
          EffectiveAccess.EVERYBODY,
          moved); // the cache is as closed as it was
      if (CacheCopyRules.isOfOrigin(AtSyscalls.AT_FDCWD, directory)) {
        top.giveRightsTo(directory, EffectiveAccess.EVERYBODY);
      }
      addAllBelow(moved);
    } catch (IOException e) {
      throw new CommandException(
          TerminalText.escape(
              "earlier files of %s are left in %s: %s: move them back"
                  .formatted(RawNames.shown(directory), RawNames.shown(waiting), e.getMessage())),
          e);
    }
    orderChangeTimes(moved);
  }

  /** The origin lacks the moved directories, so their lists have nothing to hide in a cache. */
  private void addAllBelow(List<String> paths) throws IOException {
    boolean isCache = CacheCopyRules.isOfOrigin(AtSyscalls.AT_FDCWD, directory);
    for (int next = 0; next < paths.size(); next++) {
      String path = paths.get(next);
      List<String> entries = ownEntries(path);
      if (isCache && entries.stream().anyMatch(RemovalList::hasItsName)) {
        Instant modified = AtSyscalls.stat(path).modified();
        RemovalList.removeFrom(AtSyscalls.AT_FDCWD, path);
        AtSyscalls.setTimes(AtSyscalls.AT_FDCWD, path, null, modified);
        entries = ownEntries(path);
      }
      paths.addAll(entries);
    }
  }

  /** Each move has set a change time. What lies below the moved names has to follow them. */
  private void orderChangeTimes(List<String> paths) {
    try {
      ChangeTimes.order(
          directory, paths.stream().map(path -> path.substring(directory.length() + 1)).toList());
    } catch (SystemCallException e) {
      err.println(
          TerminalText.escape(
              "the change times of the earlier files of %s are out of order: %s"
                  .formatted(RawNames.shown(directory), e.getMessage())));
    }
  }

  /** The paths of a directory's entries. None for any other file, and for another cache. */
  private static List<String> ownEntries(String path) {
    try {
      return AtSyscalls.stat(path).isDirectory()
              && !CacheCopyRules.isOfOrigin(AtSyscalls.AT_FDCWD, path)
          ? names(path).stream().map(name -> path + "/" + name).toList()
          : List.of();
    } catch (SystemCallException e) {
      return List.of(); // it is closed to this user, or a program has removed it
    }
  }

  /**
   * @param reach the users whom the entries may admit at most
   * @param moved gets the new paths
   */
  private void merge(
      EarlierDirectory before, String from, String to, EffectiveAccess reach, List<String> moved)
      throws IOException {
    AtSyscalls.setMode(AtSyscalls.AT_FDCWD, from, OWNER);
    if (CacheCopyRules.isOfOrigin(AtSyscalls.AT_FDCWD, to)) {
      before.hideNamesIn(to);
      RemovalList.removeFrom(AtSyscalls.AT_FDCWD, from);
    }
    for (String name : names(from)) {
      String earlier = from + "/" + name;
      String place = to + "/" + name;
      FileStat own = AtSyscalls.stat(earlier);
      FileStat there = AtSyscalls.statIfThere(AtSyscalls.AT_FDCWD, place);
      if (own.isDirectory() && there != null && CacheCopyRules.takesEntries(there)) {
        EarlierDirectory below = new EarlierDirectory(earlier);
        merge(below, earlier, place, closeToMerge(earlier, place, reach), moved);
        below.giveRightsTo(place, reach);
        continue;
      }
      if (own.type() != FileStat.SYMLINK) {
        reach.close(AtSyscalls.AT_FDCWD, earlier);
      }
      if (there == null) {
        move(earlier, place);
        moved.add(place);
      } else if (isAsClosed(earlier, there) && hasSameBytes(earlier, place)) {
        AtSyscalls.remove(AtSyscalls.AT_FDCWD, earlier, false);
      } else {
        cover(earlier, place, there);
        moved.add(place);
      }
    }
    AtSyscalls.remove(AtSyscalls.AT_FDCWD, from, true);
  }

  /**
   * Closes an origin's directory as far as the earlier one is closed. That would not keep out
   * another owner, so the entries are closed then. Returns their reach.
   */
  private static EffectiveAccess closeToMerge(String earlier, String place, EffectiveAccess reach)
      throws SystemCallException {
    EffectiveAccess admitted = EffectiveAccess.ofSource(AtSyscalls.AT_FDCWD, earlier);
    if (AtSyscalls.stat(earlier).uid() != AtSyscalls.stat(place).uid()) {
      return reach.through(admitted);
    }
    reach.and(admitted).close(AtSyscalls.AT_FDCWD, place);
    return EffectiveAccess.EVERYBODY;
  }

  /** Whether an origin's file permits nobody more than the earlier file does. */
  private static boolean isAsClosed(String earlier, FileStat there) throws SystemCallException {
    FileStat own = AtSyscalls.stat(earlier);
    if (!own.isFile() || own.uid() != there.uid()) {
      return false;
    }
    EffectiveAccess shown = EffectiveAccess.of(there);
    int limit = EffectiveAccess.ofSource(AtSyscalls.AT_FDCWD, earlier).limit(shown);
    return (shown.mode() & ~(limit & (own.mode() | EffectiveAccess.NOT_OWNER))) == 0;
  }

  private void cover(String earlier, String place, FileStat there) throws SystemCallException {
    if (there.modified().isAfter(AtSyscalls.stat(earlier).modified())) {
      err.println(
          TerminalText.escape(
              "the earlier file %s hides a newer one of the origin"
                  .formatted(RawNames.shown(place))));
    }
    var _ = CacheCopyRules.removeOfOrigin(AtSyscalls.AT_FDCWD, place); // else the move fails
    move(earlier, place);
  }

  private static boolean hasSameBytes(String earlier, String place) {
    try {
      FileStat stat = AtSyscalls.stat(earlier);
      FileStat other = AtSyscalls.stat(place);
      return stat.isFile()
          && other.isFile()
          && stat.size() == other.size()
          && SameBytes.in(earlier, place);
    } catch (IOException e) {
      return false; // in doubt, both are kept
    }
  }

  /** A directory gets another parent only if it is writable. */
  private static void move(String from, String to) throws SystemCallException {
    FileStat stat = AtSyscalls.stat(from);
    if (!stat.isDirectory() || (stat.mode() & OWNER) == OWNER) {
      AtSyscalls.rename(AtSyscalls.AT_FDCWD, from, AtSyscalls.AT_FDCWD, to, false);
      return;
    }
    String at = from;
    AtSyscalls.setMode(AtSyscalls.AT_FDCWD, from, stat.mode() | OWNER);
    try {
      AtSyscalls.rename(AtSyscalls.AT_FDCWD, from, AtSyscalls.AT_FDCWD, to, false);
      at = to;
    } finally {
      AtSyscalls.setMode(AtSyscalls.AT_FDCWD, at, stat.mode());
    }
  }

  private static List<String> names(String directory) throws SystemCallException {
    int descriptor = AtSyscalls.openDirectory(directory);
    try {
      return AtSyscalls.list(descriptor).stream().map(AtSyscalls.Entry::name).toList();
    } finally {
      LibC.INSTANCE.close(descriptor);
    }
  }
}
