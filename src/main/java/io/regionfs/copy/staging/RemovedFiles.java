package io.regionfs.copy.staging;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.CacheCopyRules;
import io.regionfs.copy.archive.DeepPath;
import io.regionfs.copy.archive.EvictionAttributes;
import io.regionfs.copy.archive.RemovalList;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;

/**
 * The staged-in files that a job has removed, and that the target of its stage-out still has. One
 * is deleted there only if that is asked for, and if it is as it was staged in. For one request.
 */
public final class RemovedFiles {
  private final StagingMessages.Removal request;
  private final TargetTree target;
  private final Map<String, Boolean> evicting = new HashMap<>();
  private final StagingMessages.Removed done =
      new StagingMessages.Removed(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());

  private RemovedFiles(StagingMessages.Removal request, TargetTree target) {
    this.request = request;
    this.target = target;
  }

  public static StagingMessages.Removed apply(StagingMessages.Removal request, Runnable progress)
      throws SystemCallException {
    try (TargetTree target = new TargetTree(request.to())) {
      return new RemovedFiles(request, target).apply(progress);
    }
  }

  private StagingMessages.Removed apply(Runnable progress) {
    // The entries of a directory come before it.
    for (String name :
        request.versions().keySet().stream().sorted(Comparator.reverseOrder()).toList()) {
      target.findIfReadable(name).ifPresent(found -> apply(name, found));
      progress.run();
    }
    return done;
  }

  private void apply(String name, FileStat found) {
    boolean isAsStaged = request.versions().getOrDefault(name, StagedInput.Version.NONE).has(found);
    try {
      if (isOfCache(name) || isListThatACacheHasTaken(name)) {
        return;
      }
      if (found.isDirectory()) {
        if (request.deletes() && !mayBeEvicted(name) && target.entries(name).isEmpty()) {
          target.remove(name, true);
        }
      } else if (request.deletes() && isAsStaged && !mayBeEvicted(name)) {
        target.remove(name, false);
        done.deleted().add(name);
      } else {
        done.kept().add(name);
      }
    } catch (SystemCallException e) {
      if (e.errno() != Errno.ENOENT.code()) {
        done.failures().add("cannot remove " + target.shown(name) + ": " + e.getMessage());
      }
    }
  }

  /** A listing lacks the origin's files, one of which may have taken the staged-in one's place. */
  private boolean isOfCache(String name) {
    try {
      String path = RawNames.of(request.from()) + name.substring(1);
      return DeepPath.call(AtSyscalls.AT_FDCWD, path, CacheCopyRules::isOfOrigin);
    } catch (SystemCallException e) {
      return e.errno() != Errno.ENOENT.code() && e.errno() != Errno.ENOTDIR.code();
    }
  }

  /** The stage-out has brought the target's list up to date. */
  private boolean isListThatACacheHasTaken(String name) {
    return RemovalList.hasItsName(name) && isOfCache(ArchivePaths.parent(name) + "/.");
  }

  /** A directory that evicts removes files without the job. */
  private boolean mayBeEvicted(String name) throws SystemCallException {
    String parent = ArchivePaths.parent(name);
    Boolean known = evicting.get(parent);
    if (known == null) {
      Path directory = Path.of(request.from() + RawNames.shown(parent.substring(1)));
      boolean isThere =
          parent.equals(".") || Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS);
      known =
          isThere ? EvictionAttributes.evictingAbove(directory).isPresent() : mayBeEvicted(parent);
      evicting.put(parent, known);
    }
    return known;
  }
}
