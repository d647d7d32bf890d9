package io.regionfs.meta;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.meta.CachedInode.Place;
import io.regionfs.model.InodeId;
import java.util.Iterator;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The cached inodes that the leader of one term has granted. {@link NodeCache} replaces the whole
 * object to drop everything. Evictions bound its size. Reading takes no lock; the map makes sure
 * that only one thread at a time changes an inode.
 */
final class GrantedInodes {
  /** An eviction frees this fraction (1/16) of the cache. */
  private static final int EVICTED_PART = 16;

  private final long term;
  private final long mostInodes;
  private final long mostWeight;
  private final ConcurrentHashMap<Long, CachedInode> inodes = new ConcurrentHashMap<>();
  private final ConcurrentHashMap<Place, InodeId> byPlace = new ConcurrentHashMap<>();
  private final AtomicLong weight = new AtomicLong();
  private final Object evicting = new Object();

  @GuardedBy("evicting")
  private @Nullable Iterator<Map.Entry<Long, CachedInode>> hand;

  /**
   * @param mostWeight bounds inodes, names and listed entries together
   */
  GrantedInodes(long term, long mostInodes, long mostWeight) {
    this.term = term;
    this.mostInodes = mostInodes;
    this.mostWeight = mostWeight;
  }

  long term() {
    return term;
  }

  long size() {
    return inodes.mappingCount();
  }

  @Nullable CachedInode get(long inode) {
    return inodes.get(inode);
  }

  /** The inode that may have this {@link CachedInode#place}. */
  @Nullable InodeId at(Place place) {
    return byPlace.get(place);
  }

  /**
   * Adds to what is cached of an inode.
   *
   * @param may whether to add it; called while no other thread can fill or remove the inode
   */
  void fill(long inode, Consumer<CachedInode> part, BooleanSupplier may) {
    inodes.compute(
        inode,
        (id, known) -> {
          if (!may.getAsBoolean()) {
            return known;
          }
          CachedInode cached = known == null ? new CachedInode() : known;
          int before = known == null ? 0 : known.weight();
          Place from = cached.place();
          part.accept(cached);
          Place to = cached.place();
          if (to != null && !to.equals(from)) {
            vacate(from, inode);
            byPlace.put(to, new InodeId(inode));
          }
          weight.addAndGet(cached.weight() - before);
          return cached;
        });
    if (isFull()) {
      evict();
    }
  }

  /**
   * Changes an inode without adding to its weight.
   *
   * @param change gets null if the inode is not cached; no other thread can fill it meanwhile
   */
  void update(long inode, Consumer<@Nullable CachedInode> change) {
    inodes.compute(
        inode,
        (id, cached) -> {
          change.accept(cached);
          return cached;
        });
  }

  /**
   * Drops an inode.
   *
   * @param first runs before that, even if the inode is not cached, while no other thread can fill
   *     it
   */
  void remove(long inode, Runnable first) {
    inodes.compute(
        inode,
        (id, cached) -> {
          first.run();
          if (cached != null) {
            weight.addAndGet(-cached.weight());
            vacate(cached.place(), inode);
          }
          return null;
        });
  }

  private void vacate(@Nullable Place place, long inode) {
    if (place != null) {
      byPlace.remove(place, new InodeId(inode));
    }
  }

  private boolean isFull() {
    return inodes.mappingCount() > mostInodes || weight.get() > mostWeight;
  }

  private boolean hasRoom() {
    return inodes.mappingCount() <= mostInodes - mostInodes / EVICTED_PART
        && weight.get() <= mostWeight - mostWeight / EVICTED_PART;
  }

  /**
   * The second-chance algorithm: an inode that was used since the hand last passed it stays for
   * another round.
   */
  private void evict() {
    synchronized (evicting) {
      while (!hasRoom()) {
        if (hand == null || !hand.hasNext()) {
          hand = inodes.entrySet().iterator();
          if (!hand.hasNext()) {
            return;
          }
        }
        Map.Entry<Long, CachedInode> next = hand.next();
        if (!next.getValue().wasUsed()) {
          evict(next.getKey());
        }
      }
    }
  }

  private void evict(long inode) {
    inodes.computeIfPresent(
        inode,
        (id, cached) -> {
          weight.addAndGet(-cached.weight());
          vacate(cached.place(), inode);
          return null;
        });
  }

  void checkInvariants() {
    long sum = 0;
    for (CachedInode cached : inodes.values()) {
      sum += cached.weight();
    }
    assert byPlace.size() <= inodes.size() : "names outlive their leases";
    assert sum == weight.get() && !isFull() : "the cache weighs " + sum + " and counts " + weight;
  }
}
