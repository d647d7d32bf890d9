package io.regionfs.caching;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.memory.BackingFile;
import io.regionfs.memory.Holes;
import io.regionfs.memory.OriginReader.Range;
import io.regionfs.memory.ReadOnlyRegion;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.TransferBuffer;
import java.time.Instant;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * A sealed file that programs of this host have open. A read waits for the pieces that {@link
 * PieceAdmission} gets memory for. Of other pieces it fetches only its own bytes from the {@link
 * Upstream}. Safe for use by many threads.
 */
final class SealedRegion extends ReadOnlyRegion {
  private final FetchContext context;
  private final CachedCopies cached;
  private final Fetches fetches;
  private final PieceAdmission admission;
  private final Attributes file;
  private final LoosePieces.@Nullable OfFile loose;
  private final Upstream upstream;
  private final boolean mayTolerate;

  /** Replaces {@link #upstream} once the origin has another version. Nothing is admitted then. */
  private final AtomicReference<@Nullable Upstream> tolerant = new AtomicReference<>();

  /** Whether this open has been counted as a miss, or needs no bytes from elsewhere. */
  private final AtomicBoolean counted = new AtomicBoolean();

  /** Whether the last read was a peek, and has counted as a miss at the origin. */
  private final AtomicBoolean peekMissed = new AtomicBoolean();

  /** Counts the reads of the file's cache; null before the first open, and without an origin. */
  private volatile @Nullable LongAdder readOfCache;

  private volatile Holes holes;
  private volatile boolean paged;
  private volatile boolean closed;

  /**
   * @param mayTolerate whether reads go on when the origin has another version with the same ends
   */
  SealedRegion(
      FetchContext context,
      Fetches fetches,
      PieceAdmission admission,
      LoosePieces loosePieces,
      Attributes file,
      boolean mayTolerate) {
    super(file);
    this.mayTolerate = mayTolerate && file.hasOrigin();
    this.context = context;
    this.cached = context.cached();
    this.fetches = fetches;
    this.admission = admission;
    this.file = file;
    this.loose = loosePieces.open(file);
    this.upstream = new Upstream(context, file, 0, 0);
    this.holes = context.origins().holesOf(file);
    CachedCopy copy = cached.find(file);
    if (copy != null) {
      cached.onOpened(copy);
    }
    counted.set(copy != null && copy.isWhole());
  }

  @Override
  public void read(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    read(new Range(offset, readable(offset, length, bounceBuffer)), bounceBuffer, sink, false);
  }

  @Override
  public void readPages(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    int count = readable(offset, length, bounceBuffer);
    read(new Range(offset, count), bounceBuffer, sink, true);
    if (file.size() >= CachedCopy.PIECE_BYTES) {
      paged = true;
      cached.onPaged(file, offset, count);
      if (closed) { // the kernel has had its answer
        cached.onClosed(file);
      }
    }
  }

  /**
   * @param lends whether the sink may get a copy's own memory, as {@link CachedCopy#lend} says
   */
  private void read(Range range, TransferBuffer bounceBuffer, ReadSink program, boolean lends) {
    if (range.length() == 0) {
      program.accept(bounceBuffer.address(), 0);
      return;
    }
    countMiss();
    ReadSink sink = counting(program);
    if (tolerant.get() == null) {
      try {
        readPieces(range, upstream, bounceBuffer, sink, lends);
        return;
      } catch (FsException e) {
        if (e.errno() != Errno.ESTALE || !mayTolerate) {
          throw e;
        }
      }
    }
    readPieces(range, beginTolerating(), bounceBuffer, sink, lends);
  }

  private ReadSink counting(ReadSink sink) {
    return (address, length) -> {
      context.origins().reads().read(length);
      LongAdder ofCache = readOfCache;
      if (ofCache != null) {
        ofCache.add(length);
      }
      sink.accept(address, length);
    };
  }

  @CanIgnoreReturnValue
  private Upstream beginTolerating() {
    return Objects.requireNonNull(
        tolerant.updateAndGet(known -> known != null ? known : Upstream.tolerant(context, file)));
  }

  private void readPieces(
      Range range, Upstream from, TransferBuffer bounceBuffer, ReadSink sink, boolean lends) {
    boolean admits = from.equals(upstream);
    if (loose != null
        && loose.lend(range, admits && admission.isLoose(file, range) ? from : null, sink, lends)) {
      return;
    }
    long offset = range.offset();
    if (peekMissed.get() && peekMissed.getAndSet(false)) {
      context.origins().takeBackMiss(file.inode());
    }
    boolean peek =
        admits
            && !holes.cover(offset, range.length())
            && admission.onRead(file, offset, range.length())
            && !from.hasReadOrigin();
    // Each part arrives at the start of the buffer, so the last one comes first.
    for (long end = range.until(), start; end > offset; end = start) {
      start = Math.max(offset, CachedCopy.startOf(CachedCopy.pieceAt(end - 1)));
      Range part = new Range(start, (int) (end - start));
      boolean direct = lends && part.length() == range.length();
      if (admits) {
        await(CachedCopy.pieceAt(start), lends);
      }
      if (holes.cover(start, part.length())) {
        RawMemory.fill(bounceBuffer.address(), part.length(), (byte) 0);
      } else if (!lendCopy(
          part, bounceBuffer, direct ? sink : ReadSink.into(bounceBuffer, part.length()))) {
        from.read(part, new PieceTarget.Buffer(bounceBuffer));
      } else if (direct) {
        return;
      }
      if (start > offset) {
        RawMemory.copy(
            bounceBuffer.address(), bounceBuffer.address() + start - offset, part.length());
      }
    }
    if (peek && from.hasReadOrigin()) {
      peekMissed.set(true);
    }
    sink.accept(bounceBuffer.address(), range.length());
  }

  /**
   * Waits for a piece if it is admitted. A request for pages may be read-ahead, which the mount
   * interrupts at a slow origin. Another thread loads its piece, so that the origin sends it once.
   */
  private void await(int piece, boolean pages) {
    fetches.await(file, piece, !(pages && file.hasOrigin()) && !admission.hasBatches(file));
  }

  /** As {@link CachedCopy#lend}, for a piece that is present now. */
  private boolean lendCopy(Range range, TransferBuffer bounceBuffer, ReadSink sink) {
    CachedCopy copy = cached.find(file);
    if (copy == null || !copy.lend(range.offset(), range.length(), bounceBuffer, sink)) {
      return false;
    }
    cached.onRead(copy, CachedCopy.pieceAt(range.offset()), range.length());
    return true;
  }

  /** Unless some host has all of this version, the open has to notice a change at the origin. */
  @Override
  public void prepare(boolean warm) {
    CachedCopy copy = cached.find(file);
    if (file.size() > 0 && (copy == null || !copy.isWhole())) {
      countMiss();
      try {
        checkVersion(warm, context.environment().nanos());
        holes = context.origins().holesOf(file);
      } catch (FsException e) {
        if (e.errno() != Errno.ESTALE || !mayTolerate || !context.origins().isGrowing(file)) {
          throw e;
        }
        beginTolerating();
      }
    }
    readOfCache = context.origins().opened(file);
  }

  /** A small file is fetched now, because only an open can still go on to a new version. */
  private void checkVersion(boolean warm, long start) {
    Range nothing = new Range(0, 0);
    if (tolerant.get() != null) { // the kernel may have pages that were only tolerated
      context.origins().checkVersion(file, start);
    } else if (file.isSmall() && warm) {
      NodeId keeper = context.peers().keeperOf(file, 0);
      checkPaged(start);
      if (!keeper.equals(context.peers().keeperOf(file, 0))) {
        checkPaged(start); // the call to that keeper has shown that it has left
      }
    } else if (loose == null
        || !admission.isLoose(file, nothing)
        || !loose.lend(nothing, upstream, (address, length) -> {}, false)) {
      admission.onOpen(file);
      checkPieces(start);
    }
  }

  /** The kernel has the pages, so the open outlasts an origin that fails or hangs. */
  private void checkPaged(long start) {
    OriginFiles origins = context.origins();
    CachedCopy copy = admission.onPagedOpen(file);
    CompletableFuture<Boolean> loaded =
        copy == null ? null : fetches.load(() -> copy, 0, RangeWaits.LONGEST_WAIT);
    if (!origins.isOnDisk(file.inode())
        && !context.peers().haveSmall(file, origins.isPrompt(file))) {
      origins.checkVersionIfReachable(file, start);
    }
    if (loaded != null && origins.isPrompt(file)) {
      context.pool().await(file.inode(), loaded.exceptionally(failure -> false));
    }
  }

  private void checkPieces(long start) {
    CachedCopy copy = cached.find(file);
    boolean loadsNow = copy != null && copy.awaits(0) && context.origins().disk() == null;
    await(0, false);
    if ((copy != null && copy.isWhole())
        || (file.size() <= CachedCopy.PIECE_BYTES && context.origins().isOnDisk(file.inode()))) {
      return;
    }
    PeerCopy peer = upstream.awaitPeer(0);
    if (peer == null && (copy == null || copy.presentBytes() == 0)) {
      context.origins().checkVersion(file, start);
    } else if (peer == null ? !(loadsNow && context.peers().keeps(file, 0)) : !peer.isWhole()) {
      context.origins().checkVersionIfReachable(file, start);
    }
  }

  private void countMiss() {
    if (!counted.get() && !counted.getAndSet(true)) {
      cached.counts().misses().increment();
    }
  }

  @Override
  public @Nullable BackingFile passThrough() {
    CachedCopy copy = cached.find(file);
    return copy == null ? null : copy.passThrough();
  }

  @Override
  public long seek(long offset, boolean hole) {
    Holes known = holes;
    if ((hole ? offset : known.nextData(offset)) >= file.size()) {
      throw new FsException(Errno.ENXIO, "nothing to be found from " + offset);
    }
    if (file.hasOrigin() || file.allocatedBytes() >= file.size()) {
      return hole ? known.nextHole(offset, file.size()) : known.nextData(offset);
    }
    return upstream.last().region().seek(offset, hole);
  }

  @Override
  public void setModified(Instant mtime) {
    upstream.last().region().setModified(mtime);
  }

  @Override
  public void close() {
    closed = true;
    if (loose != null) {
      loose.close();
    }
    if (paged) {
      cached.onClosed(file);
    }
    upstream.close();
    Upstream second = tolerant.get();
    if (second != null) {
      second.close();
    }
  }
}
