package io.regionfs.caching;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.BoundedMap;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.Environment;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.caching.disk.Claim;
import io.regionfs.caching.disk.DiskCache;
import io.regionfs.caching.disk.DiskCache.Outcome;
import io.regionfs.caching.disk.PieceKey;
import io.regionfs.memory.OriginReader;
import io.regionfs.memory.OriginReader.Place;
import io.regionfs.memory.OriginReader.Range;
import io.regionfs.proto.CacheCounts;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.Lock;
import java.util.function.Function;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads the pieces that this host keeps through its disk. What the disk lacks is loaded from the
 * origin, and stored. A piece of an earlier cache is used only after the origin has shown this
 * cache's user that version, and only if the file has an identity that lasts. Safe for use by many
 * threads.
 */
final class KeeperDisk {
  private static final int MOST_RECENT_FILES = 16_384;
  private static final int MOST_LOADS = 2;

  private final Environment environment;
  private final OriginReader originReader;
  private final Keepers keepers;
  private final DiskCache disk;

  /** In the keys of the pieces that only this process may use. */
  private final long session;

  /** By their top directories. */
  private final Map<InodeId, OfCache> caches = new ConcurrentHashMap<>();

  /** The least recently used first. */
  @GuardedBy("this")
  private final Map<InodeId, RecentFile> recent = BoundedMap.lru(MOST_RECENT_FILES);

  @GuardedBy("this")
  private Keepers.@Nullable Share share;

  /** When this host's share has last changed. */
  @GuardedBy("this")
  private Instant shareSince = Instant.MIN;

  /** Reads of one piece share its load. */
  private final Map<PieceKey, CompletableFuture<Void>> loading = new ConcurrentHashMap<>();

  /**
   * @param loadNanos the moving average of its loads from the origin; 0: there was none
   */
  private record OfCache(
      Instant began, KnownPieces known, LongAdder readBytes, AtomicLong loadNanos) {
    OfCache(Instant began) {
      this(began, new KnownPieces(), new LongAdder(), new AtomicLong());
    }
  }

  private final class RecentFile {
    final Lock asking = environment.newLock();

    /** As {@link OriginReader#identify}; null until the origin has confirmed the version. */
    volatile @Nullable Long sample;

    volatile boolean missed;
  }

  KeeperDisk(Environment environment, OriginReader originReader, Keepers keepers, DiskCache disk) {
    this.environment = environment;
    this.originReader = originReader;
    this.keepers = keepers;
    this.disk = disk;
    this.session = environment.random().nextLong();
  }

  /**
   * Reads a range within one piece. Returns false if the disk neither has nor wants the piece.
   *
   * @param origin reads a range of the file to an address
   * @param since as in {@link PieceSource#read}
   */
  boolean read(
      Attributes file, Range range, long address, ObjLongConsumer<Range> origin, long since) {
    try {
      Piece piece = new Piece(file, CachedCopy.pieceAt(range.offset()), since);
      return piece.read(range, address)
          || (piece.isWorthLoading(range) && piece.loadOnce(range, address, origin));
    } catch (InterruptedException e) {
      throw FetchPool.interrupted(file.inode(), e);
    }
  }

  /**
   * Returns whether a piece is on the disk in the end. It is loaded if necessary, and written
   * before this returns.
   *
   * @param until as in {@link Range}
   */
  boolean store(Attributes file, int index, long until, ObjLongConsumer<Range> origin) {
    try {
      return new Piece(file, index, environment.nanos()).store(until, origin);
    } catch (InterruptedException e) {
      throw FetchPool.interrupted(file.inode(), e);
    }
  }

  /** Of all caches. */
  long readBytes() {
    return caches.values().stream().mapToLong(cache -> cache.readBytes.sum()).sum();
  }

  private synchronized Claim claim(long lot, Instant began, Keepers.Share now) {
    if (share != null && !share.equals(now)) {
      shareSince = environment.timeOfDay();
    }
    share = now;
    return new Claim(lot, began, shareSince.isAfter(began) ? shareSince : began, now::has);
  }

  /** For a file of one piece: whether its cache has stored or used that. Does not wait. */
  boolean hasWhole(InodeId file) {
    return caches.values().stream().anyMatch(cache -> cache.known.has(file, 0));
  }

  /** Adds this disk's counts to those of the caches. */
  void count(Function<InodeId, CacheCounts.Builder> counts) {
    caches.forEach((top, cache) ->
        counts
            .apply(top)
            .setDiskPieces(cache.known.count())
            .setDiskBytes(cache.known.bytes())
            .setDiskReadBytes(cache.readBytes.sum()));
  }

  private synchronized RecentFile recent(InodeId file) {
    return recent.computeIfAbsent(file, key -> new RecentFile());
  }

  /** The piece of one read. */
  private final class Piece {
    final Attributes file;
    final int index;
    final int length;
    final long since;
    final OfCache cache;
    final RecentFile state;
    final PieceKey key;

    /** Whether the key has the file's sample, so that pieces of two versions are never joined. */
    final boolean sampled;

    Piece(Attributes file, int index, long since) throws InterruptedException {
      Place place = originReader.placeOf(file.inode());
      this.file = file;
      this.index = index;
      this.length = CachedCopy.lengthOf(file, index);
      this.since = since;
      this.state = recent(file.inode());
      this.cache =
          caches.computeIfAbsent(place.cache(), top -> new OfCache(environment.timeOfDay()));
      this.sampled = length < file.size() && !place.bucket();
      String version =
          file.size() + " " + file.mtime() + " " + file.btime() + " " + (sampled ? confirm() : 0);
      this.key = new PieceKey(place.origin(), place.path(), index, version + identityOf(place));
    }

    /** A refresh makes a new inode for each file that may be another one. */
    private String identityOf(Place place) {
      if (place.bucket()) {
        return ""; // the birth time is a hash of the ETag
      }
      return place.identity().lasts()
          ? " " + place.identity().value()
          : " " + session + " " + file.inode().value();
    }

    /** Fails as a read of the origin would. Returns the file's sample. */
    private long confirm() throws InterruptedException {
      state.asking.lockInterruptibly();
      try {
        Long sample = state.sample;
        if (sample == null) {
          sample = originReader.identify(file, Duration.ofNanos(environment.nanos() - since));
          state.sample = sample;
        }
        return sample;
      } finally {
        state.asking.unlock();
      }
    }

    boolean read(Range range, long address) throws InterruptedException {
      int offset = (int) (range.offset() - CachedCopy.startOf(index));
      Outcome outcome = read(new DiskCache.Part(length, offset, range.length()), address, false);
      boolean read = outcome == Outcome.READ || outcome == Outcome.QUEUED;
      cache.readBytes.add(read ? range.length() : 0);
      return read;
    }

    /**
     * @param patient whether a disk that is slow to find nothing is asked all the same
     */
    private Outcome read(DiskCache.Part part, long address, boolean patient)
        throws InterruptedException {
      boolean known = cache.known.has(file.inode(), index);
      Outcome outcome = disk.read(key, part, address, known || patient, cache.loadNanos.get());
      boolean read = outcome == Outcome.READ || outcome == Outcome.QUEUED;
      if (read && !known) {
        var _ = confirm();
      }
      if (outcome == Outcome.ABSENT && known) {
        disk.onLost();
      }
      if (outcome == Outcome.READ || outcome == Outcome.ABSENT) {
        cache.known.set(file.inode(), index, length, read);
      }
      return outcome;
    }

    boolean store(long until, ObjLongConsumer<Range> origin) throws InterruptedException {
      long address = RawMemory.allocate(length);
      try {
        // A queue that programs have filled meanwhile drops the piece.
        for (int loads = 0; !isStored(address); loads++) {
          if (loads == MOST_LOADS || !disk.awaitTaking(cache.loadNanos.get())) {
            return false;
          }
          Range all = new Range(CachedCopy.startOf(index), length, until);
          var _ = loadOnce(all, address, origin);
        }
        return true;
      } finally {
        RawMemory.free(address);
      }
    }

    /** The read also marks the piece as used. */
    private boolean isStored(long scratch) throws InterruptedException {
      disk.awaitWrite(key);
      return read(new DiskCache.Part(length, 0, 1), scratch, true) == Outcome.READ;
    }

    boolean isWorthLoading(Range range) {
      return range.length() == length || (!isPeek(range) && disk.isTaking(cache.loadNanos.get()));
    }

    /** As in {@link PieceAdmission}: the first read of a large file may be all, if it is short. */
    private boolean isPeek(Range range) {
      boolean first = !state.missed;
      state.missed = true;
      return first && !file.isSmall() && range.length() < PieceAdmission.STREAMED_BYTES;
    }

    private void load(long until, long address, ObjLongConsumer<Range> origin) {
      long start = CachedCopy.startOf(index);
      long began = environment.nanos();
      origin.accept(new Range(start, length, Math.max(until, start + length)), address);
      long took = Math.max(1, environment.nanos() - began);
      long usual = cache.loadNanos.updateAndGet(old -> old == 0 ? took : old + (took - old) / 4);
      if (!sampled) {
        state.sample = 0L;
      }
      if (!disk.lagsBehind(usual)) {
        Claim claim = claim(keepers.lotOf(file, index), cache.began, keepers.share());
        var _ =
            disk.write(key, address, length, claim)
                .thenAccept(stored -> cache.known.set(file.inode(), index, length, stored));
      }
    }

    /** Loads the whole piece, also for a part of it, unless another thread has just done that. */
    boolean loadOnce(Range range, long address, ObjLongConsumer<Range> origin)
        throws InterruptedException {
      CompletableFuture<Void> own = new CompletableFuture<>();
      CompletableFuture<Void> other = loading.putIfAbsent(key, own);
      if (other != null) {
        environment.await(other);
        return read(range, address);
      }
      long whole = 0;
      try {
        if ((disk.isQueued(key) || cache.known.has(file.inode(), index)) && read(range, address)) {
          return true;
        }
        if (range.length() == length) {
          load(range.until(), address, origin);
        } else {
          whole = RawMemory.allocate(length);
          load(range.until(), whole, origin);
          RawMemory.copy(
              whole + range.offset() - CachedCopy.startOf(index), address, range.length());
        }
        return true;
      } finally {
        RawMemory.free(whole);
        loading.remove(key);
        own.complete(null);
      }
    }
  }
}
