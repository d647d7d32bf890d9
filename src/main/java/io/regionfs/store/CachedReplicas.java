package io.regionfs.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.model.Attributes;
import io.regionfs.model.FsException;
import io.regionfs.model.HeapLimit;
import io.regionfs.model.InodeId;
import io.regionfs.threads.DeferredTask;
import io.regionfs.verbs.Fabric;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The cached replicas of this host. They borrow the memory that the {@link Budget} has left, and
 * are evicted when regions need it. They end with this process.
 *
 * <p>The monitor guards which replicas exist, and comes before that of a replica. An evicted
 * replica's memory is freed without it, by a thread that may hold the lock of an ordinary region.
 */
public final class CachedReplicas implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(CachedReplicas.class);

  /** How often memory is given to programs that write by passthrough, and so ask nobody. */
  private static final Duration TRIM_PERIOD = Duration.ofMillis(100);

  private final LentMemoryOptions options;
  private final Fabric fabric;
  private final RegionContext host;

  private final Counts counts = new Counts();
  private final LongAdder evictions = new LongAdder();
  private final Map<InodeId, CachedReplica> replicas = new ConcurrentHashMap<>();

  /** Has all that are held. */
  private final Set<CachedReplica> perhapsHeld = ConcurrentHashMap.newKeySet();

  private final DeferredTask trimmer;

  /** The tmpfs of the regions; null if others use it too, and the kernel writes nothing there. */
  private final @Nullable FileStore lentTmpfs;

  @GuardedBy("this")
  private final EvictionOrder order = new EvictionOrder(this::roomBytes);

  /** Files whose evicted replica still has the name that a new one would get. */
  @GuardedBy("this")
  private final Set<InodeId> leaving = new HashSet<>();

  @GuardedBy("this")
  private boolean closed;

  /** Null until the first replica is made. */
  private volatile @Nullable CacheMemory memory;

  /** What the replicas have borrowed. */
  private final AtomicLong bytes = new AtomicLong();

  private volatile long heldBytes;

  /** What the kernel has given to regions, and the budget does not know yet. */
  private volatile long uncountedBytes;

  /** As in {@link CacheStatus}. */
  public record Counts(
      LongAdder hits, LongAdder misses, LongAdder peerBytes, LongAdder sourceBytes) {
    Counts() {
      this(new LongAdder(), new LongAdder(), new LongAdder(), new LongAdder());
    }
  }

  CachedReplicas(LentMemoryOptions options, Fabric fabric, RegionContext host) throws IOException {
    this.options = options;
    this.fabric = fabric;
    this.host = host;
    this.trimmer = new DeferredTask(host.environment(), "cache-trim", this::trim);
    this.lentTmpfs =
        options.files().equals(options.directory()) ? null : Files.getFileStore(options.files());
    MemoryDirectory.deleteCached(options.directory().resolve(MemoryDirectory.CACHED));
    host.budget().reclaimBy(this::reclaim);
    host.budget().watchBy(this::requestTrim);
  }

  public @Nullable CachedReplica find(InodeId inode) {
    return replicas.get(inode);
  }

  /** Null unless the file's replica has this number. */
  public @Nullable LentRegion region(InodeId inode, long number) {
    CachedReplica replica = find(inode);
    return replica != null && replica.number() == number ? replica.region() : null;
  }

  /** Null unless the file has a whole replica here. */
  public @Nullable LentRegion wholeRegion(InodeId inode) {
    CachedReplica replica = find(inode);
    return replica != null && replica.isWhole() ? replica.region() : null;
  }

  /** Null if the region is no cached replica. */
  @Nullable SlotTable slotsOf(LentRegion region) {
    CacheMemory made = memory;
    return made != null && made.has(region) ? made.slots() : null;
  }

  public Collection<CachedReplica> all() {
    return replicas.values();
  }

  public Counts counts() {
    return counts;
  }

  /** A program has opened the file. */
  public synchronized void onOpened(CachedReplica replica) {
    order.used(replica);
  }

  /** The replica gets its bytes from the origin, so no other host has them. */
  public synchronized void onLoadFromOrigin(CachedReplica replica) {
    if (replica.isDuplicate()) {
      replica.setNoDuplicate();
      order.reclassified(replica);
    }
  }

  /**
   * Returns the file's replica, and makes an empty one if there is none. Other replicas are evicted
   * for it only if that makes enough room.
   *
   * @param file sealed, and not empty
   * @param ticket as in {@link CachedReplica#askedForBy}; 0: a program reads the file
   * @param cached null unless the file has an origin
   * @return null if there is no room
   */
  public @Nullable CachedReplica findOrCreate(
      Attributes file, long ticket, CachedReplica.@Nullable OfCache cached) {
    List<CachedReplica> evicted = new ArrayList<>();
    try {
      return findOrCreate(file, ticket, cached, evicted);
    } catch (IOException | FsException e) {
      LOG.warn("File {} gets no cached copy: {}", file.inode(), e.getMessage());
      return null;
    } finally {
      evicted.forEach(this::free);
      requestTrim();
    }
  }

  private synchronized @Nullable CachedReplica findOrCreate(
      Attributes file,
      long ticket,
      CachedReplica.@Nullable OfCache cached,
      List<CachedReplica> evicted)
      throws IOException {
    CachedReplica replica = find(file.inode());
    if (replica == null && mayCreate(file)) {
      long needed = excessBytes() + Pages.up(file.size());
      Predicate<CachedReplica> ofPrefetch = one -> ticket != 0 && one.ticket() == ticket;
      List<CachedReplica> victims = victims(needed, ofPrefetch);
      if (bytesOf(victims) < needed && cached != null && !cached.duplicate()) {
        victims = victims(needed, ofPrefetch.and(one -> !one.isDuplicate()));
      }
      if (bytesOf(victims) >= needed && evict(victims, evicted) >= needed) {
        replica = new CachedReplica(this, file, cached, memory().newRegion(file.inode()));
        replica.askedForBy(ticket);
        bytes.addAndGet(replica.bytes());
        order.added(replica);
        replicas.put(file.inode(), replica);
      }
    }
    if (replica != null && ticket != 0) {
      replica.askedForBy(ticket);
      order.used(replica);
    }
    return replica;
  }

  @GuardedBy("this")
  private boolean mayCreate(Attributes file) {
    return !closed
        && !leaving.contains(file.inode())
        && file.size() <= roomBytes()
        && !HeapLimit.ofProcess().isFull();
  }

  @GuardedBy("this")
  private CacheMemory memory() throws IOException {
    CacheMemory made = memory;
    if (made == null) {
      made = new CacheMemory(options, fabric, host);
      memory = made;
    }
    return made;
  }

  /** The memory that regions leave to replicas. */
  public long roomBytes() {
    return host.budget().limitBytes() - host.budget().usedBytes();
  }

  /** What new replicas can get without an eviction. */
  public long freeBytes() {
    return Math.max(0, -excessBytes());
  }

  /** By how much regions and replicas together exceed the budget; negative: what is free. */
  private long excessBytes() {
    Budget budget = host.budget();
    return budget.usedBytes() + uncountedBytes + bytes.get() - budget.limitBytes();
  }

  /** The first replicas to go, which have so many bytes unless there are no more. */
  @GuardedBy("this")
  private List<CachedReplica> victims(long needed, Predicate<CachedReplica> spared) {
    List<CachedReplica> victims = new ArrayList<>();
    long found = 0;
    for (CachedReplica replica : order.victims()) {
      if (found >= needed) {
        break;
      }
      if (!spared.test(replica) && !replica.isHeld()) {
        victims.add(replica);
        found += replica.bytes();
      }
    }
    return victims;
  }

  private static long bytesOf(Collection<CachedReplica> some) {
    return some.stream().mapToLong(CachedReplica::bytes).sum();
  }

  /**
   * Returns the bytes that no longer count.
   *
   * @param evicted gets the replicas that the caller has to {@link #free}
   */
  @GuardedBy("this")
  private long evict(List<CachedReplica> victims, List<CachedReplica> evicted) {
    long freed = 0;
    for (CachedReplica victim : victims) {
      if (remove(victim)) {
        evicted.add(victim);
        evictions.increment();
        freed += victim.bytes();
      }
    }
    return freed;
  }

  private synchronized boolean remove(CachedReplica replica) {
    if (!replica.tryEvict()) {
      return false;
    }
    replicas.remove(replica.inode());
    order.removed(replica);
    leaving.add(replica.inode());
    bytes.addAndGet(-replica.bytes());
    return true;
  }

  private void free(CachedReplica replica) {
    try {
      replica.region().drop(Objects.requireNonNull(memory).slots(), false);
      synchronized (this) {
        leaving.remove(replica.inode());
      }
    } catch (FsException e) {
      LOG.warn("The cached copy of file {} stays in memory: {}", replica.inode(), e.detail());
    }
  }

  /** Returns false if the replica is held, or was evicted before. */
  public boolean evict(CachedReplica replica) {
    boolean removed = remove(replica);
    if (removed) {
      free(replica);
    }
    return removed;
  }

  void failed(CachedReplica replica, FsException why) {
    if (evict(replica)) {
      LOG.warn("File {} gets no cached copy: {}", replica.inode(), why.getMessage());
    }
  }

  /** Evicts what exceeds the budget. Returns false if held replicas still do. */
  private boolean reclaim() {
    if (bytes.get() == 0 || excessBytes() <= 0) {
      return true;
    }
    List<CachedReplica> evicted = new ArrayList<>();
    try {
      synchronized (this) {
        List<CachedReplica> victims;
        do {
          victims = victims(excessBytes(), one -> false);
        } while (evict(victims, evicted) > 0);
        // The uncounted bytes may be old, so they refuse nothing.
        return excessBytes() <= uncountedBytes;
      }
    } finally {
      evicted.forEach(this::free);
    }
  }

  private void requestTrim() {
    if (bytes.get() > 0 || uncountedBytes > 0) {
      trimmer.runWithin(TRIM_PERIOD);
    }
  }

  /** Runs again while programs can change the memory without a word to this process. */
  private void trim() {
    if (host.budget().hasDirectRegions()) {
      requestTrim();
    }
    try {
      if (lentTmpfs != null && bytes.get() > 0) {
        long used = lentTmpfs.getTotalSpace() - lentTmpfs.getUnallocatedSpace();
        uncountedBytes = Math.max(0, used - host.budget().usedBytes());
      } else {
        uncountedBytes = 0;
      }
      countHeld();
      boolean unused = reclaim();
    } catch (IOException | RuntimeException e) {
      LOG.warn("Cached copies are not trimmed now", e);
    }
  }

  void onHoldChanged(CachedReplica replica) {
    perhapsHeld.add(replica);
    trimmer.runWithin(TRIM_PERIOD);
  }

  private void countHeld() {
    long sum = 0;
    for (CachedReplica replica : List.copyOf(perhapsHeld)) {
      if (!replica.isHeld()) {
        perhapsHeld.remove(replica);
      }
      if (replica.isHeld()) { // perhaps again
        perhapsHeld.add(replica);
        sum += replica.bytes();
        if (replica.isUsedByKernel()) {
          trimmer.runWithin(TRIM_PERIOD); // nobody says when that ends
        }
      }
    }
    heldBytes = sum;
  }

  /** As in {@link CacheStatus}, a moment ago. */
  long heldBytes() {
    return heldBytes;
  }

  /**
   * Runs a task that copies a held replica into a region, and then evicts it if it can. The
   * replica's memory does not count meanwhile, so that a full host can do that, too.
   */
  public void replaceByRegion(CachedReplica replica, Runnable task) {
    bytes.addAndGet(-replica.bytes());
    try {
      task.run();
      replica.setLastCopy(false);
      boolean unused = evict(replica);
    } finally {
      bytes.addAndGet(replica.bytes());
    }
  }

  public CacheStatus status() {
    countHeld();
    return new CacheStatus(
        replicas.size(),
        bytes.get(),
        heldBytes,
        counts.hits.sum(),
        counts.misses.sum(),
        evictions.sum(),
        counts.peerBytes.sum(),
        counts.sourceBytes.sum());
  }

  /** Programs keep what they have open or mapped by passthrough. */
  @Override
  public void close() {
    synchronized (this) {
      closed = true;
    }
    trimmer.close();
    for (CachedReplica replica : all()) {
      replica.evictAnyway();
      free(replica);
    }
    replicas.clear();
    CacheMemory made = memory;
    if (made != null) {
      made.close();
    }
  }
}
