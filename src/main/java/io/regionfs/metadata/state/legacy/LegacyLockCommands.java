package io.regionfs.metadata.state.legacy;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.commands.Sessions;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.LockOwner;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.metadata.state.records.Opens;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.proto.EndLocks;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.LockKind;
import io.regionfs.proto.LockMark;
import io.regionfs.proto.LockReply;
import io.regionfs.proto.LockRight;
import io.regionfs.proto.LockState;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Resumed;
import io.regionfs.proto.Resumption;
import io.regionfs.proto.SnapshotLocks;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Up to 0.4.0, locks were commands. A node can lock only inodes that it has open. When its open
 * ends, so do its locks.
 *
 * <p>Waiting requests are granted in the order in which they came:
 *
 * <ul>
 *   <li>A request that conflicts with an earlier one waits behind it, even if no lock that is held
 *       conflicts.
 *   <li>Exception: it goes first if the owner of the earlier request waits for its own owner,
 *       directly or through others. Otherwise both would wait forever.
 *   <li>A request that may not wait is denied where another one would wait.
 *   <li>When another process takes over a node, each request keeps its place until that process
 *       repeats or cancels it. It is not granted meanwhile, because nobody may want it any more.
 * </ul>
 */
final class LegacyLockCommands {
  /**
   * The largest number of ranges and requests of one inode. Each lock command on the inode goes
   * through all of them.
   */
  static final int MOST_PER_INODE = 4_096;

  /** The largest number of ranges and requests of all inodes. */
  static final int MOST = 1_000_000;

  private static final Reply GRANTED = reply(LockState.LOCK_STATE_GRANTED);
  private static final Reply WAITING = reply(LockState.LOCK_STATE_WAITING);
  private static final Reply DENIED = reply(LockState.LOCK_STATE_DENIED);

  private final Inodes inodes;
  private final Nodes nodes;
  private final Sessions sessions;
  private final LegacyLockWaits waitForGraph = new LegacyLockWaits();
  private int total;

  LegacyLockCommands(Inodes inodes, Nodes nodes, Sessions sessions) {
    this.inodes = inodes;
    this.nodes = nodes;
    this.sessions = sessions;
  }

  private static Reply reply(LockState state) {
    return Reply.newBuilder().setLock(LockReply.newBuilder().setState(state)).build();
  }

  private static @Nullable LegacyInodeLocks locksIn(@Nullable Opens opens) {
    return opens == null ? null : (LegacyInodeLocks) opens.locks();
  }

  /** Gives an inode the locks that a snapshot has. */
  void restore(Inode inode, SnapshotLocks record) {
    LegacyInodeLocks locks = new LegacyInodeLocks(record);
    Objects.requireNonNull(inode.opens).setLocks(locks);
    total += locks.size();
    locks.waiting().forEach(wait -> waitForGraph.added(locks, wait));
  }

  private @Nullable LegacyInodeLocks locksOf(long id) {
    Inode inode = total == 0 ? null : inodes.find(id);
    return inode == null ? null : locksIn(inode.opens);
  }

  /** Whether the request is granted or queued already. */
  private boolean has(FileLock lock) {
    LegacyInodeLocks locks = locksOf(lock.getInode());
    return locks != null
        && (locks.covers(lock)
            || locks.waiting(LockOwner.of(lock), lock.getRequest()) != null
            || locks.keptPlace(lock) != null);
  }

  boolean needsNewVerdict(FileLock lock) {
    return lock.getKind() != LockKind.LOCK_KIND_UNLOCK
        && !lock.getBlocked()
        && !has(lock)
        && lock.getMarks() != inodes.lockMarks().fingerprint(lock.getInode());
  }

  /**
   * Turns the locks that an upgraded node has kept into marks. All requests in these files leave
   * the log, which could not tell any more when to grant them.
   */
  void handOver(int node, Resumption kept, Resumed.Builder resumed) {
    for (long id :
        Stream.concat(kept.getLocksList().stream(), kept.getWaitsList().stream())
            .map(FileLock::getInode)
            .distinct()
            .toList()) {
      LegacyInodeLocks locks = locksOf(id);
      if (locks == null || locks.ownersOf(node).isEmpty()) {
        continue;
      }
      Inode inode = inodes.get(id);
      List<FileLock> waits = List.copyOf(locks.waiting());
      waits.forEach(
          wait -> resumed.addWaits(wait.toBuilder().setPlace(resumed.getWaitsCount() + 1L)));
      change(
          inode,
          Objects.requireNonNull(inode.opens),
          locks,
          () -> waits.forEach(wait -> withdraw(locks, wait)));
      endAll(inode, node);
      inodes.lockMarks().add(LockMark.newBuilder().setInode(id).setNode(node).setNumber(1).build());
    }
  }

  /**
   * Whether the file exists, and has neither locks nor a holder of its {@linkplain
   * io.regionfs.metadata.state.records.LockRights right}.
   */
  private boolean isUnlocked(long id) {
    Inode inode = inodes.find(id);
    return inode != null
        && (inode.opens == null || inode.opens.locks() == null)
        && inodes.lockRights().holder(id) == 0;
  }

  Reply take(LockRight right) {
    if (!nodes.isLiving(right.getNode()) || !isUnlocked(right.getInode())) {
      return DENIED;
    }
    inodes.lockRights().add(right);
    return GRANTED;
  }

  Reply takeBack(LockRight returned) {
    returned.getHeldList().forEach(LegacyLockCommands::check);
    LockRight right = inodes.lockRights().find(returned.getInode());
    if (right != null
        && right.getNode() == returned.getNode()
        && right.getNumber() <= returned.getNumber()) {
      endRight(
          right.getInode(),
          right.getNode(),
          right.getNumber() == returned.getNumber() ? returned.getHeldList() : List.of());
    }
    return FixedReplies.DONE;
  }

  /** Locks need an open, and the node may have the file open only under a lease. */
  private void endRight(long file, int node, List<FileLock> held) {
    inodes.lockRights().remove(file);
    if (!held.isEmpty()) {
      Inode inode = inodes.get(file);
      sessions.begin(inode, node, false);
      Opens opens = Objects.requireNonNull(inode.opens);
      LegacyInodeLocks locks = Objects.requireNonNullElseGet(locksIn(opens), LegacyInodeLocks::new);
      change(inode, opens, locks, () -> held.forEach(locks::hold));
    }
  }

  void endRights(int node, Resumption kept) {
    Map<Long, List<FileLock>> locked =
        kept.getLocksList().stream().collect(Collectors.groupingBy(FileLock::getInode));
    for (long id : inodes.lockRights().of(node)) {
      if (id >= kept.getFirst() && id <= kept.getLast()) {
        endRight(id, node, locked.getOrDefault(id, List.of()));
      }
    }
  }

  Reply run(Operation operation) {
    return switch (operation.getOperationCase()) {
      case LOCK -> lock(operation.getLock());
      case CANCEL_LOCK -> cancel(operation.getCancelLock());
      default -> end(operation.getEndLocks());
    };
  }

  /**
   * Locks or unlocks a range. ENOENT if there is no such inode; ESTALE if the node is not a member
   * or has not opened the inode.
   */
  private Reply lock(FileLock lock) {
    check(lock);
    Inode inode = inodes.get(lock.getInode());
    Opens opens = inode.opens;
    if (!nodes.isLiving(lock.getNode()) || opens == null || !opens.isOpenBy(lock.getNode())) {
      throw new RefusedException(
          Errno.ESTALE, "node " + lock.getNode() + " has not opened inode " + inode.id);
    }
    LegacyInodeLocks locks = locksIn(opens);
    if (lock.getBlocked()) {
      return lock.getRequest() == 0 ? DENIED : WAITING;
    }
    if (lock.getKind() != LockKind.LOCK_KIND_UNLOCK) {
      return acquire(
          inode,
          opens,
          locks == null ? new LegacyInodeLocks() : locks,
          lock.toBuilder().clearMarks().build());
    }
    if (locks != null) {
      LockOwner owner = LockOwner.of(lock);
      change(inode, opens, locks, () -> locks.release(owner, lock.getFirst(), lock.getLast()));
    }
    return GRANTED;
  }

  private static void check(FileLock lock) {
    boolean ordered = lock.getFirst() >= 0 && lock.getFirst() <= lock.getLast();
    boolean known =
        switch (lock.getKind()) {
          case LOCK_KIND_SHARED, LOCK_KIND_EXCLUSIVE, LOCK_KIND_UNLOCK -> true;
          default -> false;
        };
    if (!ordered || !known) {
      throw new RefusedException(Errno.EINVAL, "not a lock");
    }
  }

  private Reply acquire(Inode inode, Opens opens, LegacyInodeLocks locks, FileLock lock) {
    LockOwner owner = LockOwner.of(lock);
    if (lock.getRequest() != 0 && locks.waiting(owner, lock.getRequest()) != null) {
      return WAITING;
    }
    FileLock place = lock.getRequest() == 0 ? null : locks.keptPlace(lock);
    if (place != null) {
      change(inode, opens, locks, () -> replace(locks, place, lock));
      return locks.waiting(owner, lock.getRequest()) == null ? GRANTED : WAITING;
    }
    if (locks.covers(lock)) {
      return GRANTED;
    }
    if (locks.size() >= MOST_PER_INODE || total >= MOST) {
      throw new RefusedException(Errno.ENOLCK, "inode " + inode.id + " has too many locks");
    }
    // flock(2) converts a lock in two steps: it releases the old one first, and others may get
    // theirs in between.
    if (lock.getFlock()) {
      change(inode, opens, locks, () -> locks.release(owner, 0, Long.MAX_VALUE));
    }
    boolean mayWait = lock.getRequest() != 0;
    boolean free = !locks.hasConflict(lock);
    if (free && isItsTurn(locks, lock)) {
      change(inode, opens, locks, () -> locks.hold(lock));
      return GRANTED;
    }
    if (!mayWait) {
      return DENIED;
    }
    if (!lock.getFlock()) {
      locks.conflicting(lock, other -> refuseDeadlock(other, owner));
    }
    change(inode, opens, locks, () -> enqueue(locks, lock));
    return WAITING;
  }

  private void refuseDeadlock(LockOwner holder, LockOwner owner) {
    if (waitForGraph.reaches(holder, owner)) {
      throw new RefusedException(
          Errno.EDEADLK, "the owner of the lock waits for a lock of this owner");
    }
  }

  private void enqueue(LegacyInodeLocks locks, FileLock lock) {
    locks.waiting().add(lock);
    waitForGraph.added(locks, lock);
  }

  private void replace(LegacyInodeLocks locks, FileLock wait, FileLock next) {
    locks.waiting().set(locks.waiting().indexOf(wait), next);
    waitForGraph.removed(wait);
    waitForGraph.added(locks, next);
  }

  /**
   * Whether no earlier request conflicts, apart from those whose owner waits for the owner of this
   * one.
   */
  private boolean isItsTurn(LegacyInodeLocks locks, FileLock lock) {
    for (FileLock earlier : locks.waiting()) {
      if (earlier.equals(lock)) {
        break;
      }
      if (LockOwner.conflict(earlier, lock)
          && !waitForGraph.reaches(LockOwner.of(earlier), LockOwner.of(lock))) {
        return false;
      }
    }
    return true;
  }

  /**
   * Changes the locks of an inode, and then grants the waiting requests that have become possible.
   */
  private void change(Inode inode, Opens opens, LegacyInodeLocks locks, Runnable change) {
    inodes.touch(inode);
    total -= opens.locks() == null ? 0 : locks.size();
    change.run();
    while (grantNext(locks)) {}
    opens.setLocks(locks.isEmpty() ? null : locks);
    total += locks.size();
  }

  private boolean grantNext(LegacyInodeLocks locks) {
    Iterator<FileLock> turns = locks.waiting().iterator();
    while (turns.hasNext()) {
      FileLock next = turns.next();
      if (next.getRequest() != LegacyInodeLocks.KEPT_PLACE
          && !locks.hasConflict(next)
          && isItsTurn(locks, next)) {
        turns.remove();
        waitForGraph.removed(next);
        locks.hold(next);
        return true;
      }
    }
    return false;
  }

  /**
   * Withdraws a waiting request. The reply is GRANTED if the request has got its lock meanwhile.
   */
  private Reply cancel(FileLock lock) {
    check(lock);
    Inode inode = inodes.find(lock.getInode());
    Opens opens = inode == null ? null : inode.opens;
    LegacyInodeLocks locks = locksIn(opens);
    if (inode == null || opens == null || locks == null) {
      return DENIED;
    }
    FileLock numbered =
        lock.getRequest() == LegacyInodeLocks.KEPT_PLACE
            ? null
            : locks.waiting(LockOwner.of(lock), lock.getRequest());
    FileLock wait = numbered != null ? numbered : locks.keptPlace(lock);
    if (wait == null) {
      return locks.covers(lock) ? GRANTED : DENIED;
    }
    change(inode, opens, locks, () -> withdraw(locks, wait));
    return DENIED;
  }

  private void withdraw(LegacyInodeLocks locks, FileLock wait) {
    locks.waiting().remove(wait);
    waitForGraph.removed(wait);
  }

  private Reply end(EndLocks end) {
    Inode inode = inodes.find(end.getInode());
    if (inode != null) {
      end(inode, List.of(LockOwner.of(end)));
    }
    return FixedReplies.DONE;
  }

  /**
   * Ends all locks and requests of a node's owners in an inode. To be called before the node's open
   * ends.
   */
  void endAll(Inode inode, int node) {
    LegacyInodeLocks locks = locksIn(inode.opens);
    if (locks != null) {
      end(inode, locks.ownersOf(node));
    }
  }

  private void end(Inode inode, List<LockOwner> owners) {
    Opens opens = inode.opens;
    LegacyInodeLocks locks = locksIn(opens);
    if (opens == null || locks == null || owners.isEmpty()) {
      return;
    }
    change(
        inode,
        opens,
        locks,
        () -> {
          for (LockOwner owner : owners) {
            waits(locks, owner).forEach(wait -> withdraw(locks, wait));
            locks.release(owner, 0, Long.MAX_VALUE);
          }
        });
  }

  private static List<FileLock> waits(LegacyInodeLocks locks, LockOwner owner) {
    List<FileLock> waits = new ArrayList<>();
    for (FileLock wait : locks.waiting()) {
      if (LockOwner.of(wait).equals(owner)) {
        waits.add(wait);
      }
    }
    return waits;
  }

  /**
   * Withdraws the requests of a node's owners in an inode, and releases what they hold beyond these
   * ranges. An owner that does not hold all of its ranges loses the others, too.
   *
   * @param repeated the requests that keep their places
   * @return the ranges that are still held
   */
  List<FileLock> keepOnly(Inode inode, int node, List<FileLock> kept, List<FileLock> repeated) {
    Opens opens = inode.opens;
    LegacyInodeLocks locks = locksIn(opens);
    List<LockOwner> owners = locks == null ? List.of() : locks.ownersOf(node);
    List<FileLock> held = new ArrayList<>();
    if (opens == null || locks == null || owners.isEmpty()) {
      return held;
    }
    change(
        inode,
        opens,
        locks,
        () -> {
          List<FileLock> granted =
              repeated.stream()
                  .filter(lock -> lock.getNode() == node && locks.covers(lock))
                  .toList();
          for (LockOwner owner : owners) {
            waits(locks, owner).forEach(wait -> keepPlace(locks, wait, repeated));
            List<FileLock> own =
                kept.stream().filter(lock -> LockOwner.of(lock).equals(owner)).toList();
            if (locks.keepOnly(owner, own)) {
              held.addAll(own);
            }
          }
          granted.forEach(request -> keepFirstPlace(locks, request));
        });
    return held;
  }

  private void keepPlace(LegacyInodeLocks locks, FileLock wait, List<FileLock> repeated) {
    if (repeated.stream().noneMatch(request -> LegacyInodeLocks.asksTheSame(request, wait))) {
      withdraw(locks, wait);
    } else if (wait.getRequest() != LegacyInodeLocks.KEPT_PLACE) {
      if (locks.keptPlace(wait) == null) {
        replace(locks, wait, asPlace(wait));
      } else {
        withdraw(locks, wait); // of several threads that ask the same, the first has the place
      }
    }
  }

  /** For a request that was granted while no process could tell its program. */
  private void keepFirstPlace(LegacyInodeLocks locks, FileLock request) {
    if (!locks.covers(request) && locks.keptPlace(request) == null) {
      FileLock place = asPlace(request);
      locks.waiting().add(0, place);
      waitForGraph.added(locks, place);
    }
  }

  private static FileLock asPlace(FileLock request) {
    return request.toBuilder().setRequest(LegacyInodeLocks.KEPT_PLACE).build();
  }
}
