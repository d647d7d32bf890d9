package io.regionfs.fs.fuse.races;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.fuse.protocol.NodeIds;
import io.regionfs.fs.fuse.protocol.Opcode;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.races.KernelDirectories.Move;
import io.regionfs.fs.fuse.races.KernelDirectories.Place;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the node id with which a LOOKUP is answered. That is the inode's number, unless another
 * host has moved the inode and the kernel would go wrong with it: in {@link RenameRaces}, or as
 * follows.
 *
 * <p>A directory has one dentry. If a LOOKUP finds the directory under another parent, the kernel
 * moves the dentry, and with it working directories and mounts. But it only tries the locks for
 * that, and fails with ESTALE if any thread, also the calling one, renames across directories. So
 * only a call that the kernel would repeat gets the directory's own number. A request about the
 * directory then shows that the dentry has moved. Every other call, and the repetition, gets a
 * substitute, which needs no lock.
 *
 * <p>Thread-safe. Source: d_splice_alias and __d_unalias in fs/dcache.c.
 */
public final class Lookups {
  private static final long LONGEST = RepeatedCalls.LONGEST.toNanos();
  private static final int FIRST_SWEEP = 1_024;

  /** After so long without a rename, the locks are probably free for a call that is not known. */
  private static final long QUIET = Duration.ofSeconds(1).toNanos();

  /**
   * What a LOOKUP has found.
   *
   * @param mark of the parent, from before the filesystem was asked
   */
  public record Answer(Place place, long mark, long askedAt, Attributes found) {
    boolean isDirectory() {
      return found.type() == FileType.DIRECTORY;
    }
  }

  /**
   * @param cacheable whether the kernel may cache name and attributes as usual
   */
  public record Choice(InodeId nodeId, boolean cacheable) {}

  private enum Told {
    FOUND,
    /** The kernel was left to move a dentry. */
    MOVED,
    ABSENT,
    STALE
  }

  /**
   * A thread whose last request was a LOOKUP.
   *
   * @param last null after an error
   * @param nodeId that of the last answer
   * @param before the answer for another name that came directly before
   */
  private record Trail(
      Place place,
      Told told,
      @Nullable Answer last,
      @Nullable InodeId nodeId,
      @Nullable Answer before,
      long time) {}

  private final KernelDirectories directories;
  private final RenameRaces races;
  private final EstaleRetries retries;
  private final Map<Integer, Trail> trails = new ConcurrentHashMap<>();
  private final AtomicInteger serial = new AtomicInteger();
  private final long started = System.nanoTime();
  private volatile int sweepAt = FIRST_SWEEP;
  private volatile long renamedAt = started - QUIET;

  /** For a while after a restart: the threads whose source cannot be from the earlier process. */
  private volatile @Nullable Set<Integer> seen;

  /**
   * @param inherited whether an earlier process has served the mount
   */
  public Lookups(
      KernelDirectories directories, RenameRaces races, EstaleRetries retries, boolean inherited) {
    this.directories = directories;
    this.races = races;
    this.retries = retries;
    this.seen = inherited ? ConcurrentHashMap.newKeySet() : null;
  }

  /** Is shown each request before its handler. */
  public void onRequest(int opcode, Request in) {
    switch (opcode) {
      case Opcode.READ, Opcode.WRITE, Opcode.RELEASE, Opcode.RELEASEDIR -> {}
      case Opcode.FORGET, Opcode.BATCH_FORGET, Opcode.INTERRUPT -> {}
      case Opcode.LOOKUP -> confirmMove(in, trails.get(in.thread()));
      default -> {
        Trail trail = trails.remove(in.thread());
        confirmMove(in, trail);
        leave(in.thread(), trail);
        switch (opcode) {
          case Opcode.RENAME, Opcode.RENAME2, Opcode.UNLINK, Opcode.RMDIR ->
              races.onLocked(in.nodeId());
          default -> {}
        }
        if (opcode == Opcode.RENAME || opcode == Opcode.RENAME2) {
          renamedAt = System.nanoTime();
        }
        if ((opcode == Opcode.OPEN || opcode == Opcode.SETATTR)
            && NodeIds.isFileSubstitute(in.nodeId())) {
          races.beforeReopen(in.node());
          throw new FsException(Errno.ESTALE, "pages and size belong to the file's own node id");
        }
      }
    }
  }

  private void confirmMove(Request in, @Nullable Trail trail) {
    if (trail != null
        && trail.told == Told.MOVED
        && trail.last != null
        && trail.last.found.inode().equals(in.nodeId())) {
      directories.onMoved(trail.place, in.nodeId());
      retries.onNotRestarted(in.thread());
    }
  }

  private boolean isEarly(long time) {
    return time - started < LONGEST;
  }

  /** The thread has gone on to something else. */
  private void leave(int thread, @Nullable Trail trail) {
    if (trail != null && trail.told == Told.ABSENT && trail.before == null) {
      retries.onSourceAbsent(thread);
    }
    Set<Integer> threads = seen;
    if (threads != null && !isEarly(System.nanoTime())) {
      seen = null;
    } else if (threads != null) {
      threads.add(thread);
    }
  }

  /** A LOOKUP has found no such name. */
  public void onAbsent(int thread, Place place) {
    Answer before = advance(thread, place);
    directories.onVacated(place);
    record(thread, new Trail(place, Told.ABSENT, null, null, before, System.nanoTime()));
  }

  /**
   * @throws FsException the answer instead of the inode, which the kernel may not cache
   */
  public Choice choose(int thread, Answer answer) {
    Answer before = advance(thread, answer.place);
    Choice choice =
        switch (judge(thread, answer, before)) {
          case AS_FOUND -> answer.isDirectory() ? forDirectory(thread, answer) : forFile(answer);
          case SUBSTITUTE -> substitute(thread, answer, false);
          case SHARED_SUBSTITUTE -> substitute(thread, answer, true);
          case ABSENT -> {
            onAbsent(thread, answer.place);
            throw new FsException(Errno.ENOENT, "the source of the rename has changed");
          }
          case RESTART -> {
            races.beforeRestart(thread, answer.place);
            directories.onVacated(answer.place);
            record(
                thread, new Trail(answer.place, Told.STALE, null, null, null, System.nanoTime()));
            throw new FsException(Errno.ESTALE, "the source of the rename has changed");
          }
        };
    Told told = choice.cacheable || NodeIds.isSubstitute(choice.nodeId) ? Told.FOUND : Told.MOVED;
    record(thread, new Trail(answer.place, told, answer, choice.nodeId, before, answer.askedAt));
    return choice;
  }

  /** For a walk of this node itself, which renames nothing and keeps nothing open. */
  public Choice chooseForNode(Answer answer) {
    if (!answer.isDirectory()) {
      return forFile(answer);
    }
    InodeId placed = directories.onFound(answer.place, answer.found.inode());
    return placed == null
        ? directorySubstitute(answer, true)
        : new Choice(placed, !NodeIds.isSubstitute(placed));
  }

  private RenameRaces.Verdict judge(int thread, Answer answer, @Nullable Answer before) {
    Trail trail = trails.get(thread);
    if (trail != null
        && trail.told == Told.STALE
        && trail.place.equals(answer.place)
        && races.hasIgnoredRestart(answer.place, trail.time)) {
      return RenameRaces.Verdict.RESTART;
    }
    Set<Integer> threads = seen;
    return races.judge(
        thread,
        answer,
        before,
        threads != null && isEarly(answer.askedAt) && !threads.contains(thread));
  }

  private Choice forFile(Answer answer) {
    directories.onVacated(answer.place);
    return new Choice(answer.found.inode(), true);
  }

  private Choice forDirectory(int thread, Answer answer) {
    InodeId directory = answer.found.inode();
    InodeId placed = directories.onFound(answer.place, directory);
    if (placed != null) {
      return new Choice(placed, !NodeIds.isSubstitute(placed));
    }
    SystemCall call = SystemCall.onceAsleep(thread);
    // These calls hold locks themselves, and those that make a name are not repeated.
    boolean changesNames = call.changesNames();
    boolean risky = !call.isKnown() && (thread == 0 || answer.askedAt - renamedAt < QUIET);
    Move move =
        changesNames || risky || !retries.mayRestart(thread)
            ? Move.IMPOSSIBLE
            : directories.beginMove(answer.place, directory);
    if (move == Move.ATTEMPTED) {
      retries.onMaybeRestarted(thread);
    }
    return move == Move.IMPOSSIBLE
        ? directorySubstitute(answer, changesNames)
        : new Choice(directory, false);
  }

  private Choice directorySubstitute(Answer answer, boolean temporary) {
    return new Choice(directories.substitute(answer.place, answer.found.inode(), temporary), false);
  }

  /**
   * A file keeps the substitute that the thread has just got for the same name.
   *
   * @param shared also for another name
   */
  private Choice substitute(int thread, Answer answer, boolean shared) {
    if (answer.isDirectory()) {
      return directorySubstitute(answer, SystemCall.onceAsleep(thread).changesNames());
    }
    directories.onVacated(answer.place);
    InodeId inode = answer.found.inode();
    Trail trail = trails.get(thread);
    InodeId last =
        trail != null && (shared || trail.place.equals(answer.place)) ? trail.nodeId : null;
    if (last != null && NodeIds.isSubstitute(last) && NodeIds.inode(last).equals(inode)) {
      return new Choice(last, false);
    }
    return new Choice(NodeIds.fileSubstitute(inode, serial.getAndIncrement()), false);
  }

  /** The thread looks up a name. Returns what it has found under another one directly before. */
  private @Nullable Answer advance(int thread, Place next) {
    Trail trail = trails.get(thread);
    if (trail == null || thread == 0) {
      return null;
    }
    if (trail.place.equals(next)) {
      return trail.before; // the kernel asks twice for a name whose dentry was outdated
    }
    leave(thread, trail);
    return trail.last;
  }

  /** Also drops the trails of threads that have probably ended. */
  private void record(int thread, Trail trail) {
    if (trails.put(thread, trail) == null && trails.size() > sweepAt) {
      trails.values().removeIf(old -> trail.time - old.time > LONGEST);
      sweepAt = Math.max(FIRST_SWEEP, 2 * trails.size());
    }
  }
}
