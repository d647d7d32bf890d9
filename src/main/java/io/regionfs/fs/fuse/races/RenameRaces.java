package io.regionfs.fs.fuse.races;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.protocol.NodeIds;
import io.regionfs.fs.fuse.races.KernelDirectories.Place;
import io.regionfs.fs.fuse.races.Lookups.Answer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the kernel from deciding a rename by two answers that were never true together.
 *
 * <p>The kernel looks up the source, then the target. It returns 0 without a request if both are
 * one inode. It refuses if only one is a directory, or if RENAME_NOREPLACE finds a target. Its
 * locks do not stop another host from changing the source in between. The answer for the target
 * must then lead to RENAME, which the filesystem decides in one step. But two present names of one
 * inode must get one node id, or the kernel demands the permission to replace a file.
 *
 * <p>A LOOKUP does not say what it is for. The source is the thread's preceding request, a name
 * that the kernel had cached, or one of the {@link AnonymousLookups}. The {@link SystemCall} only
 * serves to choose among errors and to avoid needless substitutes. Thread-safe. Source:
 * do_renameat2 and vfs_rename in fs/namei.c.
 */
public final class RenameRaces {
  /** How a LOOKUP that has found an inode is answered. */
  enum Verdict {
    AS_FOUND,
    /** With a node id that the source cannot have. */
    SUBSTITUTE,
    /**
     * With a node id that no cached name has. A source that the thread has just looked up is still
     * true, so the two may share it.
     */
    SHARED_SUBSTITUTE,
    /** ENOENT. Only for what is certainly the target. */
    ABSENT,
    /** ESTALE, on which the kernel looks both names up again. */
    RESTART
  }

  /** A lock that is held for longer may be that of the asking call. */
  private static final Duration OWN_LOCK = Duration.ofMillis(20);

  private static final Duration OTHERS_LOCK = Duration.ofSeconds(2);

  private final AnonymousLookups anonymous = new AnonymousLookups();
  private final FileSystem fileSystem;
  private final KernelCaches caches;
  private final EstaleRetries retries;
  private final KernelDirectories directories;

  public RenameRaces(
      FileSystem fileSystem,
      KernelCaches caches,
      EstaleRetries retries,
      KernelDirectories directories) {
    this.directories = directories;
    this.fileSystem = fileSystem;
    this.caches = caches;
    this.retries = retries;
  }

  /**
   * @param before the answer to the thread's preceding request, if that was a LOOKUP
   * @param resumed whether an earlier process may have answered that request
   */
  Verdict judge(int thread, Answer answer, @Nullable Answer before, boolean resumed) {
    Verdict verdict =
        before != null && mayBeOutdatedSource(before, answer)
            ? afterLookup(thread, before, answer)
            : Verdict.AS_FOUND;
    if (verdict == Verdict.AS_FOUND) {
      verdict = afterLostNames(thread, answer, resumed && thread != 0);
    }
    if (thread == 0) {
      anonymous.add(answer, caches.now());
    }
    return verdict;
  }

  private Verdict afterLostNames(int thread, Answer answer, boolean resumed) {
    InodeId inode = answer.found().inode();
    List<Place> lost = formerPlaces(inode, thread == 0, answer.askedAt());
    lost.removeIf(place ->
        place.equals(answer.place())
            || (!hasOneName(answer) && isNamed(inode, place.parent(), place.name())));
    if (!resumed && lost.isEmpty()) {
      return Verdict.AS_FOUND;
    }
    SystemCall call = SystemCall.onceAsleep(thread);
    if (call.isRenameWith(SystemCall.RENAME_NOREPLACE)) {
      if (bearsRestart(thread, answer)) {
        return Verdict.RESTART;
      }
      if (!lost.isEmpty() && renames(thread, call, lost, answer.place())) {
        return Verdict.ABSENT;
      }
    }
    boolean lostHere =
        lost.stream().anyMatch(place -> place.parent().equals(answer.place().parent()));
    boolean endangered = resumed || !answer.isDirectory() || lostHere;
    if (!endangered || !bearsSubstitute(call, answer)) {
      return Verdict.AS_FOUND;
    }
    // An open gets ESTALE for the substitute of a file, which it survives only once.
    boolean mayFail =
        !call.isKnown() && answer.found().type() == FileType.FILE && !retries.mayRestart(thread);
    // The source may be a hard link that was cached before the loss. Only the locks can tell.
    boolean mayBeLinked = !hasOneName(answer) && !lostHere && !resumed;
    if ((mayFail || mayBeLinked) && awaitUnused(inode, lost, OWN_LOCK)) {
      return Verdict.AS_FOUND;
    }
    return thread == 0 ? Verdict.SUBSTITUTE : Verdict.SHARED_SUBSTITUTE;
  }

  /** Where a call may have found the inode, in directories that may have changed since. */
  private List<Place> formerPlaces(InodeId inode, boolean anonymously, long time) {
    List<Place> places = new ArrayList<>();
    caches.forEachSuspectName(inode, time, (parent, name) -> places.add(new Place(parent, name)));
    if (anonymously) {
      for (Answer earlier : anonymous.of(inode, time)) {
        if (!caches.hasSameNames(earlier.place().parent(), earlier.mark())) {
          places.add(earlier.place());
        }
      }
    }
    return places;
  }

  /** Returns whether it is certain that no rename has one of these lost names as its source. */
  private boolean awaitUnused(InodeId file, List<Place> lost, Duration patience) {
    for (Place place : lost) {
      long began = caches.now();
      if (!caches.awaitUnused(place.parent(), place.name(), file, patience)) {
        return false;
      }
      anonymous.onRenamesEnded(place.parent(), began);
    }
    return true;
  }

  /** Called before the ESTALE for a file's substitute, so that the repeated call gets none. */
  void beforeReopen(InodeId file) {
    List<Place> lost = formerPlaces(file, true, caches.now());
    lost.removeIf(place -> isNamed(file, place.parent(), place.name()));
    var _ = awaitUnused(file, lost, OTHERS_LOCK);
  }

  /** A request has come whose call holds the directory's lock alone, and has done its lookups. */
  void onLocked(InodeId directory) {
    anonymous.onRenamesEnded(directory, caches.now());
  }

  /** Called before the ESTALE of {@link Verdict#RESTART}. */
  void beforeRestart(int thread, Place place) {
    retries.restarts(thread);
    caches.changed(place.parent()); // for hasIgnoredRestart
  }

  /**
   * For the same LOOKUP directly after that ESTALE. If the kernel was revalidating a dentry, it has
   * only dropped that. A new walk would have asked for the parent's attributes first.
   */
  boolean hasIgnoredRestart(Place place, long refusedAt) {
    return caches.lacksAttributesSince(place.parent(), refusedAt);
  }

  private boolean mayBeOutdatedSource(Answer before, Answer answer) {
    return !before.found().inode().equals(NodeIds.inode(answer.place().parent()))
        && !caches.hasSameNames(before.place().parent(), before.mark());
  }

  private Verdict afterLookup(int thread, Answer source, Answer target) {
    SystemCall call = SystemCall.onceAsleep(thread);
    boolean same = source.found().inode().equals(target.found().inode());
    boolean otherType = source.isDirectory() != target.isDirectory();
    boolean certain = areSourceAndTarget(source, target);
    boolean mayRefuse =
        call.isKnown()
            ? call.isRenameWith(SystemCall.RENAME_NOREPLACE)
                || (otherType && call.isRename() && !call.isRenameWith(SystemCall.RENAME_EXCHANGE))
            : certain;
    if (!(same || mayRefuse) || !((same && hasOneName(target)) || hasChanged(source))) {
      return Verdict.AS_FOUND;
    }
    // An unknown call may be an exchange, which fails with ENOENT if it has no target.
    if (mayRefuse && certain && (call.isKnown() || isAbsent(source.place()))) {
      return Verdict.ABSENT;
    }
    if (mayRefuse && bearsRestart(thread, target)) {
      return Verdict.RESTART;
    }
    // The mounts below a directory that has not moved must stay.
    if (mayRefuse
        && (same || !directories.isAt(target.place(), target.found().inode()))
        && renames(thread, call, List.of(source.place()), target.place())) {
      return Verdict.ABSENT;
    }
    // An open looks up only one file, so the kernel has not repeated it yet.
    return same && (certain || bearsSubstitute(call, target))
        ? Verdict.SUBSTITUTE
        : Verdict.AS_FOUND;
  }

  /**
   * A walk checks the permissions of each directory that it enters. Without cached attributes, a
   * GETATTR would have come in between if a new call had begun, or if the first name were a parent.
   */
  private boolean areSourceAndTarget(Answer first, Answer second) {
    return first.found().type() != FileType.SYMLINK
        && caches.lacksAttributesSince(second.place().parent(), first.askedAt())
        && (!first.isDirectory()
            || caches.lacksAttributesSince(first.found().inode(), first.askedAt()));
  }

  /** Whether the call's own arguments show that it renames one of the sources to the target. */
  private boolean renames(int thread, SystemCall call, List<Place> sources, Place target) {
    RenamePaths given = RenamePaths.of(thread, call).orElse(null);
    Path mountPoint = caches.selfMountCalls().mountPoint();
    if (given == null || mountPoint == null) {
      return false;
    }
    DirectoryPaths paths = new DirectoryPaths(fileSystem, directories);
    return sources.stream()
        .flatMap(source -> paths.fromRoot(source).stream())
        .anyMatch(from ->
            paths.fromRoot(target).filter(to -> given.are(mountPoint, from, to)).isPresent());
  }

  /** The directory may be a parent, and an error would detach what is mounted below its dentry. */
  private boolean bearsRestart(int thread, Answer answer) {
    return !directories.isAt(answer.place(), answer.found().inode()) && retries.mayRestart(thread);
  }

  private boolean bearsSubstitute(SystemCall call, Answer answer) {
    if (call.isKnown() && !call.isRename()) {
      return false;
    }
    return switch (answer.found().type()) {
      case FILE, SYMLINK -> true;
      case DIRECTORY -> directories.isBeside(answer.place(), answer.found().inode());
      default -> call.isKnown(); // pipes and sockets belong to the kernel's inode
    };
  }

  private static boolean hasOneName(Answer answer) {
    return answer.isDirectory() || answer.found().links() == 1;
  }

  /** The change time shows an inode that was moved away and back. */
  private boolean hasChanged(Answer answer) {
    Attributes then = answer.found();
    try {
      return !isNamed(then.inode(), answer.place().parent(), answer.place().name())
          || !fileSystem.attributes(then.inode()).ctime().equals(then.ctime());
    } catch (FsException e) {
      rethrowIfAborted(e);
      return true;
    }
  }

  private boolean isNamed(InodeId inode, InodeId parent, Name name) {
    try {
      return fileSystem.inodeOf(NodeIds.inode(parent), name).equals(inode);
    } catch (FsException e) {
      rethrowIfAborted(e);
      return false;
    }
  }

  private boolean isAbsent(Place place) {
    try {
      var _ = fileSystem.inodeOf(NodeIds.inode(place.parent()), place.name());
      return false;
    } catch (FsException e) {
      rethrowIfAborted(e);
      return e.errno() == Errno.ENOENT;
    }
  }

  /** Other errors of one name must not fail the lookup of another. */
  private static void rethrowIfAborted(FsException e) {
    if (e.errno() == Errno.EINTR || e.errno() == Errno.ETIMEDOUT) {
      throw e;
    }
  }
}
