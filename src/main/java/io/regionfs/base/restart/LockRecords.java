package io.regionfs.base.restart;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.LockRanges;
import io.regionfs.base.restart.RecordTable.Kind;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * The locks of this host's programs. A range is recorded after the metadata service has granted it,
 * and its record is removed before the service hears of its release. So the next process may claim
 * all recorded ranges that are not marked as lost. Requests that wait are recorded too, so that
 * they keep their places. Safe for use by many threads.
 */
public final class LockRecords {
  private static final int FLOCK = 1;
  private static final int EXCLUSIVE = 2;
  private static final int LOST = 4;

  private final RecordTable table;
  private final List<Integer> inherited;
  private final List<Integer> inheritedWaits;

  @GuardedBy("this")
  private final Map<Owner, Held> held = new HashMap<>();

  /** An owner of locks in one file, as in {@code fs.LockRequest}. */
  public record Owner(InodeId inode, long number, boolean flock) {}

  /**
   * @param handle of an open file through which the owner has taken a lock
   * @param lost with the node's lease
   */
  public record Lock(long handle, Owner owner, LockRanges.Range range, int pid, boolean lost) {}

  /**
   * @param place in the leader's queue; 0: not known
   */
  public record Wait(Owner owner, LockRanges.Range range, long place) {}

  private static final class Held {
    final LockRanges ranges = new LockRanges();
    final Set<Long> handles = new HashSet<>(2);

    /** The records of each range, by its first byte. */
    final TreeMap<Long, Map<Lock, Integer>> slots = new TreeMap<>();

    int pid;
    boolean lost;
  }

  LockRecords(RecordTable table) {
    this.table = table;
    this.inherited = table.all(Kind.LOCK);
    this.inheritedWaits = table.all(Kind.LOCK_WAIT);
  }

  /**
   * The locks that an earlier process has left. Each that is still held must be {@link #taken}
   * again.
   */
  public synchronized List<Lock> inherited() {
    return inherited.stream().map(this::read).toList();
  }

  private Lock read(int slot) {
    long flags = table.get(slot, 3);
    return new Lock(
        table.get(slot, 0),
        new Owner(new InodeId(table.get(slot, 1)), table.get(slot, 2), (flags & FLOCK) != 0),
        new LockRanges.Range(table.get(slot, 4), table.get(slot, 5), (flags & EXCLUSIVE) != 0),
        (int) table.get(slot, 6),
        (flags & LOST) != 0);
  }

  private Wait readWait(int slot) {
    Lock asked = read(slot);
    return new Wait(asked.owner, asked.range, table.get(slot, 6));
  }

  private int write(Kind kind, Lock lock, long lastField) {
    long flags =
        (lock.owner.flock ? FLOCK : 0)
            | (lock.range.exclusive() ? EXCLUSIVE : 0)
            | (lock.lost ? LOST : 0);
    return table.add(
        kind,
        lock.handle,
        lock.owner.inode.value(),
        lock.owner.number,
        flags,
        lock.range.first(),
        lock.range.last(),
        lastField);
  }

  /** The inherited locks have been taken again. */
  public synchronized void dropInherited() {
    inherited.forEach(table::remove);
    inherited.clear();
  }

  /** The requests for which an earlier process was waiting. */
  public synchronized List<Wait> inheritedWaits() {
    return inheritedWaits.stream().map(this::readWait).toList();
  }

  /** The kernel has sent the inherited requests again, or never will. */
  public synchronized void dropInheritedWaits() {
    inheritedWaits.forEach(table::remove);
    inheritedWaits.clear();
  }

  /** A request begins to wait. Returns what removes its record. */
  public Runnable waiting(Wait request) {
    int slot =
        write(Kind.LOCK_WAIT, new Lock(0, request.owner, request.range, 0, false), request.place);
    return () -> table.remove(slot);
  }

  public synchronized void taken(Lock lock) {
    Held own = held.computeIfAbsent(lock.owner, owner -> new Held());
    own.ranges.set(lock.range.first(), lock.range.last(), lock.range.exclusive());
    boolean newHandle = own.handles.add(lock.handle);
    own.pid = lock.pid;
    own.lost |= lock.lost;
    rewrite(
        lock.owner,
        own,
        newHandle ? 0 : lock.range.first(),
        newHandle ? Long.MAX_VALUE : lock.range.last());
  }

  public synchronized boolean holdsAny(Owner owner) {
    return held.containsKey(owner);
  }

  public synchronized void lost(Owner owner) {
    Held own = held.get(owner);
    if (own != null) {
      own.lost = true;
      rewrite(owner, own, 0, Long.MAX_VALUE);
    }
  }

  public synchronized void releasing(Owner owner, long first, long last) {
    Held own = held.get(owner);
    if (own != null) {
      own.ranges.clear(first, last);
      rewrite(owner, own, first, last);
      if (own.ranges.isEmpty()) {
        held.remove(owner);
      }
    }
  }

  /**
   * Brings the records of these bytes and of their neighbours up to date. New records come before
   * old ones go, so no byte that stays locked is ever without one.
   */
  private void rewrite(Owner owner, Held own, long first, long last) {
    Long below = own.slots.lowerKey(first);
    long from = below == null ? first : below;
    long to = last == Long.MAX_VALUE ? last : last + 1;
    Map<Long, Map<Lock, Integer>> slots = own.slots.subMap(from, true, to, true);
    Map<Lock, Integer> outdated = new HashMap<>();
    slots.values().forEach(outdated::putAll);
    slots.clear();
    for (LockRanges.Range range : own.ranges.startingIn(from, to)) {
      Map<Lock, Integer> records = new HashMap<>();
      for (long handle : own.handles) {
        Lock lock = new Lock(handle, owner, range, own.pid, own.lost);
        Integer slot = outdated.remove(lock);
        records.put(lock, slot != null ? slot : write(Kind.LOCK, lock, lock.pid));
      }
      slots.put(range.first(), records);
    }
    outdated.values().forEach(table::remove);
  }
}
