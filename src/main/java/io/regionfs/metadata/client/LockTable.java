package io.regionfs.metadata.client;

import io.regionfs.base.model.LockRanges;
import io.regionfs.metadata.Lock;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.TreeMap;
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
   * @param since when each range was taken or last extended, by its first byte
   */
  private record Held(LockRanges ranges, Lock latest, NavigableMap<Long, OptionalLong> since) {
    /** To be called when these bytes have been released, or locked anew. */
    void forgetTimes(long first, long last) {
      Map.Entry<Long, OptionalLong> cut = since.floorEntry(last);
      since.subMap(first, true, last, true).clear();
      if (cut != null && last != Long.MAX_VALUE && ranges.find(last + 1, last + 1, false) != null) {
        since.putIfAbsent(last + 1, cut.getValue());
      }
    }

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

  /**
   * Returns whether exclusive bytes have become shared.
   *
   * @param nanos the present time; empty if the lock was taken at an unknown one
   */
  boolean hold(Lock lock, OptionalLong nanos) {
    Held before = held.get(new Owner(lock));
    Held own =
        before == null
            ? new Held(new LockRanges(), lock, new TreeMap<>())
            : new Held(before.ranges, lock, before.since);
    held.put(new Owner(lock), own);
    if (own.ranges.covers(lock.first(), lock.last(), lock.exclusive())) {
      return false;
    }
    boolean weakens = !lock.exclusive() && own.ranges.find(lock.first(), lock.last(), true) != null;
    own.ranges.set(lock.first(), lock.last(), lock.exclusive());
    LockRanges.Range merged =
        Objects.requireNonNull(own.ranges.find(lock.first(), lock.last(), false));
    own.forgetTimes(merged.first(), merged.last());
    own.since.put(merged.first(), nanos);
    return weakens;
  }

  /** Returns whether the owner had any of the bytes. */
  boolean release(Lock range) {
    Held own = held.get(new Owner(range));
    if (own == null) {
      return false;
    }
    boolean had = own.ranges.find(range.first(), range.last(), false) != null;
    own.ranges.clear(range.first(), range.last());
    if (own.ranges.isEmpty()) {
      held.remove(new Owner(range));
    } else {
      own.forgetTimes(range.first(), range.last());
    }
    return had;
  }

  /**
   * Since when all bytes of a lock have been held.
   *
   * @param lock one of {@link #all}
   */
  OptionalLong since(Lock lock) {
    Held own = Objects.requireNonNull(held.get(new Owner(lock)));
    return Objects.requireNonNull(own.since.get(lock.first()));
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
