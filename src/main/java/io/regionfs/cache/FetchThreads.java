package io.regionfs.cache;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.data.Regions;
import io.regionfs.data.TransferBuffer;
import io.regionfs.store.CachedReplica;
import io.regionfs.threads.DaemonThreads;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The threads and buffers with which pieces are fetched. */
final class FetchThreads implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(FetchThreads.class);
  private static final int BACKGROUND_THREADS = 8;
  private static final int MOST_IDLE_BUFFERS = 24;

  private final Regions regions;

  /**
   * Unbounded, because two hosts whose threads all wait for each other would stall. The threads of
   * the mounts bound what is asked for.
   */
  private final ExecutorService demanded =
      Executors.newCachedThreadPool(DaemonThreads.numbered("cache-fetch"));

  private final ExecutorService background = pool(BACKGROUND_THREADS, "cache-fill");

  @GuardedBy("this")
  private final Deque<TransferBuffer> idle = new ArrayDeque<>();

  FetchThreads(Regions regions) {
    this.regions = regions;
  }

  /** Its threads end when they are idle. */
  static ExecutorService pool(int threads, String name) {
    ThreadPoolExecutor pool =
        new ThreadPoolExecutor(
            threads,
            threads,
            10,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            DaemonThreads.numbered(name));
    pool.allowCoreThreadTimeOut(true);
    return pool;
  }

  /** Interrupts the threads, and waits for them a while. */
  static void end(ExecutorService... pools) {
    Stream.of(pools).forEach(ExecutorService::shutdownNow);
    try {
      for (ExecutorService pool : pools) {
        if (!pool.awaitTermination(10, TimeUnit.SECONDS)) {
          LOG.warn("cached replicas are still being fetched");
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** For pieces that somebody waits for. */
  ExecutorService demanded() {
    return demanded;
  }

  /** For the other pieces. */
  Executor background() {
    return background;
  }

  /** Lends a buffer for a piece. */
  @SuppressWarnings("MustBeClosedChecker") // closed here or in freeBuffers()
  void withBuffer(Consumer<TransferBuffer> use) {
    TransferBuffer buffer;
    synchronized (this) {
      buffer = idle.poll();
    }
    buffer = buffer != null ? buffer : regions.newBuffer(CachedReplica.PIECE_BYTES);
    try {
      use.accept(buffer);
    } finally {
      giveBack(buffer);
    }
  }

  private synchronized void giveBack(TransferBuffer buffer) {
    if (idle.size() < MOST_IDLE_BUFFERS && !demanded.isShutdown()) {
      idle.push(buffer);
    } else {
      buffer.close();
    }
  }

  synchronized void freeBuffers() {
    idle.forEach(TransferBuffer::close);
    idle.clear();
  }

  @Override
  public void close() {
    end(demanded, background);
    freeBuffers();
  }
}
