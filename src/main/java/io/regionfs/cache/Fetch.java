package io.regionfs.cache;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.proto.CachedAt;
import io.regionfs.store.CachedReplica;
import io.regionfs.threads.Environment;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fetches the pieces that one cached replica awaits. A piece that a program or a peer needs is
 * fetched at once. A few streams fetch the others in the background, onwards from the piece that
 * was needed last. A failure ends the streams until somebody needs a piece again. Safe for use by
 * many threads.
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
      Runnable ended) {
    this.environment = environment;
    this.replica = replica;
    this.upstream = upstream;
    this.threads = threads;
    this.ended = ended;
    this.neededNanos = environment.nanos();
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
    execute(threads.demanded(), () -> fetch(piece));
    return claim(piece);
  }

  @GuardedBy("this")
  private CompletableFuture<Void> claim(int piece) {
    CompletableFuture<Void> claimed = new CompletableFuture<>();
    underWay.put(piece, claimed);
    cursor = piece + 1;
    return claimed;
  }

  /**
   * Returns when the replica does not await the piece, or this fetch has ended. The calling thread
   * fetches it, unless another is at that. An interrupt would fail all who wait, so this is not for
   * the threads of programs.
   */
  void fetchNow(int piece) {
    boolean own;
    CompletableFuture<Void> done;
    synchronized (this) {
      own = !over && !underWay.containsKey(piece) && replica.awaits(piece);
      done = own ? claim(piece) : need(piece);
    }
    if (own) {
      try {
        startStreams();
      } finally {
        fetch(piece);
      }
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
    for (; streams < threads.streams(replica.file()) && unclaimedFrom(0) != NONE; streams++) {
      execute(threads.background(replica.file()), this::stream);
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

  /** Fetches one piece, then queues behind the streams of other files. */
  private void stream() {
    int piece = claimNext();
    boolean goesOn = piece != NONE && fetch(piece);
    synchronized (this) {
      try {
        if (goesOn) {
          threads.background(replica.file()).execute(this::stream);
          return;
        }
      } catch (RejectedExecutionException e) {
        LOG.debug("this node is leaving", e);
      }
      streams--;
    }
  }

  private synchronized int claimNext() {
    int piece = unclaimedFrom(cursor);
    piece = piece != NONE ? piece : unclaimedFrom(0);
    if (piece != NONE) {
      var unused = claim(piece);
    }
    return piece;
  }

  @GuardedBy("this")
  private int unclaimedFrom(int first) {
    int piece = replica.nextAwaited(first);
    while (underWay.containsKey(piece)) {
      piece = replica.nextAwaited(piece + 1);
    }
    return piece < replica.pieces() && !over ? piece : NONE;
  }

  /** Fetches a piece that is claimed. Returns false if that fails. */
  @CanIgnoreReturnValue
  private boolean fetch(int piece) {
    Throwable failure = null;
    try {
      if (replica.awaits(piece)) {
        threads.withBuffer(
            buffer -> {
              upstream.read(CachedReplica.startOf(piece), replica.lengthOf(piece), buffer);
              replica.put(piece, buffer.address());
            });
      }
    } catch (FsException e) {
      LOG.debug("File {} is not fetched: {}", replica.inode(), e.getMessage());
      failure = e;
    } catch (RuntimeException | LinkageError | AssertionError | VirtualMachineError e) {
      LOG.error("Fetching file {} failed", replica.inode(), e);
      failure = e;
    }
    finish(piece, failure);
    return failure == null;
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
    if (failure == null) {
      claimed.complete(null);
    } else {
      claimed.completeExceptionally(failure);
    }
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
