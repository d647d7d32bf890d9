package io.regionfs.caching.origin;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.FileStat;
import io.regionfs.caching.origin.CacheTree.Emptied;
import io.regionfs.caching.origin.CacheTree.Present;
import io.regionfs.caching.origin.OriginTree.Found;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.CacheEntry;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Makes names of a cache's directory equal to what an import has found at the origin. Only
 * differences are committed. What programs have made in a writable cache stays. Safe for use by
 * many threads.
 *
 * @param writable as the cache is
 * @param newAfter a file with a later change time may be newer than the import
 */
record NameChanges(
    CacheTree tree,
    OriginTree origin,
    DirectoryRights directories,
    ImportProgress progress,
    boolean writable,
    Instant newAfter) {

  /**
   * Some names of one directory.
   *
   * @param found at the origin
   * @param present in the cache
   * @param outdated whether a read has shown that the cache has an old version
   */
  record Batch(
      InodeId directory,
      String path,
      List<String> names,
      Map<String, Found> found,
      Map<String, Present> present,
      boolean outdated) {}

  /** Returns the subdirectories that have to be imported next, by name. */
  Map<String, InodeId> commit(Batch batch) throws IOException {
    List<CacheEntry> changes = new ArrayList<>();
    Map<String, InodeId> below = new TreeMap<>();
    for (String name : batch.names.stream().sorted().toList()) {
      CacheEntry change = changeOf(batch, name, below);
      if (change != null) {
        changes.add(change);
      }
    }
    if (changes.stream().anyMatch(change -> mayBeNewerThanItsDirectories(batch, change))) {
      directories.narrowDownTo(batch.path);
    }
    try {
      below.putAll(tree.change(batch.directory, changes));
    } catch (FsException e) {
      if (e.errno() == Errno.EDQUOT) { // the changes before the refused one were made
        Map<String, Present> now = tree.list(batch.directory);
        changes.stream().filter(change -> isMade(change, now)).forEach(this::committed);
      }
      throw e;
    }
    changes.forEach(this::committed);
    below.keySet().removeIf(name -> !isListable(batch.found.get(name)));
    return below;
  }

  private static boolean isListable(@Nullable Found found) {
    return found != null && found.stat().isDirectory() && !found.closed();
  }

  /**
   * Null if the name stays as it is.
   *
   * @param below gets the name if it stays a directory
   */
  private @Nullable CacheEntry changeOf(Batch batch, String name, Map<String, InodeId> below) {
    String path = OriginDirectory.join(batch.path, name);
    Present present = batch.present.get(name);
    Attributes old = present == null ? null : present.attributes();
    Found now = batch.found.get(name);
    if (old != null && writable && !tree.isImported(old)) {
      reportIfHidden(path, now, "a program has made this name in the cache");
      return null;
    }
    if (old != null && old.type() == FileType.DIRECTORY) {
      if (now != null && now.closed()) {
        close(old.inode(), now);
        return null;
      } else if (now != null && now.stat().isDirectory()) {
        below.put(name, old.inode());
        now = directories.narrowed(path, now, old);
      } else if (tree.empty(old.inode(), writable, progress::removed) != Emptied.WHOLLY) {
        reportIfHidden(path, now, "programs have made files in the cache's directory of this name");
        return null;
      }
    }
    if (now == null) {
      return old == null ? null : CacheTree.removal(name, old.inode());
    }
    if (present == null) {
      return entry(name, now).build();
    }
    if (batch.outdated
        || differs(present.attributes(), now)
        || mayBeAnotherFile(path, present, now)) {
      return entry(name, now).setReplaces(present.attributes().inode().value()).build();
    }
    if (now.stat().isFile()) {
      progress.shows(now.stat().size());
    }
    return null;
  }

  /** The directory refuses programs before it loses its files, so none finds a part of them. */
  void close(InodeId directory, Found closed) {
    directories.follow(directory, closed);
    var _ = tree.empty(directory, writable, progress::removed);
  }

  private void reportIfHidden(String path, @Nullable Found atOrigin, String why) {
    if (atOrigin != null) {
      progress.leftOut(origin.shown(path), why + "; remove that and refresh to get the origin's");
    }
  }

  private static CacheEntry.Builder entry(String name, Found found) {
    FileStat stat = found.stat();
    if (stat.isFile()) {
      return found
          .entry(name, FileType.FILE)
          .setSize(stat.size())
          .setIdentity(found.identity().value())
          .setHoleBytes(HoleMaps.estimateBytes(stat));
    }
    return stat.isDirectory()
        ? found.entry(name, FileType.DIRECTORY)
        : found.entry(name, FileType.SYMLINK).setTarget(CacheTree.bytes(found.target()));
  }

  /** A directory without permissions may be a closed one. A link may end elsewhere than before. */
  boolean differs(Attributes cached, Found found) {
    FileStat stat = found.stat();
    OriginFileVersion version = OriginFileVersion.of(cached);
    boolean sameTimes =
        (writable && cached.type() == FileType.DIRECTORY)
            ? version.ctime() == OriginFileVersion.of(stat).ctime() // programs move the other time
            : version.hasTimesOf(OriginFileVersion.of(stat));
    boolean same =
        switch (cached.type()) {
          case FILE -> version.isOf(stat);
          case DIRECTORY -> stat.isDirectory() && sameTimes && cached.mode() != 0;
          default ->
              stat.type() == FileStat.SYMLINK
                  && sameTimes
                  && tree.hasTarget(cached, found.target());
        };
    return !same || !CachePermissions.of(cached).admitsSameAs(found.rights());
  }

  /** For a name whose attributes are the same. Without a proof, its bytes are loaded again. */
  private boolean mayBeAnotherFile(String path, Present cached, Found found) {
    if (!origin.needsIdentity(found)) {
      return false;
    }
    if (!found.identity().isKnown()) {
      progress.unidentified(origin.shown(path));
      return true;
    }
    return !found.identity().equals(cached.identity());
  }

  /** Whether a directory above it may have been closed since this import has examined it. */
  private boolean mayBeNewerThanItsDirectories(Batch batch, CacheEntry change) {
    return change.getTypeValue() != 0
        && origin.hasChangeTimes()
        && (batch.outdated || ProtoConversions.instant(change.getCtime()).isAfter(newAfter));
  }

  private static boolean isMade(CacheEntry change, Map<String, Present> names) {
    Present now = names.get(CacheTree.text(change.getName()));
    return (now == null ? 0 : now.attributes().inode().value()) != change.getReplaces();
  }

  private void committed(CacheEntry change) {
    progress.committed(change);
    if (change.getTypeValue() != 0 && ProtoConversions.type(change.getType()) == FileType.FILE) {
      progress.shows(change.getSize());
    }
  }
}
