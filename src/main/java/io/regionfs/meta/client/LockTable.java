package io.regionfs.meta.client;

import io.regionfs.meta.Lock;
import io.regionfs.model.LockRanges;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The locks that this node's programs hold in one file. Not safe for use by several threads. */
final class LockTable {
  private final Map<Owner, Held> held = new LinkedHashMap<>();

  private record Owner(long number, boolean flock) {
    Owner(Lock lock) {
      this(lock.owner(), lock.flock());
    }
  }

  /**
   * @param latest the owner's last request
   */
  private record Held(LockRanges ranges, Lock latest) {
    Lock on(LockRanges.Range range) {
      return new Lock(
          latest.owner(),
          latest.flock(),
          range.exclusive(),
          range.first(),
          range.last(),
          latest.pid());
    }
  }

  private LockRanges rangesOf(Lock lock) {
    Held own = held.get(new Owner(lock));
    return own == null ? new LockRanges() : own.ranges;
  }

  /** Returns whether exclusive bytes have become shared. */
  boolean hold(Lock lock) {
    LockRanges ranges = rangesOf(lock);
    boolean weakens = !lock.exclusive() && ranges.find(lock.first(), lock.last(), true) != null;
    ranges.set(lock.first(), lock.last(), lock.exclusive());
    held.put(new Owner(lock), new Held(ranges, lock));
    return weakens;
  }

  /** Returns whether the owner had any of the bytes. */
  boolean release(Lock range) {
    LockRanges ranges = rangesOf(range);
    boolean had = ranges.find(range.first(), range.last(), false) != null;
    ranges.clear(range.first(), range.last());
    if (ranges.isEmpty()) {
      held.remove(new Owner(range));
    }
    return had;
  }

  /** Whether the owner has this lock, or a stronger one. */
  boolean includes(Lock lock) {
    LockRanges ranges = rangesOf(lock);
    return ranges.covers(lock.first(), lock.last(), true)
        || ranges.covers(lock.first(), lock.last(), lock.exclusive());
  }

  boolean isSplitBy(Lock range) {
    LockRanges.Range met = rangesOf(range).find(range.first(), range.last(), false);
    return met != null && met.first() < range.first() && met.last() > range.last();
  }

  /** The conflicting lock of another owner that begins lowest, or null. */
  @Nullable Lock conflicting(Lock lock) {
    Lock lowest = null;
    for (Held other : held.values()) {
      if (other.latest.flock() == lock.flock() && other.latest.owner() != lock.owner()) {
        LockRanges.Range met = other.ranges.find(lock.first(), lock.last(), !lock.exclusive());
        lowest =
            met != null && (lowest == null || met.first() < lowest.first())
                ? other.on(met)
                : lowest;
      }
    }
    return lowest;
  }

  int size() {
    int ranges = 0;
    for (Held own : held.values()) {
      ranges += own.ranges.size();
    }
    return ranges;
  }

  List<Lock> all() {
    List<Lock> all = new ArrayList<>();
    held.values().forEach(own -> own.ranges.all().forEach(range -> all.add(own.on(range))));
    return all;
  }
}
