package io.regionfs.caching;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.memory.IdleBuffers;
import io.regionfs.memory.TransferBuffer;
import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * The threads and buffers of all fetches. Those in the background have a {@link FetchQueue} for
 * each cache, and one for all other files. Safe for use by many threads.
 */
final class FetchPool implements AutoCloseable {
  static final Duration CLOSING = Duration.ofSeconds(10);

  private static final int LEAST_THREADS = 8;

  /** Stands for the files that are in no cache. */
  private static final InodeId HOMES = InodeId.ROOT;

  /** Further tasks of {@link #runAside} run in the threads that bring them. */
  private static final int MOST_ASIDE = 2;

  private final CacheHost host;
  private final Environment environment;
  private final IdleBuffers buffers;
  private final AtomicInteger aside = new AtomicInteger();

  /**
   * Unbounded, because two hosts whose threads all wait for each other would stall. The threads of
   * the mounts bound what is asked for.
   */
  private final Workers demanded;

  /** By the top directories of caches, and {@link #HOMES}. */
  private final Map<InodeId, FetchQueue> queues = new ConcurrentHashMap<>();

  private volatile Runnable onBufferIdle = () -> {};

  @SuppressWarnings("MustBeClosedChecker") // the pool closes its buffers
  FetchPool(CacheHost host) {
    this.host = host;
    this.environment = host.environment();
    int threads = Math.max(LEAST_THREADS, environment.processors());
    this.demanded = new Workers(environment, "cache-fetch", Integer.MAX_VALUE);
    this.buffers =
        new IdleBuffers(() -> host.regions().newBuffer(CachedCopy.PIECE_BYTES), 3 * threads);
    queues.put(HOMES, FetchQueue.ofHomes(environment, threads));
  }

  /** May wait for the metadata service. */
  FetchQueue queueOf(Attributes file) {
    InodeId top = file.hasOrigin() ? host.cacheOf(file.inode()) : HOMES;
    FetchQueue known = queues.get(top);
    if (known != null) {
      return known;
    }
    boolean bucket = host.origins().isBucket(top);
    return queues.computeIfAbsent(top, key -> FetchQueue.ofCache(environment, bucket));
  }

  /** Sets who sees to a later {@link #freeBuffers}. */
  void whenBufferIsIdle(Runnable listener) {
    onBufferIdle = listener;
  }

  /** Lends a registered buffer for a piece. */
  void withBuffer(Consumer<TransferBuffer> use) {
    try {
      buffers.lend(use);
    } finally {
      onBufferIdle.run();
    }
  }

  void freeBuffers() {
    buffers.free();
  }

  Executor demanded() {
    return demanded;
  }

  /** Runs a short task in another thread, unless several are at such tasks already. */
  void runAside(Runnable task) {
    Runnable counted =
        () -> {
          try {
            task.run();
          } finally {
            aside.decrementAndGet();
          }
        };
    if (aside.incrementAndGet() > MOST_ASIDE || !tryExecute(counted)) {
      counted.run();
    }
  }

  private boolean tryExecute(Runnable task) {
    try {
      demanded.execute(task);
      return true;
    } catch (RejectedExecutionException | OutOfMemoryError e) { // closed, or no thread can start
      return false;
    }
  }

  static FsException interrupted(InodeId file, InterruptedException e) {
    return new FsException(Errno.EINTR, "interrupted while file " + file + " is fetched", e);
  }

  /** Waits for work on a file, and throws its failure. EINTR leaves the work running. */
  void await(InodeId file, CompletableFuture<?> work) {
    try {
      environment.await(work);
      work.getNow(null);
    } catch (InterruptedException e) {
      throw interrupted(file, e);
    } catch (CompletionException e) {
      throw e.getCause() instanceof FsException cause && cause.errno() != Errno.EINTR
          ? new FsException(cause.errno(), cause.detail(), cause)
          : new FsException(Errno.EIO, "the fetch has ended: " + e.getCause(), e);
    }
  }

  /** Completes when the task has ended for each item. */
  static <T> CompletableFuture<Void> forEach(
      Collection<T> items, Consumer<T> task, Executor threads) {
    return CompletableFuture.allOf(
        items.stream()
            .map(item -> CompletableFuture.runAsync(() -> task.accept(item), threads))
            .toArray(CompletableFuture<?>[]::new));
  }

  @Override
  public void close() {
    queues.values().forEach(queue -> queue.threads().close()); // all end at the same time
    demanded.closeAndAwait(CLOSING);
    buffers.close();
    queues.values().forEach(queue -> queue.threads().closeAndAwait(CLOSING));
  }
}
