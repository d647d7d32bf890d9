package io.regionfs.cache;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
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
 * Fills one cached replica. A piece that a program or a peer needs is fetched at once. A few
 * streams fetch the others in the background, onwards from the piece that was needed last. A
 * failure ends the streams until somebody needs a piece again. Safe for use by many threads.
 *
 * <pre>
 * a piece:  missing   -> under way  somebody needs it, or a stream claims it
 *           under way -> present    its {@link Upstream} has delivered it
 *           under way -> missing    that has failed; all who wait for it get the failure
 * </pre>
 *
 * <p>The fetch ends when no piece is under way, and the replica is whole or evicted.
 */
final class Fetch {
  private static final Logger LOG = LoggerFactory.getLogger(Fetch.class);

  /** So that a piece is on the wire while others are asked for and stored. */
  private static final int STREAMS = 3;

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

  /**
   * @param ended called, perhaps more than once, when the replica is whole or was evicted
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
  }

  /** See {@link Upstream#joined}. */
  void joined(List<CachedAt> copies) {
    upstream.joined(copies);
  }

  /** Completes when the replica has the range, or was evicted. Does not wait. */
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
    CompletableFuture<Void> known = underWay.get(piece);
    if (known != null || replica.has(piece)) {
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

  /** Returns when the replica is whole, or was evicted. */
  void complete() {
    for (int piece = replica.nextMissing(0);
        piece < replica.pieces() && !replica.isEvicted();
        piece = replica.nextMissing(piece)) {
      await(need(CachedReplica.startOf(piece), 1));
    }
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
    for (; streams < Math.min(STREAMS, replica.pieces() - 1); streams++) {
      execute(threads.background(), this::stream);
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
          threads.background().execute(this::stream);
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
    int piece = replica.nextMissing(first);
    while (underWay.containsKey(piece)) {
      piece = replica.nextMissing(piece + 1);
    }
    return piece < replica.pieces() ? piece : NONE;
  }

  /** Fetches a piece that is claimed. Returns whether the replica has it now. */
  @CanIgnoreReturnValue
  private boolean fetch(int piece) {
    Throwable failure = null;
    try {
      if (!replica.isEvicted()) {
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
    return replica.has(piece);
  }

  private void finish(int piece, @Nullable Throwable failure) {
    CompletableFuture<Void> claimed;
    synchronized (this) {
      claimed = Objects.requireNonNull(underWay.remove(piece));
    }
    if (failure != null && replica.file().hasOrigin()) {
      replica.evictIfEmpty();
    }
    endIfOver();
    if (failure == null) {
      claimed.complete(null);
    } else {
      claimed.completeExceptionally(failure);
    }
  }

  void endIfOver() {
    synchronized (this) {
      if (!underWay.isEmpty() || !(replica.isWhole() || replica.isEvicted())) {
        return;
      }
    }
    upstream.close();
    ended.run();
  }
}
