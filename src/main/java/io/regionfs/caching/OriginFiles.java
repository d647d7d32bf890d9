package io.regionfs.caching;

import static java.util.stream.Collectors.toMap;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.BoundedMap;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.Environment;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.caching.disk.DiskCache;
import io.regionfs.memory.ByteCounts;
import io.regionfs.memory.Holes;
import io.regionfs.memory.OriginReader;
import io.regionfs.memory.OriginReader.Range;
import io.regionfs.metadata.Metadata;
import io.regionfs.proto.CacheCounts;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What this host knows of the files that have an origin instead of a home: whether the origin still
 * has their versions, where their holes are, and how often they are used. Safe for use by many
 * threads.
 */
public final class OriginFiles {
  /** How long an open of a file that is partly in memory waits for the origin. */
  private static final Duration CHECK = Duration.ofSeconds(1);

  private static final int MOST_MAPPED_FILES = 4096;

  private final Environment environment;
  private final OriginReader originReader;
  private final Metadata metadata;
  private final CachedCopies cached;
  private final CacheHost host;
  private final FetchPool pool;
  private final @Nullable KeeperDisk disk;
  private final ConfirmedVersions versions = new ConfirmedVersions();
  private final Map<InodeId, Counts> counts = new ConcurrentHashMap<>();

  /** The change time of each top directory when its copies were examined. For the audit only. */
  private Map<InodeId, Instant> examined = Map.of();

  /** The latest check of each cache that its origin has not answered in time. */
  private final Map<InodeId, CompletableFuture<Void>> overdue = new ConcurrentHashMap<>();

  /** Of the files with several pieces that were checked last, the oldest first. */
  @GuardedBy("this")
  private final Map<InodeId, Holes> holes = BoundedMap.lru(MOST_MAPPED_FILES);

  /** Of all sealed files, also those with a home. */
  private final ByteCounts reads = new ByteCounts();

  private record Counts(LongAdder opens, LongAdder misses, LongAdder opened, LongAdder read) {}

  OriginFiles(CacheHost host, FetchPool pool, Keepers keepers) {
    this.environment = host.environment();
    this.originReader = host.origins();
    this.metadata = host.metadata();
    this.cached = host.cached();
    this.host = host;
    this.pool = pool;
    DiskCache own = host.disk();
    this.disk = own == null ? null : new KeeperDisk(environment, originReader, keepers, own);
  }

  @Nullable KeeperDisk disk() {
    return disk;
  }

  /** For a file of one piece. Its open then asks the origin no more than if it were in memory. */
  boolean isOnDisk(InodeId file) {
    return disk != null && disk.hasWhole(file);
  }

  /** How long a read of the file may wait for peers and its origin together. */
  long patienceNanos(Attributes file) {
    Duration timeout = file.hasOrigin() ? originReader.timeout() : null;
    return timeout == null ? Long.MAX_VALUE : timeout.toNanos();
  }

  ConfirmedVersions versions() {
    return versions;
  }

  /** Fails as a read of the origin would. */
  void checkVersion(Attributes file, long since) {
    Duration waited = Duration.ofNanos(environment.nanos() - since);
    if (hasUnknownHoles(file)) {
      onMapped(file.inode(), originReader.prepareAndMap(file.inode(), waited));
    } else if (file.size() <= CachedCopy.PIECE_BYTES
        && originReader.placeOf(file.inode()).keepersByPath()) {
      var _ = originReader.identify(file, waited); // its bytes may be on a disk
    } else {
      originReader.prepare(file.inode(), waited);
    }
  }

  /** Reads this version, except for its holes. Returns false if the range has nothing else. */
  boolean read(Attributes file, Range range, long address, long since) {
    if (file.allocatedBytes() < file.size() && hasUnknownHoles(file)) {
      checkVersion(file, since); // a keeper has not opened the file
    }
    long offset = range.offset();
    ExtentSet data = holesOf(file).dataIn(offset, offset + range.length());
    if (data.bytes() < range.length()) {
      RawMemory.fill(address, range.length(), (byte) 0);
    }
    data.forEach(
        0,
        Long.MAX_VALUE,
        (from, to) ->
            originReader.read(
                file.inode(),
                new Range(from, (int) (to - from), range.until()),
                address + from - offset,
                Duration.ofNanos(environment.nanos() - since)));
    return data.bytes() > 0;
  }

  /** Whether a file that {@link #checkVersion} has refused can be read as one that grows. */
  boolean isGrowing(Attributes file) {
    return originReader.prepareGrowing(file.inode());
  }

  /** Whether {@link #checkVersion} may find some. */
  boolean hasUnknownHoles(Attributes file) {
    return file.hasOrigin()
        && file.size() > CachedCopy.PIECE_BYTES
        && !isMapped(file.inode())
        && !originReader.isBucket(host.cacheOf(file.inode()));
  }

  private synchronized boolean isMapped(InodeId file) {
    return holes.containsKey(file);
  }

  private synchronized void onMapped(InodeId file, Holes found) {
    holes.put(file, found);
  }

  /** As a check of the file's version has found them. None if there was no check. */
  Holes holesOf(Attributes file) {
    if (!file.hasOrigin() || file.size() <= CachedCopy.PIECE_BYTES) {
      return Holes.NONE;
    }
    synchronized (this) {
      return holes.getOrDefault(file.inode(), Holes.NONE);
    }
  }

  /** False while this host waits for an overdue answer of the file's origin. */
  boolean isPrompt(Attributes file) {
    return overdue.isEmpty() || !overdue.containsKey(host.cacheOf(file.inode()));
  }

  /** ESTALE if the origin says soon that it has another version. What is in memory outlasts it. */
  void checkVersionIfReachable(Attributes file, long since) {
    InodeId top = host.cacheOf(file.inode());
    if (overdue.containsKey(top)
        || (versions.isConfirmedAfter(file.inode(), since) && !hasUnknownHoles(file))) {
      return;
    }
    CompletableFuture<Void> check =
        CompletableFuture.runAsync(() -> checkVersion(file, environment.nanos()), pool.demanded());
    try {
      pool.await(
          file.inode(), environment.completeAfter(check.thenApply(done -> true), CHECK, false));
    } catch (FsException e) {
      if (e.errno() != Errno.ENXIO && e.errno() != Errno.ETIMEDOUT) {
        throw e;
      }
    }
    if (!check.isDone()) {
      overdue.put(top, check);
      var _ = check.whenComplete((done, failure) -> overdue.remove(top, check));
    }
  }

  /** Returns the counter of the bytes that are read from the file's cache. */
  LongAdder opened(Attributes file) {
    Counts own = countsOf(host.cacheOf(file.inode()));
    own.opens.increment();
    own.opened.add(file.size());
    return own.read;
  }

  /** What programs have read from caches and from the cached copies of sealed files. */
  public ByteCounts reads() {
    return reads;
  }

  void missed(InodeId file) {
    countsOf(host.cacheOf(file)).misses.increment();
  }

  /** The open goes on to a load, which counts as its miss instead. */
  void takeBackMiss(InodeId file) {
    countsOf(host.cacheOf(file)).misses.decrement();
  }

  private Counts countsOf(InodeId top) {
    return counts.computeIfAbsent(
        top, key -> new Counts(new LongAdder(), new LongAdder(), new LongAdder(), new LongAdder()));
  }

  /** Of all caches together: only the bytes that programs have read, and those from the disk. */
  public CacheCounts.Builder totals() {
    return CacheCounts.newBuilder()
        .setReadBytes(counts.values().stream().mapToLong(own -> own.read.sum()).sum())
        .setDiskReadBytes(disk == null ? 0 : disk.readBytes());
  }

  /** The use of a cache at this host. */
  public CacheCounts counts(InodeId top) {
    return allCounts().getOrDefault(top.value(), CacheCounts.getDefaultInstance());
  }

  /** The same for all caches that this host has used, by their top directories. */
  public Map<Long, CacheCounts> allCounts() {
    Map<Long, CacheCounts.Builder> all = new HashMap<>();
    Function<InodeId, CacheCounts.Builder> of =
        top -> all.computeIfAbsent(top.value(), key -> CacheCounts.newBuilder());
    counts.forEach((top, own) ->
        of.apply(top)
            .setOpens(own.opens.sum())
            .setMisses(own.misses.sum())
            .setOpenedBytes(own.opened.sum())
            .setReadBytes(own.read.sum()));
    originReader.troubles().forEach((top, text) -> of.apply(top).setUnreachable(text));
    if (disk != null) {
      disk.count(of);
    }
    for (CachedCopy copy : cached.all()) {
      InodeId top = copy.cache();
      if (top != null) {
        CacheCounts.Builder one = of.apply(top);
        one.setCachedBytes(one.getCachedBytes() + copy.storedBytes());
      }
    }
    return all.entrySet().stream().collect(toMap(Map.Entry::getKey, one -> one.getValue().build()));
  }

  /**
   * The copies of caches that were refreshed or removed since the last call.
   *
   * @param begun has those that are new since then
   */
  List<CachedCopy> suspects(Collection<CachedCopy> begun) {
    Map<InodeId, Instant> now = new HashMap<>();
    Stream.concat(
            examined.keySet().stream(),
            begun.stream().map(CachedCopy::cache).filter(Objects::nonNull))
        .forEach(top -> now.computeIfAbsent(top, this::changeTime));
    Set<InodeId> changed = new HashSet<>(now.keySet());
    changed.removeIf(top -> Objects.equals(now.get(top), examined.get(top)));
    List<CachedCopy> suspects =
        changed.isEmpty()
            ? List.of()
            : cached.all().stream().filter(copy -> changed.contains(copy.cache())).toList();
    now.values().removeIf(Instant.MAX::equals);
    examined = now;
    return suspects;
  }

  /** {@link Instant#MAX} if the directory is gone. */
  private Instant changeTime(InodeId top) {
    try {
      return metadata.attributes(top).ctime();
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return Instant.MAX;
    }
  }
}
