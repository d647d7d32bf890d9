package io.regionfs.caching.origin;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.caching.origin.CacheTree.Present;
import io.regionfs.caching.origin.OriginTree.Found;
import io.regionfs.proto.CacheRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Examines names at the origin for one import, and decides what the cache shows of them. It tells
 * the import's progress what it leaves out. Safe for use by many threads.
 */
final class OriginScan {
  /** PATH_MAX, without the NUL. */
  private static final int MOST_PATH_BYTES = 4095;

  private final OriginTree origin;
  private final ImportProgress progress;
  private final boolean keepsLinks;
  private final boolean hasDisks;
  private final Exclusions excluded;
  private final LinkTargets links;

  /** These are not even examined: a request to RegionFS may wait for this node. */
  private final Set<String> barred =
      MountTable.now().mounts().stream()
          .filter(OriginIdentity::isBarred)
          .map(mount -> RawNames.of(mount.mountPoint().toString()))
          .collect(Collectors.toSet());

  OriginScan(CacheRecord cache, OriginTree origin, ImportProgress progress) {
    this.origin = origin;
    this.progress = progress;
    this.keepsLinks = cache.getKeepsLinks();
    this.hasDisks = cache.getKeepersByPath();
    this.excluded = new Exclusions(cache.getOptions().getExcludedList());
    this.links =
        new LinkTargets(
            origin.absolute(""),
            path -> barred.contains("/" + String.join("/", path)) ? null : origin.look(path));
  }

  /**
   * @param shown what the cache should have; the targets of links are those for the cache
   * @param refused names that could not be examined
   */
  record Result(Map<String, Found> shown, List<String> refused) {}

  /**
   * @param names of one directory, in the order of its listing
   * @param fresh as for {@link OriginTree#find}
   */
  Result examine(String directory, List<String> names, Predicate<String> fresh) throws IOException {
    List<String> admitted = names.stream().filter(name -> admitOrReport(directory, name)).toList();
    List<String> refused = new ArrayList<>();
    Map<String, Found> found = find(directory, admitted, fresh, refused);
    Map<String, Found> shown = new HashMap<>();
    for (Map.Entry<String, Found> one : found.entrySet()) {
      Found wanted = shownOrReport(directory, one.getKey(), one.getValue());
      if (wanted != null) {
        shown.put(one.getKey(), wanted);
      }
    }
    return new Result(shown, refused);
  }

  /**
   * Tells the progress which of these names have changed since programs have hidden them.
   *
   * @param hidden as from {@link CacheTree#hiddenNames}
   * @param present in the cache's directory
   */
  void reportHiddenChanges(
      String directory, List<String> names, Map<String, Long> hidden, Map<String, Present> present)
      throws IOException {
    List<String> admitted = names.stream().filter(name -> admitOrReport(directory, name)).toList();
    find(directory, admitted, any -> true, new ArrayList<>())
        .forEach((name, found) -> {
          if (!Objects.equals(hidden.get(name), OriginFileVersion.of(found.stat()).ctime())
              && !isFetched(present.get(name), found.stat())) {
            progress.hiddenChange(origin.shown(OriginDirectory.join(directory, name)));
          }
        });
  }

  /** Whether the user has copied the origin's present version into the cache, with its time. */
  private boolean isFetched(@Nullable Present present, FileStat atOrigin) {
    if (present == null) {
      return false;
    }
    Attributes own = present.attributes();
    return (atOrigin.isDirectory() || own.size() == atOrigin.size())
        && own.mtime().equals(atOrigin.modified())
        && !(origin.hasChangeTimes() && own.ctime().isBefore(atOrigin.changed()));
  }

  private boolean admitOrReport(String directory, String name) {
    String path = OriginDirectory.join(directory, name);
    if (excluded.matches(path)) {
      return false;
    }
    if (name.length() > Name.MAX_BYTES || path.length() > MOST_PATH_BYTES) {
      leftOut(path, "its path is too long");
      return false;
    }
    if (barred.contains(origin.absolute(path))) {
      leftOut(path, "RegionFS or /proc is mounted there");
      return false;
    }
    return true;
  }

  /** A name that the origin refuses fails the import, but costs it no other name. */
  private Map<String, Found> find(
      String directory, List<String> names, Predicate<String> fresh, List<String> refused)
      throws IOException {
    Map<String, Found> found = new HashMap<>();
    try {
      found.putAll(names.isEmpty() ? Map.of() : origin.find(directory, names, fresh));
    } catch (IOException e) {
      if (!OriginDirectory.is(e, Errno.EACCES)) {
        throw e;
      }
      if (names.size() == 1) {
        refused.addAll(names);
        progress.failed(
            origin.shown(OriginDirectory.join(directory, names.get(0))),
            "it may not be examined: leave it out with --exclude");
        return found;
      }
      for (String name : names) {
        found.putAll(find(directory, List.of(name), fresh, refused));
      }
    }
    return found;
  }

  /** Null if the cache does not show it. */
  private @Nullable Found shownOrReport(String directory, String name, Found found)
      throws IOException {
    String path = OriginDirectory.join(directory, name);
    FileStat stat = found.stat();
    if (hasDisks && origin.needsIdentity(found) && !found.identity().lasts()) {
      progress.unidentified(origin.shown(path));
    }
    if (stat.isFile() || stat.isDirectory()) {
      return noted(path, found);
    }
    if (stat.type() != FileStat.SYMLINK) {
      leftOut(path, "it is a device, FIFO or socket");
      return null;
    }
    LinkTargets.End end = links.resolve(directory, found.target());
    if (end.leadsOut()) {
      progress.leadsOut(OriginDirectory.names(origin.absolute("")), end.outside());
      if (!keepsLinks) {
        leftOut(
            path, "the link leads out of the origin ('cache add --keep-links' keeps such links)");
        return null;
      }
    }
    if (end.inCache().length() > MOST_PATH_BYTES) {
      leftOut(path, "the link's target is too long");
      return null;
    }
    return new Found(stat, found.rights(), end.inCache(), false);
  }

  /** Tells the progress if the cache refuses users whom the mode would admit. */
  Found noted(String path, Found found) {
    if (found.closed()) {
      progress.leftOut(
          "the content of " + origin.shown(path),
          "it may not be listed, so the directory gives 'Permission denied' in the cache");
    } else if (found.restricted()) {
      progress.restricted(origin.shown(path));
    }
    return found;
  }

  private void leftOut(String path, String why) {
    progress.leftOut(origin.shown(path), why);
  }
}
