package io.regionfs.copy.archive;

import io.regionfs.base.model.NewNamesPage;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.SystemCallException;
import java.io.IOException;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Lets a load put its members on top of the origin's files of a writable cache. The origin's
 * directories take their entries, and lose the names that were hidden when the copy was made. Any
 * other name of the origin gives way to a member. Outside of a cache, the hidden names go to a
 * {@link RemovalList}. For one thread.
 */
final class OriginNames {

  private final Progress progress;

  /** The members that are directories of a cache, by path, with their times before the load. */
  private final Map<String, Instant> directories = new HashMap<>();

  /** The paths of the lists that this load has written. */
  private final Set<String> lists = new HashSet<>();

  OriginNames(int root, Progress progress) throws SystemCallException {
    this.progress = progress;
    if (CacheCopyRules.isOfOrigin(root, ".")) {
      directories.put("", AtSyscalls.stat(root, ".").modified());
    }
  }

  /**
   * Whether what has the member's name shows the origin. A directory is removed unless the member
   * can use it. A file stays until it is replaced.
   */
  boolean giveWay(ArchivedFile member, String path, int parent, String name)
      throws SystemCallException {
    if (lists.contains(path)) {
      throw new IllegalArgumentException("the list of a cache's removed names needs its name");
    }
    if (path.isEmpty() || !directories.containsKey(ArchivePaths.parent(path))) {
      return false;
    }
    FileStat there = AtSyscalls.statIfThere(parent, name);
    if (there == null
        || (member.isDirectory() && CacheCopyRules.takesEntries(there))
        || !CacheCopyRules.isOfOrigin(parent, name)) {
      return false;
    }
    if (there.modified().isAfter(member.modified())) {
      progress.warning(member.name(), "it hides a newer file of the cache's origin");
    }
    return !there.isDirectory() || CacheCopyRules.removeOfOrigin(parent, name);
  }

  /** To be called for each existing directory. Returns whether it is one of a cache. */
  boolean takeIfOfOrigin(ArchivedFile member, String path, int parent, String name)
      throws SystemCallException {
    if (!CacheCopyRules.isOfOrigin(parent, name)) {
      return false;
    }
    FileStat stat = AtSyscalls.stat(parent, name);
    directories.putIfAbsent(path, stat.modified());
    if (hasOwnRights(member)) {
      DirectorySink.unlock(stat.mode(), parent, name); // until the load ends
    }
    CacheCopyRules.hide(parent, name, CacheCopyRules.hiddenBy(member.xattrs()));
    return true;
  }

  /**
   * To be called for each directory that is made or taken. Outside of a cache, it keeps the hidden
   * names for a later copy.
   *
   * @param reach the users whom its entries may admit at most
   */
  void keepHiddenNames(
      ArchivedFile member, String path, EffectiveAccess reach, int parent, String name)
      throws IOException {
    Set<String> hidden = CacheCopyRules.hiddenBy(member.xattrs());
    if (hidden.isEmpty() || has(path)) {
      return;
    }
    if (!has("") && ArchivePaths.upwards(path).noneMatch(this::has)) {
      RemovalList.add(hidden, EffectiveAccess.ofSource(member), reach, parent, name);
      lists.add(path.isEmpty() ? RemovalList.NAME : path + "/" + RemovalList.NAME);
    } else if (!hidden.equals(Set.of(NewNamesPage.OWN_RIGHTS))) {
      progress.warning(
          member.name(), "the cache's origin lacks it, so its removed names are forgotten");
    }
  }

  /**
   * Applies and removes a list that has come as a file, as in an archive of GNU tar. Returns
   * whether the cache's directory gets the member's rights.
   */
  boolean applyList(ArchivedFile member, int parent, String name) throws IOException {
    Set<String> listed = RemovalList.namesIn(parent, name);
    CacheCopyRules.hide(parent, name, listed);
    RemovalList.removeFrom(parent, name);
    return hasOwnRights(member) || listed.contains(NewNamesPage.OWN_RIGHTS);
  }

  boolean has(String path) {
    return directories.containsKey(path);
  }

  /** Otherwise the rights of such a directory go on following the origin. */
  private static boolean hasOwnRights(ArchivedFile directory) {
    return CacheCopyRules.hiddenBy(directory.xattrs()).contains(NewNamesPage.OWN_RIGHTS);
  }

  /** The member as one of the cache's directories takes it: with the later of both times. */
  ArchivedFile merged(ArchivedFile directory, String path) {
    Instant before = directories.getOrDefault(path, Instant.MIN);
    return before.isAfter(directory.modified())
        ? directory.withContents(0, List.of(), before)
        : directory;
  }
}
