package io.regionfs.caching.copies;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.memory.MemoryWatch;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.memory.store.SpareRegion;
import io.regionfs.memory.store.SpareRegions;
import java.io.IOException;
import java.nio.file.FileStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The cached copies of this host. They borrow its {@link SpareRegions}, and are evicted when
 * regions or {@linkplain MemoryWatch programs} need it. They end with this process.
 *
 * <p>The {@link CopyTable} has the copies and the lock, {@link CopyBudget} counts their memory, and
 * {@link Displacement} makes room for new pieces.
 */
public final class CachedCopies implements SpareRegions.Borrower, CachedCopy.Owner {
  private static final Logger LOG = LoggerFactory.getLogger(CachedCopies.class);

  /** How often memory is given to programs that write by passthrough, and so ask nobody. */
  private static final Duration TRIM_PERIOD = Duration.ofMillis(100);

  /** For each piece of a copy, so much time passes before an open renews them all again. */
  private static final long RENEWAL_NANOS = 20_000;

  private final Environment environment;
  private final SpareRegions spare;
  private final CopyBudget budget;
  private final CopyTable table;
  private final Displacement displacement;
  private final CopyPins pins;

  private final Counts counts =
      new Counts(new LongAdder(), new LongAdder(), new LongAdder(), new LongAdder());

  private final DeferredTask trimmer;

  private final MemoryWatch.Share share;

  private volatile Runnable freeBuffers = () -> {};

  /** As in {@link CacheStatus}. */
  public record Counts(
      LongAdder hits, LongAdder misses, LongAdder peerBytes, LongAdder sourceBytes) {}

  /** The memory closes this object. */
  public CachedCopies(SpareRegions spare) {
    this.environment = spare.environment();
    this.spare = spare;
    this.budget = new CopyBudget(spare);
    this.table = new CopyTable(budget);
    this.displacement = new Displacement(spare, table, budget, this);
    this.pins = new CopyPins(spare, table, budget);
    this.share = spare.watch().add(new Watched()); // the first to give way
    this.trimmer = new DeferredTask(environment, "cache-trim", this::trim);
    spare.lendTo(this);
    environment.checkAfterEachEvent(table::checkInvariants);
  }

  private final class Watched implements MemoryWatch.Cache {
    @Override
    public @Nullable FileStore sharedTmpfs() {
      return spare.sharedTmpfs();
    }

    @Override
    public long usedBytes() {
      return budget.filledBytes();
    }

    @Override
    public long droppableBytes() {
      return budget.droppableBytes();
    }

    @Override
    public void limitTo(long limit) {
      budget.setCeiling(limit);
    }

    @Override
    public void shrink() {
      var _ = reclaim();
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
    if (more > table.roomBesidePages() - heldBytes()) {
      throw new FsException(
          Errno.ENOSPC,
          "programs on the receiving host need its memory: make room in its memory cgroup and /dev/shm");
    }
  }

  private void freeBuffersIfNoRoom() {
    if (budget.belowCeilingBytes() < heldBytes()) {
      freeBuffers.run();
    }
  }

  public @Nullable CachedCopy find(InodeId inode) {
    return table.find(inode);
  }

  /** Null unless the copy {@linkplain CachedCopy#isOf has these bytes}. */
  public @Nullable CachedCopy find(Attributes file) {
    CachedCopy copy = table.find(file.inode());
    return copy != null && copy.isOf(file) ? copy : null;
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

  /**
   * For a peer that reads all of a small file. Null unless it has a whole copy here.
   *
   * @param hasHome whether the peer knows that the file has no origin
   */
  public @Nullable LentRegion useWhole(InodeId inode, boolean hasHome) {
    CachedCopy copy = find(inode);
    if (copy == null || !copy.isWhole() || (hasHome && copy.file().hasOrigin())) {
      return null;
    }
    onReadByPeer(copy, 0, copy.lengthOf(0));
    return copy.region.lent();
  }

  public Collection<CachedCopy> all() {
    return table.all();
  }

  /** Adds a listener, which runs under the monitor, and must not wait. */
  public void whenEvicted(Consumer<CachedCopy> listener) {
    table.whenEvicted(listener);
  }

  public Counts counts() {
    return counts;
  }

  public CopyPins pins() {
    return pins;
  }

  public FetchCredit credit() {
    return table.credit();
  }

  /** A program has opened the file. The kernel or a peer may read a whole copy unseen. */
  public void onOpened(CachedCopy copy) {
    synchronized (table) {
      long now = environment.nanos();
      copy.usedNanos = now;
      long pause = CachedCopy.pieceAt(copy.file().size() - 1) * RENEWAL_NANOS;
      if (copy.isWhole() && now - copy.renewedNanos >= pause) {
        copy.renewedNanos = now;
        copy.admitted().forEach(table.order()::used);
      }
    }
  }

  /** Whether this host has lately given up the piece of a cache's file, which it had loaded. */
  public boolean hasEvicted(InodeId file, int index) {
    synchronized (table) {
      return table.order().hasEvicted(new CachedPiece.Key(file.value(), index));
    }
  }

  /** So many bytes of a piece were of use. */
  public void onRead(CachedCopy copy, int index, int length) {
    synchronized (table) {
      CachedPiece piece = copy.piece(index);
      if (piece != null) {
        piece.unreadBytes = Math.max(0, piece.unreadBytes - length);
        table.order().used(piece);
      }
    }
  }

  /**
   * A sequential reader goes on to these pieces. Those of other readers do not displace them before
   * it has read them, or each would be fetched several times.
   */
  public void expect(CachedCopy copy, int first, int end) {
    synchronized (table) {
      long until = environment.nanos() + CachedPiece.EXPECTED_NANOS;
      for (int index = first; index < end; index++) {
        CachedPiece piece = copy.piece(index);
        if (piece != null) {
          piece.expectedUntilNanos = until;
        }
      }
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
    table.onPaged(file, offset, length);
  }

  /** No program of this host has the file open or mapped any more. */
  public void onClosed(Attributes file) {
    table.onClosed(file);
  }

  /** The piece gets its bytes from the origin, so no other host has them. */
  public void onLoadFromOrigin(CachedCopy copy, int index) {
    synchronized (table) {
      CachedPiece piece = copy.piece(index);
      if (piece != null && piece.duplicate) {
        piece.duplicate = false;
        table.order().reclassified(piece, piece.unreadBytes == 0);
      }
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
      CachedCopy known = find(claim.file().inode());
      if (known != null && known.file().hasOrigin() && !known.isOf(claim.file())) {
        var _ = evict(known);
      }
      measureRoom();
      synchronized (table) {
        return displacement.admit(claim, cached, freeing);
      }
    } catch (IOException | FsException e) {
      LOG.warn("File {} gets no cached copy: {}", claim.file().inode(), e.getMessage());
      return null;
    } finally {
      freeing.forEach(Runnable::run);
      requestTrim();
      share.watch();
    }
  }

  /**
   * For a copy that nobody fetches: unless it was used since then, it gives back the memory of
   * awaited pieces, and ends if it has no others.
   */
  public void releaseIfUnused(CachedCopy copy, long sinceNanos) {
    table.releaseIfUnused(copy, sinceNanos);
  }

  /** Returns false if the copy is held, or was evicted before. */
  public boolean evict(CachedCopy copy) {
    return table.evict(copy);
  }

  /**
   * A piece cannot be fetched, and is not to displace what is cached.
   *
   * @param alone whether others may still come. Its eviction then costs credit, which bounds
   *     further attempts
   */
  public void giveUp(CachedCopy copy, int index, FsException why, boolean alone) {
    table.giveUp(copy, index, why, alone);
  }

  @Override
  public void onFillFailed(CachedCopy copy, FsException why) {
    table.onFillFailed(copy, why);
  }

  @Override
  public void onResized(CachedPiece piece, long bytes) {
    table.resize(piece, bytes);
  }

  /** Evicts the excess. Returns false if held copies still exceed the budget. */
  @Override
  public boolean reclaim() {
    return table.reclaim();
  }

  @Override
  public void onRegionsChanged() {
    requestTrim();
  }

  private void requestTrim() {
    if (budget.needsWatching()) {
      trimmer.runWithin(TRIM_PERIOD);
    }
  }

  /** Runs again while programs can change the memory without a word to this process. */
  private void trim() {
    if (spare.budget().hasDirectRegions()) {
      requestTrim();
    }
    try {
      budget.measureUncounted();
      countHeld();
      share.watch();
      var _ = reclaim();
    } catch (IOException | RuntimeException e) {
      LOG.warn("Cached copies are not trimmed now", e);
    }
  }

  @Override
  public void onHoldChanged(CachedCopy copy) {
    budget.onHoldChanged(copy);
    trimmer.runWithin(TRIM_PERIOD);
  }

  /** Copies may have become evictable, or memory has been counted that others must make up for. */
  public void onPinsChanged() {
    countHeld();
    requestTrim();
  }

  public void countHeld() {
    if (budget.countHeld()) {
      trimmer.runWithin(TRIM_PERIOD);
    }
  }

  /** The memory that regions and programs leave to copies. */
  public long roomBytes() {
    return budget.roomBytes();
  }

  @Override
  public long heldBytes() {
    return budget.heldBytes();
  }

  /**
   * Whether a new region can {@linkplain #link share} the copy's memory. A file with holes would
   * take more than its quota counts.
   */
  public boolean canLink(CachedCopy copy) {
    return spare.canLink() && !copy.frozen && copy.file().allocatedBytes() >= copy.bytes();
  }

  /** Gives an empty region the memory of a last copy, which is then evicted only as a whole. */
  public void link(CachedCopy copy, LentRegion target) {
    synchronized (table) {
      if (copy.isEvicted() || !copy.isWhole() || copy.frozen) {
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
    budget.addReplaced(held, links);
    try {
      task.run();
      copy.setLastCopy(false);
      var _ = evict(copy);
    } finally {
      budget.addReplaced(-held, links);
    }
  }

  @Override
  public boolean giveUp(SpareRegion region) {
    CachedCopy copy = find(region.file());
    if (copy == null || !copy.region.equals(region)) {
      return false;
    }
    copy.setLastCopy(false);
    pins.strand(copy);
    return evict(copy);
  }

  /** As {@link CacheStatus#bytes}. */
  public long bytes() {
    return budget.bytes();
  }

  public CacheStatus status() {
    countHeld();
    return new CacheStatus(
        all().size(),
        budget.bytes(),
        heldBytes(),
        counts.hits.sum(),
        counts.misses.sum(),
        table.evictions(),
        counts.peerBytes.sum(),
        counts.sourceBytes.sum());
  }

  /** Programs keep what they have open or mapped by passthrough. */
  @Override
  public void close() {
    trimmer.close();
    table.close();
  }
}
