package io.regionfs.caching;

import static io.regionfs.caching.copies.CachedCopy.startOf;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.FlightWindow.Flight;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.memory.OriginReader.Range;
import io.regionfs.memory.TransferBuffer;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings the admitted pieces of one cached copy from its {@link Upstream}; {@code CachedPiece} has
 * their states. A piece that a program or a peer needs is fetched at once. A few streams fetch the
 * others in the background, onwards from the piece that was claimed last. Adjacent pieces of a
 * bucket's file are claimed as a batch, and arrive one by one. All who wait for a piece get its
 * failure, which ends the streams until somebody needs a piece again.
 *
 * <p>The fetch ends when no piece is under way, and the copy is whole, evicted or idle. Safe for
 * use by many threads; its monitor comes before that of the copy.
 */
final class Fetch {
  private static final Logger LOG = LoggerFactory.getLogger(Fetch.class);

  private final FetchContext context;
  private final CachedCopy copy;
  private final Upstream upstream;
  private final FetchQueue queue;
  private final Runnable onEnded;

  @GuardedBy("this")
  private int underWay;

  @GuardedBy("this")
  private int cursor;

  @GuardedBy("this")
  private int streams;

  @GuardedBy("this")
  private long neededNanos;

  @GuardedBy("this")
  private boolean over;

  Fetch(FetchContext context, CachedCopy copy, FetchQueue queue, Runnable onEnded) {
    this.onEnded = onEnded;
    this.context = context;
    this.copy = copy;
    this.upstream = new Upstream(context, copy.file(), copy.number(), copy.ticket());
    this.queue = queue;
    this.neededNanos = context.environment().nanos();
  }

  /** See {@link Upstream#originIdleNanos}. */
  OptionalLong originIdleNanos() {
    return upstream.originIdleNanos();
  }

  /** Completes when the copy does not await the piece, or this fetch has ended. Does not wait. */
  CompletableFuture<Void> need(int piece) {
    int end = claimNeeded(piece);
    CompletableFuture<Void> arrival = copy.arrivalOf(piece);
    try {
      if (end > piece) {
        context.pool().demanded().execute(() -> queue.runNow(flight -> fetch(piece, end, flight)));
      }
    } catch (RejectedExecutionException | OutOfMemoryError e) {
      IntStream.range(piece, end).forEach(claimed -> finish(claimed, e));
    }
    startStreams();
    return arrival;
  }

  /**
   * As {@link #need}, but the calling thread fetches the piece and its batch, unless another is at
   * that. If it is interrupted, the others who wait go on without the piece.
   *
   * @param whenClaimed gets the piece's arrival first, which comes before the batch has ended
   */
  @CanIgnoreReturnValue
  CompletableFuture<Void> fetchHere(int piece, Consumer<CompletableFuture<Void>> whenClaimed) {
    int end = claimNeeded(piece);
    CompletableFuture<Void> arrival = copy.arrivalOf(piece);
    AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    try {
      startStreams();
      whenClaimed.accept(arrival);
    } finally {
      if (end > piece) {
        queue.runNow(flight -> failure.set(fetch(piece, end, flight)));
      }
    }
    if (failure.get() instanceof FsException e && e.errno() == Errno.EINTR) {
      throw e;
    }
    return arrival;
  }

  /** As {@link #fetchHere}, but also waits for another thread that has claimed the piece. */
  void fetchNow(int piece) {
    context.pool().await(copy.inode(), fetchHere(piece, arrival -> {}));
  }

  /**
   * Stores the copy's only piece from a reader's memory. Returns false if another thread has
   * claimed the piece.
   *
   * @param read brings the bytes into that memory, unless they are there
   * @param aside whether another thread may store them, which takes as long as the call did
   */
  boolean fetchThrough(LoosePiece piece, Consumer<Upstream> read, boolean aside) {
    if (claimNeeded(0) == 0) {
      return false;
    }
    try {
      read.accept(upstream);
    } catch (RuntimeException | Error e) {
      finish(0, e);
      throw e;
    }
    LoosePiece shared = piece.share();
    if (aside) {
      context.pool().runAside(() -> storeClaimed(shared));
    } else {
      storeClaimed(shared);
    }
    return true;
  }

  private void storeClaimed(LoosePiece piece) {
    try (piece) {
      copy.fill(0, arrived -> {}, store -> store.accept(piece));
      context.cached().onRead(copy, 0, piece.capacity());
    } finally {
      finish(0, null);
    }
  }

  private synchronized int claimNeeded(int piece) {
    neededNanos = context.environment().nanos();
    return claim(piece);
  }

  /** Returns the end of the batch, which is empty if the piece cannot be claimed. */
  private synchronized int claim(int first) {
    int end = over || first < 0 ? first : copy.claim(first, queue.batchEnd(first));
    underWay += end - first;
    cursor = end > first ? end : cursor;
    return end;
  }

  /** Has the admitted pieces fetched in the background. */
  private synchronized void startStreams() {
    for (; streams < queue.streams() && !over && copy.nextUnclaimed(0) >= 0; streams++) {
      queue.submit(this::stream);
    }
  }

  /** Fetches one batch, then queues behind the streams of other files. */
  private void stream(Flight flight) {
    int first;
    int end;
    synchronized (this) {
      first = copy.nextUnclaimed(cursor);
      end = claim(first);
    }
    boolean goesOn = fetch(first, end, flight) == null;
    synchronized (this) {
      streams--;
      if (goesOn) {
        startStreams();
      }
    }
  }

  /** Fetches a batch that is claimed. Returns the failure, if there is one. */
  @CanIgnoreReturnValue
  private @Nullable Throwable fetch(int first, int end, Flight flight) {
    long until = Math.min(copy.file().size(), startOf(end));
    queue.resize(flight, end > first ? until - startOf(first) : 0);
    AtomicBoolean atLast = new AtomicBoolean();
    Throwable failure = null;
    for (int piece = first; piece < end; piece++) {
      Range range = new Range(startOf(piece), copy.lengthOf(piece), until);
      if (failure == null) {
        failure =
            fill(
                piece,
                buffer ->
                    atLast.set(upstream.read(range, new PieceTarget.Buffer(buffer), atLast.get())));
      }
      finish(piece, failure);
    }
    return failure;
  }

  /** Returns the failure, if there is one. */
  private @Nullable Throwable fill(int piece, Consumer<TransferBuffer> source) {
    try {
      copy.fill(piece, source, context.pool()::withBuffer);
      queue.onArrived(copy.has(piece) ? copy.lengthOf(piece) : 0);
      return null;
    } catch (FsException e) {
      LOG.debug("File {} is not fetched: {}", copy.inode(), e.getMessage());
      return e;
    } catch (RuntimeException | LinkageError | AssertionError | VirtualMachineError e) {
      LOG.error("Fetching file {} failed", copy.inode(), e);
      return e;
    }
  }

  private void finish(int piece, @Nullable Throwable failure) {
    CompletableFuture<Void> arrival = copy.giveBack(piece);
    synchronized (this) {
      underWay--;
    }
    boolean interrupted = failure instanceof FsException e && e.errno() == Errno.EINTR;
    if (failure instanceof FsException e && !interrupted) {
      context.cached().giveUp(copy, piece, e, mayBePartlyLost(copy.file(), e));
    }
    if (copy.isWhole() || copy.isEvicted()) {
      endIfIdle(context.environment().nanos());
    }
    if (failure == null || interrupted) {
      arrival.complete(null);
    } else {
      arrival.completeExceptionally(failure);
    }
  }

  /** Whether other bytes of a piece that has failed may still be read, from other hosts. */
  static boolean mayBePartlyLost(Attributes file, FsException failure) {
    return failure.errno() == Errno.EIO && file.layout().hasSeveralParts();
  }

  /** Ends the fetch, unless a piece is under way or was needed after this time. */
  void endIfIdle(long sinceNanos) {
    synchronized (this) {
      if (over || underWay > 0 || neededNanos - sinceNanos > 0) {
        return;
      }
      over = true;
      onEnded.run();
    }
    upstream.close();
  }

  /** The threads are closed, so pieces that they have not begun never come. */
  void abandon() {
    FsException leaving = new FsException(Errno.EIO, "this host is leaving the cluster");
    IntStream.range(0, CachedCopy.piecesOf(copy.file()))
        .forEach(piece -> copy.arrivalOf(piece).completeExceptionally(leaving));
  }
}
