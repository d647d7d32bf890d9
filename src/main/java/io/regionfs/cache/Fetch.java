package io.regionfs.cache;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.proto.CachedAt;
import io.regionfs.store.CachedReplica;
import io.regionfs.threads.Environment;
import io.regionfs.threads.FlightWindow.Flight;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fetches the pieces that one cached replica awaits. A piece that a program or a peer needs is
 * fetched at once. A few streams fetch the others in the background, onwards from the piece that
 * was needed last. Adjacent pieces of a bucket's file are claimed as a batch, and arrive one by
 * one. A failure ends the streams until somebody needs a piece again. Safe for use by many threads.
 *
 * <pre>
 * a piece:  awaited   -> under way  somebody needs it, or a stream claims it
 *           under way -> present    its {@link Upstream} has delivered it
 *           under way -> awaited    that has failed; all who wait for it get the failure
 *           under way -> evicted    the same, if a part of the file may be lost
 * </pre>
 *
 * <p>The fetch ends when no piece is under way, and the replica is whole, evicted or idle.
 */
final class Fetch {
  private static final Logger LOG = LoggerFactory.getLogger(Fetch.class);

  private static final int NONE = -1;
  private static final String LEAVING = "this node is leaving the cluster";

  private final Environment environment;
  private final CachedReplica replica;
  private final Upstream upstream;
  private final FetchThreads threads;
  private final FetchQueue queue;
  private final Runnable ended;

  @GuardedBy("this")
  private final Map<Integer, CompletableFuture<Void>> underWay = new HashMap<>();

  @GuardedBy("this")
  private int cursor;

  @GuardedBy("this")
  private int streams;

  @GuardedBy("this")
  private long neededNanos;

  @GuardedBy("this")
  private boolean over;

  /**
   * @param ended called once, when the fetch ends; it must not wait
   */
  Fetch(
      Environment environment,
      CachedReplica replica,
      Upstream upstream,
      FetchThreads threads,
      FetchQueue queue,
      Runnable ended) {
    this.queue = queue;
    this.environment = environment;
    this.replica = replica;
    this.upstream = upstream;
    this.threads = threads;
    this.ended = ended;
    this.neededNanos = environment.nanos();
  }

  /** See {@link Upstream#originIdleNanos}. */
  OptionalLong originIdleNanos() {
    return upstream.originIdleNanos();
  }

  /** See {@link Upstream#joined}. */
  void joined(List<CachedAt> copies) {
    upstream.joined(copies);
  }

  /**
   * Completes when the replica awaits nothing of the range, or this fetch has ended. Does not wait.
   */
  CompletableFuture<Void> need(long offset, int length) {
    List<CompletableFuture<Void>> pieces = new ArrayList<>();
    int last = CachedReplica.pieceAt(offset + length - 1);
    for (int piece = CachedReplica.pieceAt(offset); piece <= last; piece++) {
      pieces.add(need(piece));
    }
    startStreams();
    return CompletableFuture.allOf(pieces.toArray(CompletableFuture<?>[]::new));
  }

  private synchronized CompletableFuture<Void> need(int piece) {
    neededNanos = environment.nanos();
    CompletableFuture<Void> known = underWay.get(piece);
    if (known != null || over || !replica.awaits(piece)) {
      return known != null ? known : CompletableFuture.completedFuture(null);
    }
    int end = batchEnd(piece);
    execute(threads.demanded(), () -> queue.runNow(flight -> fetch(piece, end, flight)));
    return claim(piece, end);
  }

  /** The end of the batch that begins with an unclaimed piece. */
  @GuardedBy("this")
  private int batchEnd(int first) {
    int most = Math.min(queue.batchEnd(first), replica.pieces());
    int end = first + 1;
    while (end < most && replica.awaits(end) && !underWay.containsKey(end)) {
      end++;
    }
    return end;
  }

  /** Returns the future of the first piece. */
  @CanIgnoreReturnValue
  @GuardedBy("this")
  private CompletableFuture<Void> claim(int first, int end) {
    for (int piece = first; piece < end; piece++) {
      underWay.put(piece, new CompletableFuture<>());
    }
    cursor = end;
    return Objects.requireNonNull(underWay.get(first));
  }

  /**
   * Returns when the replica does not await the piece, or this fetch has ended. The calling thread
   * fetches it, unless another is at that. If it is interrupted, the others who wait go on without
   * the piece.
   */
  void fetchNow(int piece) {
    boolean own;
    int end;
    CompletableFuture<Void> done;
    synchronized (this) {
      own = !over && !underWay.containsKey(piece) && replica.awaits(piece);
      end = batchEnd(piece);
      done = own ? claim(piece, end) : need(piece);
    }
    AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    if (own) {
      try {
        startStreams();
      } finally {
        queue.runNow(flight -> failure.set(fetch(piece, end, flight)));
      }
    }
    if (failure.get() instanceof FsException e && isInterrupt(e)) {
      throw e;
    }
    await(done);
  }

  /** Waits as long as the file's source is waited for. EINTR leaves the fetch running. */
  void await(CompletableFuture<Void> range) {
    try {
      environment.await(range);
      range.getNow(null);
    } catch (InterruptedException e) {
      throw SealedFiles.interrupted(replica.inode(), e);
    } catch (CompletionException e) {
      throw SealedFiles.failure(e);
    }
  }

  private synchronized void startStreams() {
    for (; streams < queue.streams() && unclaimedFrom(0) != NONE; streams++) {
      queue.submit(this::stream);
    }
  }

  private static void execute(Executor executor, Runnable task) {
    try {
      executor.execute(task);
    } catch (RejectedExecutionException e) {
      throw new FsException(Errno.EIO, LEAVING, e);
    }
  }

  /** The threads are closed, so pieces that they have not begun never come. */
  void abandon() {
    List<CompletableFuture<Void>> pieces;
    synchronized (this) {
      pieces = List.copyOf(underWay.values());
    }
    pieces.forEach(piece -> piece.completeExceptionally(new FsException(Errno.EIO, LEAVING)));
  }

  /** Fetches one batch, then queues behind the streams of other files. */
  private void stream(Flight flight) {
    int first;
    int end;
    synchronized (this) {
      first = unclaimedFrom(cursor);
      first = first != NONE ? first : unclaimedFrom(0);
      if (first == NONE) {
        streams--;
        return;
      }
      end = batchEnd(first);
      claim(first, end);
    }
    boolean goesOn = fetch(first, end, flight) == null;
    synchronized (this) {
      streams--;
      if (goesOn) {
        startStreams();
      }
    }
  }

  @GuardedBy("this")
  private int unclaimedFrom(int first) {
    int piece = replica.nextAwaited(first);
    while (underWay.containsKey(piece)) {
      piece = replica.nextAwaited(piece + 1);
    }
    return piece < replica.pieces() && !over ? piece : NONE;
  }

  /** Fetches a batch that is claimed. Returns the failure, if there is one. */
  @CanIgnoreReturnValue
  private @Nullable Throwable fetch(int first, int end, Flight flight) {
    queue.resize(flight, end - first);
    Upstream.Batch batch =
        upstream.batchUntil(Math.min(replica.file().size(), CachedReplica.startOf(end)));
    Throwable failure = null;
    for (int piece = first; piece < end; piece++) {
      failure = failure != null ? failure : fetch(piece, batch);
      finish(piece, failure);
    }
    return failure;
  }

  /** Returns the failure, if there is one. */
  private @Nullable Throwable fetch(int piece, Upstream.Batch batch) {
    try {
      if (replica.awaits(piece)) {
        Consumer<TransferBuffer> read =
            buffer -> batch.read(CachedReplica.startOf(piece), replica.lengthOf(piece), buffer);
        if (!replica.tryReceive(piece, read)) {
          threads.withBuffer(read.andThen(buffer -> replica.put(piece, buffer.address())));
        }
        queue.onArrived(replica.lengthOf(piece));
      }
      return null;
    } catch (FsException e) {
      LOG.debug("File {} is not fetched: {}", replica.inode(), e.getMessage());
      return e;
    } catch (RuntimeException | LinkageError | AssertionError | VirtualMachineError e) {
      LOG.error("Fetching file {} failed", replica.inode(), e);
      return e;
    }
  }

  private void finish(int piece, @Nullable Throwable failure) {
    CompletableFuture<Void> claimed;
    synchronized (this) {
      claimed = Objects.requireNonNull(underWay.remove(piece));
    }
    if (failure != null && replica.file().hasOrigin()) {
      replica.evictIfEmpty();
    } else if (failure instanceof FsException e && mayBePartlyLost(replica.file(), e)) {
      replica.giveUp(piece, e);
    }
    if (replica.isWhole() || replica.isEvicted()) {
      endIfIdle(environment.nanos());
    }
    if (failure == null || isInterrupt(failure)) {
      claimed.complete(null);
    } else {
      claimed.completeExceptionally(failure);
    }
  }

  private static boolean isInterrupt(Throwable failure) {
    return failure instanceof FsException e && e.errno() == Errno.EINTR;
  }

  /** Whether other bytes of a piece that has failed may still be read, from other hosts. */
  static boolean mayBePartlyLost(Attributes file, FsException failure) {
    return failure.errno() == Errno.EIO && file.layout().hasSeveralParts();
  }

  /** Ends the fetch, unless a piece is under way or was needed after this time. */
  void endIfIdle(long sinceNanos) {
    synchronized (this) {
      if (over || !underWay.isEmpty() || neededNanos - sinceNanos > 0) {
        return;
      }
      over = true;
      ended.run();
    }
    upstream.close();
  }
}
