package io.regionfs.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.HeapLimit;
import io.regionfs.model.InodeId;
import io.regionfs.posix.MemoryWatch;
import io.regionfs.store.PieceClaim.Reason;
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
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The cached replicas of this host. They borrow the memory that the {@link Budget} has left, and
 * are evicted when regions or {@linkplain MemoryWatch programs} need it. They end with this
 * process.
 *
 * <p>The monitor guards which replicas and pieces exist, and comes before that of a replica.
 * Evicted memory is freed without it, by a thread that may hold the lock of an ordinary region.
 */
public final class CachedReplicas implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(CachedReplicas.class);

  /** How often memory is given to programs that write by passthrough, and so ask nobody. */
  private static final Duration TRIM_PERIOD = Duration.ofMillis(100);

  /** How long a piece that was read ahead waits for its reader. */
  private static final long EXPECTED_NANOS = Duration.ofSeconds(2).toNanos();

  /** For each piece of a replica, so much time passes before an open renews them all again. */
  private static final long RENEWAL_NANOS = 20_000;

  private final LentMemoryOptions options;
  final Fabric fabric;
  private final RegionContext host;

  private final Counts counts =
      new Counts(new LongAdder(), new LongAdder(), new LongAdder(), new LongAdder());
  private final FetchCredit credit = new FetchCredit();
  private final LongAdder evictions = new LongAdder();
  private final Map<InodeId, CachedReplica> replicas = new ConcurrentHashMap<>();

  /** Has all that are held. */
  private final Set<CachedReplica> perhapsHeld = ConcurrentHashMap.newKeySet();

  private final DeferredTask trimmer;
  private final MemoryWatch watch;
  private final MemoryWatch.Share share;

  /**
   * What regions and replicas may have together before they take what programs want. Only replicas
   * obey it.
   */
  private volatile long ceilingBytes = Long.MAX_VALUE / 2;

  @GuardedBy("this")
  private final PagedFiles paged = new PagedFiles(replicas::get);

  private volatile Runnable freeBuffers = () -> {};

  /** The tmpfs of the regions; null if others use it too, and the kernel writes nothing there. */
  private final @Nullable FileStore lentTmpfs;

  private final FileStore sharedTmpfs;

  @GuardedBy("this")
  private final EvictionOrder order =
      new EvictionOrder(() -> Math.min(roomBytes(), roomBesidePages()));

  /** Files whose evicted replica still has the name that a new one would get. */
  @GuardedBy("this")
  private final Set<InodeId> leaving = new HashSet<>();

  @GuardedBy("this")
  private boolean closed;

  /** Null until the first replica is made. */
  private volatile @Nullable CacheMemory memory;

  /** What the replicas have borrowed. */
  private final AtomicLong bytes = new AtomicLong();

  /** Of {@link #bytes}, those that are becoming regions. The budget counts them as such. */
  private final AtomicLong replacedBytes = new AtomicLong();

  /** Of these, the ones whose regions take no further memory. */
  private final AtomicLong linkedBytes = new AtomicLong();

  private volatile long heldBytes;

  private volatile Consumer<CachedReplica> whenEvicted = replica -> {};

  /** What the kernel has given to regions, and the budget does not know yet. */
  private volatile long uncountedBytes;

  /** As in {@link CacheStatus}. */
  public record Counts(
      LongAdder hits, LongAdder misses, LongAdder peerBytes, LongAdder sourceBytes) {}

  CachedReplicas(LentMemoryOptions options, Fabric fabric, RegionContext host) throws IOException {
    this.options = options;
    this.fabric = fabric;
    this.host = host;
    this.watch = new MemoryWatch(host.environment());
    this.share = watch.add(new Watched());
    this.trimmer = new DeferredTask(host.environment(), "cache-trim", this::trim);
    this.lentTmpfs =
        options.files().equals(options.directory()) ? null : Files.getFileStore(options.files());
    MemoryDirectory.deleteCached(options.directory().resolve(MemoryDirectory.CACHED));
    this.sharedTmpfs = Files.getFileStore(options.directory());
    host.budget().reclaimBy(this::reclaim);
    host.budget().checkSpareBy(this::requireSpare);
    host.budget().watchBy(this::requestTrim);
    host.environment().checkAfterEachEvent(this::checkInvariants);
  }

  /** The budget and the order of eviction have exactly the pieces that are not evicted. */
  private synchronized void checkInvariants() {
    if (!closed) {
      all().forEach(CachedReplica::checkInvariants);
      List<CachedPiece> pieces = all().stream().flatMap(one -> one.admitted().stream()).toList();
      assert bytes.get() == bytesOf(pieces) && order.hasExactly(pieces) : bytes + " bytes";
    }
  }

  /** Replicas are the first to give way. The watch closes with this object. */
  public MemoryWatch watch() {
    return watch;
  }

  private final class Watched implements MemoryWatch.Cache {
    @Override
    public @Nullable FileStore sharedTmpfs() {
      CacheMemory made = memory;
      return (made == null ? lentTmpfs == null : made.isInLentDirectory()) ? sharedTmpfs : null;
    }

    /** Pieces that are admitted but still awaited have no memory yet. */
    @Override
    public long usedBytes() {
      CacheMemory made = memory;
      return host.budget().usedBytes() + (made == null ? 0 : made.usedBytes()) - linkedBytes.get();
    }

    @Override
    public long droppableBytes() {
      return Math.max(0, bytes.get() - heldBytes);
    }

    @Override
    public void limitTo(long limit) {
      ceilingBytes = limit;
    }

    @Override
    public void shrink() {
      boolean unused = reclaim();
      freeBuffersIfNoRoom();
    }
  }

  /** Sets what frees further memory when evicting all replicas is not enough. */
  public void whenNoRoomIsLeft(Runnable task) {
    freeBuffers = task;
  }

  /** To be called before a decision by {@link #roomBytes}. */
  public void measureRoom() {
    if (share.measureIfDue()) {
      freeBuffersIfNoRoom();
    }
  }

  /**
   * The rule for bytes that RegionFS copies by itself, in a repair, a move or a restore: they get
   * only the memory that a cached replica could get, and so none that programs need.
   *
   * @throws FsException ENOSPC unless so much is spare, if need be after evictions
   */
  public void requireSpare(long more) {
    if (more <= 0) {
      return;
    }
    share.measureIfDue();
    if (more > roomBesidePages() - heldBytes) {
      throw new FsException(
          Errno.ENOSPC,
          "programs on the receiving host need its memory: make room in its memory cgroup and /dev/shm");
    }
  }

  private void freeBuffersIfNoRoom() {
    if (ceilingBytes < host.budget().usedBytes() + heldBytes) {
      freeBuffers.run();
    }
  }

  public @Nullable CachedReplica find(InodeId inode) {
    return replicas.get(inode);
  }

  /** Null unless the file's replica has this number. */
  public @Nullable LentRegion region(InodeId inode, long number) {
    CachedReplica replica = find(inode);
    return replica != null && replica.number() == number ? replica.region : null;
  }

  public @Nullable LentRegion findWhole(InodeId inode) {
    CachedReplica replica = find(inode);
    return replica != null && replica.isWhole() ? replica.region : null;
  }

  /** For a peer that reads all of a small file. Null unless it has a whole replica here. */
  public @Nullable LentRegion useWhole(InodeId inode) {
    CachedReplica replica = find(inode);
    if (replica == null || !replica.isWhole()) {
      return null;
    }
    onReadByPeer(replica, 0, replica.lengthOf(0));
    return replica.region;
  }

  /** Null if the region is no cached replica. */
  @Nullable SlotTable slotsOf(LentRegion region) {
    CacheMemory made = memory;
    return made != null && made.has(region) ? made.slots() : null;
  }

  public Collection<CachedReplica> all() {
    return replicas.values();
  }

  /** Adds a listener, which runs under the monitor, and must not wait. */
  public void whenEvicted(Consumer<CachedReplica> listener) {
    whenEvicted = whenEvicted.andThen(listener);
  }

  public Counts counts() {
    return counts;
  }

  public FetchCredit credit() {
    return credit;
  }

  /** A program has opened the file. The kernel or a peer may read a whole replica unseen. */
  public synchronized void onOpened(CachedReplica replica) {
    long now = host.environment().nanos();
    replica.usedNanos = now;
    long pause = CachedReplica.pieceAt(replica.file().size() - 1) * RENEWAL_NANOS;
    if (replica.isWhole() && now - replica.renewedNanos >= pause) {
      replica.renewedNanos = now;
      replica.admitted().forEach(order::used);
    }
  }

  /** So many bytes of a piece were of use. */
  public synchronized void onRead(CachedReplica replica, int index, int length) {
    CachedPiece piece = replica.piece(index);
    if (piece != null) {
      piece.unreadBytes = Math.max(0, piece.unreadBytes - length);
      order.used(piece);
    }
  }

  /** A host keeps the pieces of a cache for its peers too, but others only for itself. */
  public void onReadByPeer(CachedReplica replica, int index, int length) {
    if (replica.cache() != null) {
      onRead(replica, index, length);
    }
  }

  /** The kernel has read a range into its page cache. {@link #onClosed} has to follow. */
  public void onPaged(Attributes file, long offset, int length) {
    List<Runnable> freeing = new ArrayList<>();
    synchronized (this) {
      CachedReplica reading = find(file.inode());
      boolean goesOn = paged.onPaged(file, offset, length);
      while (goesOn && reading != null && bytes.get() > Math.max(heldBytes, roomBesidePages())) {
        List<CachedPiece> eldest = order.victims(1, one -> false, one -> false);
        CachedPiece victim = eldest.isEmpty() ? null : paged.victim(eldest.get(0), reading);
        goesOn = victim != null && evict(List.of(victim), null, freeing) > 0;
      }
    }
    freeing.forEach(Runnable::run);
  }

  /** No program of this host has the file open or mapped any more. */
  public synchronized void onClosed(Attributes file) {
    paged.onClosed(file);
  }

  private synchronized long roomBesidePages() {
    long room = ceilingBytes - host.budget().usedBytes();
    return room - paged.neededOf(room);
  }

  /** The piece gets its bytes from the origin, so no other host has them. */
  public synchronized void onLoadFromOrigin(CachedReplica replica, int index) {
    CachedPiece piece = replica.piece(index);
    if (piece != null && piece.duplicate) {
      piece.duplicate = false;
      order.reclassified(piece, piece.unreadBytes == 0);
    }
  }

  /**
   * Gives memory to all pieces of the claim, or to none. Other pieces are evicted only if that
   * makes enough room. Returns the file's replica, which is made if there is none.
   *
   * @param cached null unless the file has an origin
   * @return null if the claim is refused
   */
  public @Nullable CachedReplica admit(PieceClaim claim, CachedReplica.@Nullable OfCache cached) {
    List<Runnable> freeing = new ArrayList<>();
    try {
      measureRoom();
      return admit(claim, cached, freeing);
    } catch (IOException | FsException e) {
      LOG.warn("File {} gets no cached copy: {}", claim.file().inode(), e.getMessage());
      return null;
    } finally {
      freeing.forEach(Runnable::run);
      requestTrim();
      share.watch();
    }
  }

  private synchronized @Nullable CachedReplica admit(
      PieceClaim claim, CachedReplica.@Nullable OfCache cached, List<Runnable> freeing)
      throws IOException {
    InodeId inode = claim.file().inode();
    CachedReplica replica = find(inode);
    if (closed
        || (replica == null && (leaving.contains(inode) || HeapLimit.ofProcess().isFull()))
        || !makeRoom(claim, replica, cached != null && !cached.duplicate(), freeing)) {
      return null;
    }
    long now = host.environment().nanos();
    if (replica == null) {
      replica = new CachedReplica(this, claim.file(), cached, memory().newRegion(inode));
      replica.renewedNanos = now;
      replicas.put(inode, replica);
    }
    replica.usedNanos = now;
    if (claim.ticket() != 0) {
      replica.askedForBy(claim.ticket());
    } else if (claim.end() - claim.first() > 1) {
      order.onBatch(CachedReplica.startOf(claim.end() - claim.first()));
    }
    for (int index = claim.first(); index < claim.end(); index++) {
      CachedPiece piece = replica.piece(index);
      if (piece != null) {
        order.used(piece);
        continue;
      }
      piece = replica.admit(index);
      piece.duplicate = cached != null && cached.duplicate();
      piece.unreadBytes = claim.ticket() != 0 ? 0 : replica.lengthOf(index);
      piece.expectedUntilNanos = now + (claim.reason() == Reason.AHEAD ? EXPECTED_NANOS : 0);
      bytes.addAndGet(piece.bytes());
      order.added(piece, claim.ticket() != 0);
    }
    return replica;
  }

  /**
   * @param only whether the pieces would be the cluster's only ones of a file with an origin
   */
  @GuardedBy("this")
  private boolean makeRoom(
      PieceClaim claim, @Nullable CachedReplica own, boolean only, List<Runnable> freeing) {
    long more = 0;
    for (int index = claim.first(); index < claim.end(); index++) {
      CachedPiece piece = own == null ? null : own.piece(index);
      more += piece == null ? Pages.up(CachedReplica.lengthOf(claim.file(), index)) : 0;
      if (more > roomBytes() || (piece != null && piece.is(CachedPiece.State.EVICTED))) {
        return false;
      }
    }
    long needed = more == 0 ? 0 : excessBytes() + more;
    List<CachedPiece> victims = needed <= 0 ? List.of() : victims(claim, needed, only);
    return bytesOf(victims) >= needed
        && (claim.reason() == Reason.NEEDED || credit.covers(victims))
        && evict(victims, own, freeing) >= needed;
  }

  @GuardedBy("this")
  private List<CachedPiece> victims(PieceClaim claim, long needed, boolean only) {
    if (claim.ticket() == 0) {
      long now = host.environment().nanos();
      return claim.reason() == Reason.TOUCHED || needed > bytes.get() - heldBytes
          ? List.of()
          : order.victims(needed, one -> false, one -> one.isExpected(now));
    }
    Predicate<CachedPiece> ofPrefetch = one -> one.replica.ticket() == claim.ticket();
    List<CachedPiece> victims = order.victims(needed, ofPrefetch.or(claim::includes), one -> false);
    return bytesOf(victims) >= needed || !only
        ? victims
        : order.victims(
            needed, ofPrefetch.and(one -> !one.duplicate).or(claim::includes), one -> false);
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

  /** The memory that regions and programs leave to replicas. */
  public long roomBytes() {
    return Math.max(
        0, Math.min(host.budget().limitBytes(), ceilingBytes) - host.budget().usedBytes());
  }

  /** By how much regions and replicas together are too large; negative: what is free. */
  private long excessBytes() {
    return Math.max(
        overBudgetBytes(),
        host.budget().usedBytes() + bytes.get() - linkedBytes.get() - ceilingBytes);
  }

  private long overBudgetBytes() {
    Budget budget = host.budget();
    return budget.usedBytes()
        + uncountedBytes
        + bytes.get()
        - replacedBytes.get()
        - budget.limitBytes();
  }

  static long bytesOf(List<CachedPiece> some) {
    return some.isEmpty() ? 0 : some.stream().mapToLong(CachedPiece::bytes).sum();
  }

  /**
   * Returns the bytes that no longer count. A replica ends with its last piece.
   *
   * @param growing stays even so, because it is about to get another piece
   * @param freeing gets what the caller has to run without the monitor
   */
  @GuardedBy("this")
  private long evict(
      List<CachedPiece> victims, @Nullable CachedReplica growing, List<Runnable> freeing) {
    long freed = 0;
    for (CachedPiece victim : victims) {
      CachedReplica replica = victim.replica;
      boolean first = replica.isWhole() || replica.evictedPieces() == 0;
      if (replica.linked) { // a hole in its file would be one in the region
        long whole = replica.bytes();
        if (!replica.equals(growing) && remove(replica)) {
          freed += whole;
          freeing.add(() -> free(replica));
        }
      } else if (remove(victim)) {
        credit.payFor(victim);
        evictions.add(first ? 1 : 0);
        freed += victim.bytes();
        boolean ended = replica.bytes() == 0 && !replica.equals(growing) && remove(replica);
        freeing.add(ended ? () -> free(replica) : () -> free(victim));
      }
    }
    return freed;
  }

  private synchronized boolean remove(CachedPiece piece) {
    if (!piece.replica.tryEvict(piece)) {
      return false;
    }
    order.removed(piece);
    bytes.addAndGet(-piece.bytes());
    return true;
  }

  private synchronized boolean remove(CachedReplica replica) {
    if (!replica.tryEvict()) {
      return false;
    }
    replicas.remove(replica.inode());
    replica.admitted().forEach(this::remove);
    leaving.add(replica.inode());
    whenEvicted.accept(replica);
    return true;
  }

  /**
   * For a replica that nobody fetches: unless it was used since then, it gives back the memory of
   * awaited pieces, and ends if it has no others.
   */
  public void releaseIfUnused(CachedReplica replica, long sinceNanos) {
    List<CachedPiece> released = new ArrayList<>();
    synchronized (this) {
      if (replica.usedNanos - sinceNanos > 0) {
        return;
      }
      for (CachedPiece piece : replica.admitted()) {
        if (piece.is(CachedPiece.State.ADMITTED) && remove(piece)) {
          released.add(piece);
        }
      }
    }
    if (replica.presentBytes() > 0 || !evict(replica)) {
      released.forEach(this::free);
    }
  }

  private void free(CachedPiece piece) {
    try {
      if (!piece.replica.isEvicted()) {
        piece.replica.free(piece);
      }
    } catch (FsException e) {
      failed(piece.replica, e);
    }
  }

  private void free(CachedReplica replica) {
    try {
      replica.region.drop(Objects.requireNonNull(memory).slots(), false);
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

  /**
   * A piece cannot be fetched, and is not to displace what is cached.
   *
   * @param alone whether others may still come. Its eviction then costs credit, which bounds
   *     further attempts
   */
  public void giveUp(CachedReplica replica, int index, FsException why, boolean alone) {
    replica.failure = why;
    List<Runnable> freeing = new ArrayList<>();
    synchronized (this) {
      CachedPiece piece = replica.piece(index);
      if (alone && piece != null) {
        long unused = evict(List.of(piece), null, freeing);
      } else if (!alone && replica.presentBytes() == 0 && remove(replica)) {
        freeing.add(() -> free(replica));
      }
    }
    freeing.forEach(Runnable::run);
  }

  void failed(CachedReplica replica, FsException why) {
    synchronized (this) {
      replica.admitted().forEach(credit::payFor);
    }
    if (evict(replica)) {
      LOG.warn("File {} gets no cached copy: {}", replica.inode(), why.getMessage());
    }
  }

  /** Evicts the excess. Returns false if held replicas still exceed the budget. */
  private boolean reclaim() {
    if (bytes.get() == 0
        || excessBytes() <= 0
        || (bytes.get() == heldBytes && overBudgetBytes() <= 0)) {
      return true;
    }
    List<Runnable> freeing = new ArrayList<>();
    try {
      synchronized (this) {
        List<CachedPiece> victims;
        do {
          victims = order.victims(excessBytes(), one -> false, one -> false);
        } while (evict(victims, null, freeing) > 0);
        // The uncounted bytes may be old, so they refuse nothing.
        return overBudgetBytes() <= uncountedBytes;
      }
    } finally {
      freeing.forEach(Runnable::run);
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
      share.watch();
      boolean unused = reclaim();
    } catch (IOException | RuntimeException e) {
      LOG.warn("Cached copies are not trimmed now", e);
    }
  }

  void onHoldChanged(CachedReplica replica) {
    perhapsHeld.add(replica);
    trimmer.runWithin(TRIM_PERIOD);
  }

  public void countHeld() {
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
   * Whether a new region can {@linkplain CachedReplica#linkTo share} the replica's memory. A file
   * with holes would take more than its quota counts.
   */
  public boolean canLink(CachedReplica replica) {
    return lentTmpfs == null
        && Objects.requireNonNull(memory).isInLentDirectory()
        && replica.file().allocatedBytes() >= replica.bytes();
  }

  /**
   * Runs a task that gives a region the bytes of a held replica, and then evicts it if it can. The
   * replica does not count against the budget meanwhile, so that a full host can do that, too.
   *
   * @param links whether the task links the replica instead of copying it
   */
  public void replaceByRegion(CachedReplica replica, boolean links, Runnable task) {
    long held = replica.bytes();
    replacedBytes.addAndGet(held);
    linkedBytes.addAndGet(links ? held : 0);
    try {
      task.run();
      replica.setLastCopy(false);
      boolean unused = evict(replica);
    } finally {
      replacedBytes.addAndGet(-held);
      linkedBytes.addAndGet(links ? -held : 0);
    }
  }

  /** Evicts the replica, if any, whose region has lost its file. Returns whether there was one. */
  boolean giveUp(LentRegion region) {
    CachedReplica replica = find(region.inode());
    if (replica == null || !replica.region.equals(region)) {
      return false;
    }
    replica.setLastCopy(false);
    return evict(replica);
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
    watch.close();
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
