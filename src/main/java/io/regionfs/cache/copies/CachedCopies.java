package io.regionfs.cache.copies;

import static io.regionfs.cache.copies.CachedPiece.bytesOf;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.cache.copies.PieceClaim.Reason;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.HeapLimit;
import io.regionfs.model.InodeId;
import io.regionfs.posix.MemoryWatch;
import io.regionfs.store.LentRegion;
import io.regionfs.store.Pages;
import io.regionfs.store.SpareRegion;
import io.regionfs.store.SpareRegions;
import io.regionfs.threads.DeferredTask;
import io.regionfs.threads.Environment;
import java.io.IOException;
import java.nio.file.FileStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The cached copies of this host. They borrow its {@link SpareRegions}, and are evicted when
 * regions or {@linkplain MemoryWatch programs} need it. They end with this process.
 *
 * <p>The monitor guards which copies and pieces exist, and comes before that of a copy. Evicted
 * memory is freed without it, by a thread that may hold the lock of an ordinary region.
 */
public final class CachedCopies implements SpareRegions.Borrower, CachedCopy.Owner {
  private static final Logger LOG = LoggerFactory.getLogger(CachedCopies.class);

  /** How often memory is given to programs that write by passthrough, and so ask nobody. */
  private static final Duration TRIM_PERIOD = Duration.ofMillis(100);

  /** How long a piece that was read ahead waits for its reader. */
  private static final long EXPECTED_NANOS = Duration.ofSeconds(2).toNanos();

  /** For each piece of a copy, so much time passes before an open renews them all again. */
  private static final long RENEWAL_NANOS = 20_000;

  private final Environment environment;
  private final SpareRegions spare;

  private final Counts counts =
      new Counts(new LongAdder(), new LongAdder(), new LongAdder(), new LongAdder());
  private final FetchCredit credit = new FetchCredit();
  private final LongAdder evictions = new LongAdder();
  private final Map<InodeId, CachedCopy> copies = new ConcurrentHashMap<>();

  /** Has all that are held. */
  private final Set<CachedCopy> perhapsHeld = ConcurrentHashMap.newKeySet();

  private final DeferredTask trimmer;

  private final MemoryWatch.Share share;

  /**
   * What regions and copies may have together before they take what programs want. Only copies obey
   * it.
   */
  private volatile long ceilingBytes = Long.MAX_VALUE / 2;

  @GuardedBy("this")
  private final PagedFiles paged = new PagedFiles(copies::get);

  private volatile Runnable freeBuffers = () -> {};

  @GuardedBy("this")
  private final EvictionOrder order =
      new EvictionOrder(() -> Math.min(roomBytes(), roomBesidePages()));

  /** Files whose evicted copy still has the name that a new one would get. */
  @GuardedBy("this")
  private final Set<InodeId> leaving = new HashSet<>();

  @GuardedBy("this")
  private boolean closed;

  /** What the copies have borrowed. */
  private final AtomicLong bytes = new AtomicLong();

  /** Of {@link #bytes}, those that are becoming regions. The budget counts them as such. */
  private final AtomicLong replacedBytes = new AtomicLong();

  /** Of these, the ones whose regions take no further memory. */
  private final AtomicLong linkedBytes = new AtomicLong();

  private volatile long heldBytes;

  private volatile Consumer<CachedCopy> whenEvicted = copy -> {};

  /** What the kernel has given to regions, and the budget does not know yet. */
  private volatile long uncountedBytes;

  /** As in {@link CacheStatus}. */
  public record Counts(
      LongAdder hits, LongAdder misses, LongAdder peerBytes, LongAdder sourceBytes) {}

  /** The memory closes this object. */
  public CachedCopies(SpareRegions spare) {
    this.environment = spare.environment();
    this.spare = spare;
    this.share = spare.watch().add(new Watched()); // the first to give way
    this.trimmer = new DeferredTask(environment, "cache-trim", this::trim);
    spare.lendTo(this);
    environment.checkAfterEachEvent(this::checkInvariants);
  }

  /** The budget and the order of eviction have exactly the pieces that are not evicted. */
  private synchronized void checkInvariants() {
    if (!closed) {
      all().forEach(CachedCopy::checkInvariants);
      List<CachedPiece> pieces = all().stream().flatMap(one -> one.admitted().stream()).toList();
      assert bytes.get() == bytesOf(pieces) && order.hasExactly(pieces) : bytes + " bytes";
    }
  }

  private final class Watched implements MemoryWatch.Cache {
    @Override
    public @Nullable FileStore sharedTmpfs() {
      return spare.sharedTmpfs();
    }

    /** Pieces that are admitted but still awaited have no memory yet. */
    @Override
    public long usedBytes() {
      return spare.regionBytes() + spare.filledBytes() - linkedBytes.get();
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

  /** Sets what frees further memory when evicting all copies is not enough. */
  public void whenNoRoomIsLeft(Runnable task) {
    freeBuffers = task;
  }

  /** To be called before a decision by {@link #roomBytes}. */
  public void measureRoom() {
    if (share.measureIfDue()) {
      freeBuffersIfNoRoom();
    }
  }

  @Override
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
    if (ceilingBytes < spare.regionBytes() + heldBytes) {
      freeBuffers.run();
    }
  }

  public @Nullable CachedCopy find(InodeId inode) {
    return copies.get(inode);
  }

  @Override
  public @Nullable SpareRegion regionOf(InodeId inode) {
    CachedCopy copy = find(inode);
    return copy == null ? null : copy.region;
  }

  @Override
  public Stream<SpareRegion> regions() {
    return all().stream().map(copy -> copy.region);
  }

  public @Nullable LentRegion findWhole(InodeId inode) {
    CachedCopy copy = find(inode);
    return copy != null && copy.isWhole() ? copy.region.lent() : null;
  }

  /** For a peer that reads all of a small file. Null unless it has a whole copy here. */
  public @Nullable LentRegion useWhole(InodeId inode) {
    CachedCopy copy = find(inode);
    if (copy == null || !copy.isWhole()) {
      return null;
    }
    onReadByPeer(copy, 0, copy.lengthOf(0));
    return copy.region.lent();
  }

  public Collection<CachedCopy> all() {
    return copies.values();
  }

  /** Adds a listener, which runs under the monitor, and must not wait. */
  public void whenEvicted(Consumer<CachedCopy> listener) {
    whenEvicted = whenEvicted.andThen(listener);
  }

  public Counts counts() {
    return counts;
  }

  public FetchCredit credit() {
    return credit;
  }

  /** A program has opened the file. The kernel or a peer may read a whole copy unseen. */
  public synchronized void onOpened(CachedCopy copy) {
    long now = environment.nanos();
    copy.usedNanos = now;
    long pause = CachedCopy.pieceAt(copy.file().size() - 1) * RENEWAL_NANOS;
    if (copy.isWhole() && now - copy.renewedNanos >= pause) {
      copy.renewedNanos = now;
      copy.admitted().forEach(order::used);
    }
  }

  /** Whether this host has lately given up the piece of a cache's file, which it had loaded. */
  public synchronized boolean hasEvicted(InodeId file, int index) {
    return order.hasEvicted(new CachedPiece.Key(file.value(), index));
  }

  /** So many bytes of a piece were of use. */
  public synchronized void onRead(CachedCopy copy, int index, int length) {
    CachedPiece piece = copy.piece(index);
    if (piece != null) {
      piece.unreadBytes = Math.max(0, piece.unreadBytes - length);
      order.used(piece);
    }
  }

  /** A host keeps the pieces of a cache for its peers too, but others only for itself. */
  public void onReadByPeer(CachedCopy copy, int index, int length) {
    if (copy.cache() != null) {
      onRead(copy, index, length);
    }
  }

  /** The kernel has read a range into its page cache. {@link #onClosed} has to follow. */
  public void onPaged(Attributes file, long offset, int length) {
    List<Runnable> freeing = new ArrayList<>();
    synchronized (this) {
      CachedCopy reading = find(file.inode());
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
    long room = ceilingBytes - spare.regionBytes();
    return room - paged.neededOf(room);
  }

  /** The piece gets its bytes from the origin, so no other host has them. */
  public synchronized void onLoadFromOrigin(CachedCopy copy, int index) {
    CachedPiece piece = copy.piece(index);
    if (piece != null && piece.duplicate) {
      piece.duplicate = false;
      order.reclassified(piece, piece.unreadBytes == 0);
    }
  }

  /**
   * Gives memory to all pieces of the claim, or to none. Other pieces are evicted only if that
   * makes enough room. Returns the file's copy, which is made if there is none.
   *
   * @param cached null unless the file has an origin
   * @return null if the claim is refused
   */
  public @Nullable CachedCopy admit(PieceClaim claim, CachedCopy.@Nullable OfCache cached) {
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

  private synchronized @Nullable CachedCopy admit(
      PieceClaim claim, CachedCopy.@Nullable OfCache cached, List<Runnable> freeing)
      throws IOException {
    InodeId inode = claim.file().inode();
    CachedCopy copy = find(inode);
    if (closed
        || (copy == null && (leaving.contains(inode) || HeapLimit.ofProcess().isFull()))
        || !makeRoom(claim, copy, cached, freeing)) {
      return null;
    }
    long now = environment.nanos();
    if (copy == null) {
      copy = new CachedCopy(this, claim.file(), cached, spare.newRegion(inode));
      copy.renewedNanos = now;
      copies.put(inode, copy);
    }
    copy.usedNanos = now;
    if (claim.ticket() != 0) {
      copy.askedForBy(claim.ticket());
    } else if (claim.end() - claim.first() > 1) {
      order.onBatch(CachedCopy.startOf(claim.end() - claim.first()));
    }
    for (int index = claim.first(); index < claim.end(); index++) {
      CachedPiece piece = copy.piece(index);
      if (piece != null) {
        order.used(piece);
        continue;
      }
      piece = copy.admit(index);
      piece.duplicate = cached != null && cached.duplicate();
      piece.atKeeper = cached != null && cached.atKeeper();
      piece.unreadBytes = claim.ticket() != 0 ? 0 : copy.lengthOf(index);
      piece.expectedUntilNanos = now + (claim.reason() == Reason.AHEAD ? EXPECTED_NANOS : 0);
      bytes.addAndGet(piece.bytes());
      order.added(piece, claim.ticket() != 0);
    }
    return copy;
  }

  @GuardedBy("this")
  private boolean makeRoom(
      PieceClaim claim,
      @Nullable CachedCopy own,
      CachedCopy.@Nullable OfCache cached,
      List<Runnable> freeing) {
    long more = 0;
    for (int index = claim.first(); index < claim.end(); index++) {
      CachedPiece piece = own == null ? null : own.piece(index);
      more += piece == null ? Pages.up(CachedCopy.lengthOf(claim.file(), index)) : 0;
      if (more > roomBytes() || (piece != null && piece.is(CachedPiece.State.EVICTED))) {
        return false;
      }
    }
    long needed = more == 0 ? 0 : excessBytes() + more;
    if (needed > 0 && cached != null && cached.atKeeper() && claim.ticket() == 0) {
      // A keeper needs no reason and no credit to displace what other hosts keep.
      long now = environment.nanos();
      List<CachedPiece> duplicates =
          order.duplicates(needed, one -> one.isExpected(now) || claim.includes(one));
      if (bytesOf(duplicates) >= needed) {
        return evict(duplicates, own, freeing) >= needed;
      }
    }
    boolean only = cached != null && !cached.duplicate();
    List<CachedPiece> victims = needed <= 0 ? List.of() : victims(claim, needed, only);
    return bytesOf(victims) >= needed
        && (claim.reason() == Reason.NEEDED || credit.covers(victims))
        && evict(victims, own, freeing) >= needed;
  }

  /**
   * @param only whether the pieces would be the cluster's only ones of a file with an origin
   */
  @GuardedBy("this")
  private List<CachedPiece> victims(PieceClaim claim, long needed, boolean only) {
    if (claim.ticket() == 0) {
      long now = environment.nanos();
      return claim.reason() == Reason.TOUCHED || needed > bytes.get() - heldBytes
          ? List.of()
          : order.victims(needed, one -> false, one -> one.isExpected(now));
    }
    Predicate<CachedPiece> ofPrefetch = one -> one.copy.ticket() == claim.ticket();
    List<CachedPiece> victims = order.victims(needed, ofPrefetch.or(claim::includes), one -> false);
    return bytesOf(victims) >= needed || !only
        ? victims
        : order.victims(
            needed, ofPrefetch.and(one -> !one.duplicate).or(claim::includes), one -> false);
  }

  /** The memory that regions and programs leave to copies. */
  public long roomBytes() {
    return Math.max(0, Math.min(spare.limitBytes(), ceilingBytes) - spare.regionBytes());
  }

  /** By how much regions and copies together are too large; negative: what is free. */
  private long excessBytes() {
    return Math.max(
        overBudgetBytes(), spare.regionBytes() + bytes.get() - linkedBytes.get() - ceilingBytes);
  }

  private long overBudgetBytes() {
    return spare.regionBytes()
        + uncountedBytes
        + bytes.get()
        - replacedBytes.get()
        - spare.limitBytes();
  }

  /**
   * Returns the bytes that no longer count. A copy ends with its last piece.
   *
   * @param growing stays even so, because it is about to get another piece
   * @param freeing gets what the caller has to run without the monitor
   */
  @GuardedBy("this")
  private long evict(
      List<CachedPiece> victims, @Nullable CachedCopy growing, List<Runnable> freeing) {
    long freed = 0;
    for (CachedPiece victim : victims) {
      CachedCopy copy = victim.copy;
      boolean first = copy.isWhole() || copy.evictedPieces() == 0;
      if (copy.linked) { // a hole in its file would be one in the region
        long whole = copy.bytes();
        if (!copy.equals(growing) && remove(copy)) {
          freed += whole;
          freeing.add(() -> free(copy));
        }
      } else if (remove(victim)) {
        credit.payFor(victim);
        evictions.add(first ? 1 : 0);
        freed += victim.bytes();
        boolean ended = copy.bytes() == 0 && !copy.equals(growing) && remove(copy);
        freeing.add(ended ? () -> free(copy) : () -> free(victim));
      }
    }
    return freed;
  }

  private synchronized boolean remove(CachedPiece piece) {
    if (!piece.copy.tryEvict(piece)) {
      return false;
    }
    order.removed(piece);
    bytes.addAndGet(-piece.bytes());
    return true;
  }

  private synchronized boolean remove(CachedCopy copy) {
    if (!copy.tryEvict()) {
      return false;
    }
    copies.remove(copy.inode());
    copy.admitted().forEach(this::remove);
    leaving.add(copy.inode());
    whenEvicted.accept(copy);
    return true;
  }

  /**
   * For a copy that nobody fetches: unless it was used since then, it gives back the memory of
   * awaited pieces, and ends if it has no others.
   */
  public void releaseIfUnused(CachedCopy copy, long sinceNanos) {
    List<CachedPiece> released = new ArrayList<>();
    synchronized (this) {
      if (copy.usedNanos - sinceNanos > 0) {
        return;
      }
      for (CachedPiece piece : copy.admitted()) {
        if (piece.is(CachedPiece.State.ADMITTED) && remove(piece)) {
          released.add(piece);
        }
      }
    }
    if (copy.presentBytes() > 0 || !evict(copy)) {
      released.forEach(this::free);
    }
  }

  private void free(CachedPiece piece) {
    try {
      if (!piece.copy.isEvicted()) {
        piece.copy.free(piece);
      }
    } catch (FsException e) {
      onFillFailed(piece.copy, e);
    }
  }

  private void free(CachedCopy copy) {
    try {
      copy.region.drop();
      synchronized (this) {
        leaving.remove(copy.inode());
      }
    } catch (FsException e) {
      LOG.warn("The cached copy of file {} stays in memory: {}", copy.inode(), e.detail());
    }
  }

  /** Returns false if the copy is held, or was evicted before. */
  public boolean evict(CachedCopy copy) {
    boolean removed = remove(copy);
    if (removed) {
      free(copy);
    }
    return removed;
  }

  /**
   * A piece cannot be fetched, and is not to displace what is cached.
   *
   * @param alone whether others may still come. Its eviction then costs credit, which bounds
   *     further attempts
   */
  public void giveUp(CachedCopy copy, int index, FsException why, boolean alone) {
    copy.failure = why;
    List<Runnable> freeing = new ArrayList<>();
    synchronized (this) {
      CachedPiece piece = copy.piece(index);
      if (alone && piece != null) {
        long unused = evict(List.of(piece), null, freeing);
      } else if (!alone && copy.presentBytes() == 0 && remove(copy)) {
        freeing.add(() -> free(copy));
      }
    }
    freeing.forEach(Runnable::run);
  }

  @Override
  public void onFillFailed(CachedCopy copy, FsException why) {
    synchronized (this) {
      copy.admitted().forEach(credit::payFor);
    }
    if (evict(copy)) {
      LOG.warn("File {} gets no cached copy: {}", copy.inode(), why.getMessage());
    }
  }

  /** Evicts the excess. Returns false if held copies still exceed the budget. */
  @Override
  public boolean reclaim() {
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

  @Override
  public void onRegionsChanged() {
    requestTrim();
  }

  private void requestTrim() {
    if (bytes.get() > 0 || uncountedBytes > 0) {
      trimmer.runWithin(TRIM_PERIOD);
    }
  }

  /** Runs again while programs can change the memory without a word to this process. */
  private void trim() {
    if (spare.mayShrinkUnseen()) {
      requestTrim();
    }
    try {
      uncountedBytes = bytes.get() > 0 ? spare.uncountedBytes() : 0;
      countHeld();
      share.watch();
      boolean unused = reclaim();
    } catch (IOException | RuntimeException e) {
      LOG.warn("Cached copies are not trimmed now", e);
    }
  }

  @Override
  public void onHoldChanged(CachedCopy copy) {
    perhapsHeld.add(copy);
    trimmer.runWithin(TRIM_PERIOD);
  }

  public void countHeld() {
    long sum = 0;
    for (CachedCopy copy : List.copyOf(perhapsHeld)) {
      if (!copy.isHeld()) {
        perhapsHeld.remove(copy);
      }
      if (copy.isHeld()) { // perhaps again
        perhapsHeld.add(copy);
        sum += copy.bytes();
        if (copy.isUsedByKernel()) {
          trimmer.runWithin(TRIM_PERIOD); // nobody says when that ends
        }
      }
    }
    heldBytes = sum;
  }

  @Override
  public long heldBytes() {
    return heldBytes;
  }

  /**
   * Whether a new region can {@linkplain #link share} the copy's memory. A file with holes would
   * take more than its quota counts.
   */
  public boolean canLink(CachedCopy copy) {
    return spare.canLink() && copy.file().allocatedBytes() >= copy.bytes();
  }

  /** Gives an empty region the memory of a last copy, which is then evicted only as a whole. */
  public void link(CachedCopy copy, LentRegion target) {
    synchronized (this) {
      if (copy.isEvicted() || !copy.isWhole()) {
        throw new FsException(Errno.ESTALE, "the cached copy is gone");
      }
      copy.linked = true;
    }
    copy.region.linkTo(target);
  }

  /**
   * Runs a task that gives a region the bytes of a held copy, and then evicts it if it can. The
   * copy does not count against the budget meanwhile, so that a full host can do that, too.
   *
   * @param links whether the task links the copy instead of copying it
   */
  public void replaceByRegion(CachedCopy copy, boolean links, Runnable task) {
    long held = copy.bytes();
    replacedBytes.addAndGet(held);
    linkedBytes.addAndGet(links ? held : 0);
    try {
      task.run();
      copy.setLastCopy(false);
      boolean unused = evict(copy);
    } finally {
      replacedBytes.addAndGet(-held);
      linkedBytes.addAndGet(links ? -held : 0);
    }
  }

  @Override
  public boolean giveUp(SpareRegion region) {
    CachedCopy copy = find(region.file());
    if (copy == null || !copy.region.equals(region)) {
      return false;
    }
    copy.setLastCopy(false);
    return evict(copy);
  }

  public CacheStatus status() {
    countHeld();
    return new CacheStatus(
        copies.size(),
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
    for (CachedCopy copy : all()) {
      copy.evictAnyway();
      free(copy);
    }
    copies.clear();
  }
}
