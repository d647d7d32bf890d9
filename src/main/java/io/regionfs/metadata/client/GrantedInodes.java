package io.regionfs.metadata.client;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.client.CachedInode.Place;
import io.regionfs.metadata.client.PackedFiles.Packed;
import java.util.Iterator;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The cached inodes that the leader of one term has granted. {@link NodeCache} replaces the whole
 * object to drop everything. Evictions bound its size. Reading takes no lock; the map makes sure
 * that only one thread at a time changes an inode.
 *
 * <p>Listed sealed files are in {@link PackedFiles}, and here only while they are in use.
 */
final class GrantedInodes {
  /** An eviction frees this fraction (1/16) of the cache. */
  private static final int EVICTED_PART = 16;

  /** So many packed files stay unpacked, for the further requests of the programs that use them. */
  private static final int MOST_UNPACKED = 512;

  private final PackedFiles packed;
  private final int era;
  private final AtomicLongArray unpacked = new AtomicLongArray(MOST_UNPACKED);
  private final AtomicInteger nextUnpacked = new AtomicInteger();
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
   * @param era larger than that of the objects before this one
   */
  GrantedInodes(long term, long mostInodes, long mostWeight, PackedFiles packed, int era) {
    this.packed = packed;
    this.era = era;
    this.term = term;
    this.mostInodes = mostInodes;
    this.mostWeight = mostWeight;
  }

  long term() {
    return term;
  }

  long size() {
    return inodes.mappingCount() + packed.size();
  }

  int era() {
    return era;
  }

  /** Whether new inodes are about to push out others. */
  boolean isCrowded() {
    return inodes.mappingCount() > mostInodes / 8 * 7
        || weight.get() > mostWeight / 8 * 7
        || packed.isCrowded();
  }

  @Nullable CachedInode get(long inode) {
    CachedInode known = inodes.get(inode);
    if (known != null || leased(inode) == null) {
      return known;
    }
    long oldest =
        unpacked.getAndSet(Math.floorMod(nextUnpacked.getAndIncrement(), MOST_UNPACKED), inode);
    if (leased(oldest) != null) {
      evict(oldest);
    }
    CachedInode made = inodes.computeIfAbsent(inode, id -> counted(unpack(id)));
    if (isFull()) {
      evict();
    }
    return made;
  }

  private @Nullable CachedInode counted(@Nullable CachedInode added) {
    weight.addAndGet(added == null ? 0 : added.weight());
    return added;
  }

  private @Nullable Packed leased(long inode) {
    Packed file = packed.find(inode);
    return file != null && file.era() == era ? file : null;
  }

  private @Nullable CachedInode unpack(long inode) {
    Packed file = leased(inode);
    if (file == null) {
      return null;
    }
    CachedInode made = new CachedInode();
    file.page().unpack(file.index(), made);
    return made;
  }

  /** The packed file must not show an earlier access time than this object has. */
  private void packAccessTime(@Nullable CachedInode cached) {
    Attributes latest = cached == null ? null : cached.attributes();
    Packed file = latest == null ? null : leased(latest.inode().value());
    if (latest != null && file != null) {
      file.page().putAccessTime(file.index(), latest);
    }
  }

  /** As {@link #fill}, for a sealed file of a listing. */
  void fillPacked(PackedPage page, int index, BooleanSupplier may) {
    inodes.compute(
        page.inode(index),
        (id, known) -> {
          if (!may.getAsBoolean()) {
            return known;
          }
          CachedInode before = known != null ? known : unpack(id);
          packed.put(page, index, era);
          packAccessTime(before);
          onRemoved(id, known);
          return null;
        });
  }

  private void onRemoved(long inode, @Nullable CachedInode cached) {
    if (cached != null) {
      weight.addAndGet(-cached.weight());
      vacate(cached.place(), inode);
    }
  }

  /** The inode that may have this {@link CachedInode#place}. */
  @Nullable InodeId at(Place place) {
    InodeId known = byPlace.get(place);
    Packed file = known == null ? packed.find(place) : null;
    return file == null ? known : new InodeId(file.page().inode(file.index()));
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
          CachedInode cached =
              known != null ? known : Objects.requireNonNullElseGet(unpack(id), CachedInode::new);
          int before = known == null ? 0 : known.weight();
          Place from = cached.place();
          part.accept(cached);
          packAccessTime(cached);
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
          CachedInode changed = cached != null ? cached : unpack(id);
          change.accept(changed);
          packAccessTime(changed);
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
          packed.remove(inode);
          onRemoved(inode, cached);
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
          onRemoved(inode, cached);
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
