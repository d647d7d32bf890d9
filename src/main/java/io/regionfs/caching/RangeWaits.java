package io.regionfs.caching;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.WantRange;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import java.util.function.BiFunction;
import java.util.function.Predicate;

/**
 * Waits for ranges that peers are still fetching. A connection has few places for calls. If slow
 * files took them all, the calls for other files would time out, and the peer would count as
 * silent. So only some calls wait at a peer, and the others poll. Safe for use by many threads.
 */
final class RangeWaits {
  /** Of the 15 calls that a connection has in flight. */
  static final int MOST_WAITING = 10;

  /** How long such a call waits at the peer: well within the deadline of a call. */
  static final Duration LONGEST_WAIT = Duration.ofSeconds(1);

  private static final long SHORTEST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(2);
  private static final long LONGEST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  private final Environment environment;
  private final BiFunction<NodeId, WantRange, CacheReply> call;
  private final Map<NodeId, Places> places = new ConcurrentHashMap<>();

  RangeWaits(Environment environment, BiFunction<NodeId, WantRange, CacheReply> call) {
    this.environment = environment;
    this.call = call;
  }

  /**
   * Returns when the peer has the range, or after a while.
   *
   * @param waitedNanos how long the caller has asked for the range so far
   */
  CacheReply ask(WantRange range, long waitedNanos) {
    NodeId host = new NodeId(range.getReplica().getNode());
    Places free = places.computeIfAbsent(host, key -> new Places());
    try {
      if (!free.tryTake()) {
        CacheReply now = call.apply(host, range.toBuilder().setAtOnce(true).build());
        long pause = Math.min(SHORTEST_PAUSE_NANOS + waitedNanos / 2, LONGEST_PAUSE_NANOS);
        if (now.getReady() || !free.take(pause)) {
          return now;
        }
      }
    } catch (InterruptedException e) {
      throw FetchPool.interrupted(new InodeId(range.getReplica().getInode()), e);
    }
    try {
      return call.apply(host, range);
    } finally {
      free.giveBack();
    }
  }

  /** Makes a call at once, and tells it whether it may wait at the host. */
  boolean withPlaceIfFree(NodeId host, Predicate<Boolean> call) {
    Places free = places.computeIfAbsent(host, key -> new Places());
    boolean taken = free.tryTake();
    try {
      return call.test(taken);
    } finally {
      if (taken) {
        free.giveBack();
      }
    }
  }

  /** For the calls that wait at one peer. */
  private final class Places {
    private final Lock lock = environment.newLock();
    private final Condition freed = lock.newCondition();
    private int taken;

    boolean tryTake() {
      lock.lock();
      try {
        boolean isFree = taken < MOST_WAITING;
        taken += isFree ? 1 : 0;
        return isFree;
      } finally {
        lock.unlock();
      }
    }

    /** Returns false if none is free within this time. */
    boolean take(long nanos) throws InterruptedException {
      lock.lock();
      try {
        for (long left = nanos; taken == MOST_WAITING; left = freed.awaitNanos(left)) {
          if (left <= 0) {
            return false;
          }
        }
        taken++;
        return true;
      } finally {
        lock.unlock();
      }
    }

    void giveBack() {
      lock.lock();
      try {
        taken--;
        freed.signal();
      } finally {
        lock.unlock();
      }
    }
  }
}
