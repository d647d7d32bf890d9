package io.regionfs.cache;

import io.regionfs.data.IdleBuffers;
import io.regionfs.data.Regions;
import io.regionfs.data.TransferBuffer;
import io.regionfs.store.CachedReplica;
import io.regionfs.threads.DaemonThreads;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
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

  /**
   * Unbounded, because two hosts whose threads all wait for each other would stall. The threads of
   * the mounts bound what is asked for.
   */
  private final ExecutorService demanded =
      Executors.newCachedThreadPool(DaemonThreads.numbered("cache-fetch"));

  private final ExecutorService background = DaemonThreads.pool(BACKGROUND_THREADS, "cache-fill");

  private final IdleBuffers buffers;

  @SuppressWarnings("MustBeClosedChecker") // the pool closes its buffers
  FetchThreads(Regions regions) {
    this.buffers =
        new IdleBuffers(() -> regions.newBuffer(CachedReplica.PIECE_BYTES), MOST_IDLE_BUFFERS);
  }

  /** Interrupts the threads, and waits for them a while. */
  static void end(ExecutorService... pools) {
    Stream.of(pools).forEach(ExecutorService::shutdownNow);
    try {
      for (ExecutorService pool : pools) {
        if (!pool.awaitTermination(10, TimeUnit.SECONDS)) {
          LOG.warn("cached copies are still being fetched");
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
  void withBuffer(Consumer<TransferBuffer> use) {
    buffers.lend(use);
  }

  void freeBuffers() {
    buffers.free();
  }

  @Override
  public void close() {
    end(demanded, background);
    buffers.close();
  }
}
