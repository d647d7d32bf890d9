package io.regionfs.meta;

import io.regionfs.model.LockRanges;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The locks that this node's programs hold in one file. Not safe for use by several threads. */
final class LockTable {
  /** So they fit into a call, and stay below the service's limit. */
  private static final int MOST_RANGES = 256;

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

  void hold(Lock lock) {
    Held before = held.get(new Owner(lock));
    LockRanges ranges = before == null ? new LockRanges() : before.ranges;
    ranges.set(lock.first(), lock.last(), lock.exclusive());
    held.put(new Owner(lock), new Held(ranges, lock));
  }

  void release(Lock range) {
    held.computeIfPresent(
        new Owner(range),
        (owner, own) -> {
          own.ranges.clear(range.first(), range.last());
          return own.ranges.isEmpty() ? null : own;
        });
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

  boolean isFull() {
    int ranges = 0;
    for (Held own : held.values()) {
      ranges += own.ranges.size();
    }
    return ranges >= MOST_RANGES;
  }

  List<Lock> all() {
    List<Lock> all = new ArrayList<>();
    held.values().forEach(own -> own.ranges.all().forEach(range -> all.add(own.on(range))));
    return all;
  }
}
