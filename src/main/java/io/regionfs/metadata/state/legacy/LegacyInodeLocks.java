package io.regionfs.metadata.state.legacy;

import io.regionfs.base.model.LockRanges;
import io.regionfs.metadata.state.records.Fingerprint;
import io.regionfs.metadata.state.records.LockOwner;
import io.regionfs.metadata.state.records.LoggedLocks;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.LockKind;
import io.regionfs.proto.SnapshotLocks;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The logged locks of one inode: the ranges that owners hold, and the waiting requests in the order
 * in which they are granted. {@link LegacyLockCommands} decides whether a request has to wait.
 * Changed only by commands.
 */
final class LegacyInodeLocks implements LoggedLocks {
  /** The number of a request of an earlier process that has not been made again yet. */
  static final long KEPT_PLACE = Long.MAX_VALUE;

  /** Every owner in this map holds at least one range. */
  private final TreeMap<LockOwner, Held> held = new TreeMap<>();

  private final List<FileLock> waiting = new ArrayList<>();

  private static final class Held {
    final LockRanges ranges = new LockRanges();

    /** The process of the owner that locked last. */
    int pid;
  }

  LegacyInodeLocks() {}

  LegacyInodeLocks(SnapshotLocks record) {
    record.getHeldList().forEach(this::hold);
    waiting.addAll(record.getWaitingList());
  }

  static boolean isExclusive(FileLock lock) {
    return lock.getKind() == LockKind.LOCK_KIND_EXCLUSIVE;
  }

  /** Sets the owner's lock on this range, without checking the locks of others. */
  void hold(FileLock lock) {
    Held own = held.computeIfAbsent(LockOwner.of(lock), owner -> new Held());
    own.ranges.set(lock.getFirst(), lock.getLast(), isExclusive(lock));
    own.pid = lock.getPid();
  }

  void release(LockOwner owner, long first, long last) {
    Held own = held.get(owner);
    if (own != null) {
      own.ranges.clear(first, last);
      if (own.ranges.isEmpty()) {
        held.remove(owner);
      }
    }
  }

  /**
   * Releases all bytes of the owner but those of these ranges. Their kinds stay as they are here.
   *
   * @return false if the owner did not have all of them; then it has none now
   */
  boolean keepOnly(LockOwner owner, List<FileLock> kept) {
    Held own = held.get(owner);
    if (own == null) {
      return false;
    }
    LockRanges lacking = new LockRanges();
    LockRanges surplus = new LockRanges();
    surplus.set(0, Long.MAX_VALUE, false);
    for (FileLock lock : kept) {
      if (lock.getFirst() >= 0 && lock.getFirst() <= lock.getLast()) {
        lacking.set(lock.getFirst(), lock.getLast(), false);
        surplus.clear(lock.getFirst(), lock.getLast());
      }
    }
    own.ranges.all().forEach(range -> lacking.clear(range.first(), range.last()));
    if (lacking.isEmpty()) {
      surplus.all().forEach(range -> release(owner, range.first(), range.last()));
    } else {
      held.remove(owner);
    }
    return lacking.isEmpty();
  }

  boolean covers(FileLock lock) {
    Held own = held.get(LockOwner.of(lock));
    return own != null && own.ranges.covers(lock.getFirst(), lock.getLast(), isExclusive(lock));
  }

  boolean hasConflict(FileLock lock) {
    return held.entrySet().stream()
        .anyMatch(other -> conflict(other.getKey(), other.getValue(), lock) != null);
  }

  /** Passes on the owners of all locks that conflict with this one. */
  void conflicting(FileLock lock, Consumer<LockOwner> owners) {
    held.forEach((owner, other) -> {
      if (conflict(owner, other, lock) != null) {
        owners.accept(owner);
      }
    });
  }

  private static LockRanges.@Nullable Range conflict(LockOwner owner, Held other, FileLock lock) {
    boolean another = owner.flock() == lock.getFlock() && !owner.equals(LockOwner.of(lock));
    return another ? other.ranges.find(lock.getFirst(), lock.getLast(), !isExclusive(lock)) : null;
  }

  /**
   * The waiting requests in the order in which they are granted. The caller may change the list.
   */
  List<FileLock> waiting() {
    return waiting;
  }

  /** The waiting request with this number, or null. */
  @Nullable FileLock waiting(LockOwner owner, long request) {
    for (FileLock wait : waiting) {
      if (wait.getRequest() == request && LockOwner.of(wait).equals(owner)) {
        return wait;
      }
    }
    return null;
  }

  /** The place that is kept for this request of an earlier process, or null. */
  @Nullable FileLock keptPlace(FileLock request) {
    for (FileLock wait : waiting) {
      if (wait.getRequest() == KEPT_PLACE && asksTheSame(wait, request)) {
        return wait;
      }
    }
    return null;
  }

  static boolean asksTheSame(FileLock one, FileLock other) {
    return LockOwner.of(one).equals(LockOwner.of(other))
        && one.getKind() == other.getKind()
        && one.getFirst() == other.getFirst()
        && one.getLast() == other.getLast();
  }

  /** The owners at this node that hold locks or wait for them. */
  List<LockOwner> ownersOf(int node) {
    List<LockOwner> owners = new ArrayList<>();
    Iterator<LockOwner> from =
        held.tailMap(new LockOwner(node, Long.MIN_VALUE, false)).keySet().iterator();
    LockOwner next = from.hasNext() ? from.next() : null;
    while (next != null && next.node() == node) {
      owners.add(next);
      next = from.hasNext() ? from.next() : null;
    }
    for (FileLock wait : waiting) {
      if (wait.getNode() == node && !owners.contains(LockOwner.of(wait))) {
        owners.add(LockOwner.of(wait));
      }
    }
    return owners;
  }

  boolean isEmpty() {
    return held.isEmpty() && waiting.isEmpty();
  }

  /** The number of ranges and of waiting requests. */
  int size() {
    int size = waiting.size();
    for (Held one : held.values()) {
      size += one.ranges.size();
    }
    return size;
  }

  private static FileLock message(long inode, LockOwner owner, int pid, LockRanges.Range range) {
    return FileLock.newBuilder()
        .setInode(inode)
        .setNode(owner.node())
        .setOwner(owner.number())
        .setFlock(owner.flock())
        .setKind(range.exclusive() ? LockKind.LOCK_KIND_EXCLUSIVE : LockKind.LOCK_KIND_SHARED)
        .setFirst(range.first())
        .setLast(range.last())
        .setPid(pid)
        .build();
  }

  @Override
  public SnapshotLocks record(long inode) {
    SnapshotLocks.Builder record = SnapshotLocks.newBuilder();
    held.forEach((owner, one) ->
        one.ranges.all().forEach(range -> record.addHeld(message(inode, owner, one.pid, range))));
    return record.addAllWaiting(waiting).build();
  }

  @Override
  public void addTo(Fingerprint print) {
    held.forEach((owner, one) -> {
      print.add(owner.node()).add(owner.number()).add(owner.flock()).add(one.pid);
      for (LockRanges.Range range : one.ranges.all()) {
        print.add(range.first()).add(range.last()).add(range.exclusive());
      }
    });
    for (FileLock wait : waiting) {
      print.add(wait.getNode()).add(wait.getOwner()).add(wait.getFlock()).add(wait.getPid());
      print.add(wait.getFirst()).add(wait.getLast()).add(isExclusive(wait)).add(wait.getRequest());
    }
  }
}
