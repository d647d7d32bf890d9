package io.regionfs.cache;

import io.regionfs.data.IdleBuffers;
import io.regionfs.data.Regions;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.InodeId;
import io.regionfs.store.CachedReplica;
import io.regionfs.threads.Environment;
import io.regionfs.threads.FlightWindow;
import io.regionfs.threads.Workers;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The threads and buffers with which pieces are fetched. */
final class FetchThreads implements AutoCloseable {
  static final Duration CLOSING = Duration.ofSeconds(10);

  /** So that a piece is on the wire while others are asked for and stored. */
  private static final int LEAST_STREAMS = 3;

  /** Each stream takes one of the places for calls at a peer. */
  private static final int MOST_STREAMS = RangeWaits.MOST_WAITING;

  /** A directory may take 100 ms to answer. */
  static final int ORIGIN_STREAMS = 16;

  private static final int LEAST_BACKGROUND_THREADS = 8;

  /**
   * Unbounded, because two hosts whose threads all wait for each other would stall. The threads of
   * the mounts bound what is asked for.
   */
  private final Workers demanded;

  private final Environment environment;
  private final FetchQueue sealed;

  /** By their top directories. Each has threads of its own, because an origin may hang. */
  private final Map<InodeId, FetchQueue> caches = new ConcurrentHashMap<>();

  private volatile boolean closed;

  private final IdleBuffers buffers;

  @SuppressWarnings("MustBeClosedChecker") // the pool closes its buffers
  FetchThreads(Environment environment, Regions regions) {
    int threads = Math.max(LEAST_BACKGROUND_THREADS, environment.processors());
    int streams = Math.max(LEAST_STREAMS, Math.min(MOST_STREAMS, environment.processors() / 2));
    this.demanded = new Workers(environment, "cache-fetch", Integer.MAX_VALUE);
    this.environment = environment;
    this.sealed = FetchQueue.ofPieces(new Workers(environment, "cache-fill", threads), streams);

    this.buffers = new IdleBuffers(() -> regions.newBuffer(CachedReplica.PIECE_BYTES), 3 * threads);
  }

  /** Completes when the task has ended for each item. */
  static <T> CompletableFuture<Void> forEach(
      Collection<T> items, Consumer<T> task, Executor threads) {
    return CompletableFuture.allOf(
        items.stream()
            .map(item -> CompletableFuture.runAsync(() -> task.accept(item), threads))
            .toArray(CompletableFuture<?>[]::new));
  }

  /** For the files that have a home. */
  FetchQueue queueOfHomes() {
    return sealed;
  }

  /**
   * @param isBucket asked once for each cache; it may wait
   */
  FetchQueue queueOf(InodeId top, Predicate<InodeId> isBucket) {
    FetchQueue known = caches.get(top);
    if (known != null) {
      return known;
    }
    int processors = environment.processors();
    Workers own = new Workers(environment, "cache-load", Math.max(processors, 2 * ORIGIN_STREAMS));
    FetchQueue made =
        isBucket.test(top)
            ? FetchQueue.ofBucket(own, FlightWindow.ofHost(processors, environment::nanos))
            : FetchQueue.ofPieces(own, ORIGIN_STREAMS);
    known = caches.putIfAbsent(top, made);
    if (closed) {
      own.close();
    }
    return known != null ? known : made;
  }

  /** For pieces that somebody waits for. */
  Executor demanded() {
    return demanded;
  }

  /** Lends a buffer for a piece. */
  void withBuffer(Consumer<TransferBuffer> use) {
    buffers.lend(use);
  }

  void freeBuffers() {
    buffers.free();
  }

  @Override
  public void close() {
    closed = true;
    List<Workers> all =
        Stream.concat(Stream.of(sealed), caches.values().stream())
            .map(FetchQueue::threads)
            .toList();
    all.forEach(Workers::close);
    demanded.closeAndAwait(CLOSING);
    all.forEach(threads -> threads.closeAndAwait(CLOSING));

    buffers.close();
  }
}
