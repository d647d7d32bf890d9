package io.regionfs.replication;

import io.regionfs.threads.DaemonThreads;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Works on many files at once. The work for a small file is mostly waiting for calls, and the
 * metadata service commits the commands of several callers together.
 */
final class RepairWorkers implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(RepairWorkers.class);
  private static final int THREADS = 8;

  private final ExecutorService threads =
      Executors.newCachedThreadPool(DaemonThreads.numbered("copy-repair"));

  /** Returns when all is done, or this thread is interrupted. A failure ends only its own item. */
  <T> void forEach(Collection<T> items, Consumer<T> action) {
    Queue<T> left = new ConcurrentLinkedQueue<>(items);
    List<Callable<Object>> workers = new ArrayList<>();
    while (workers.size() < Math.min(THREADS, items.size())) {
      workers.add(Executors.callable(() -> drain(left, action)));
    }
    try {
      var unused = threads.invokeAll(workers);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (RejectedExecutionException e) {
      LOG.debug("this host is leaving", e);
    }
  }

  private <T> void drain(Queue<T> left, Consumer<T> action) {
    while (!threads.isShutdown()) {
      T item = left.poll();
      if (item == null) {
        return;
      }
      Replicator.logged(() -> action.accept(item));
    }
  }

  /** Interrupts the work, and waits for its end. */
  @Override
  public void close() {
    threads.shutdownNow();
    try {
      if (!threads.awaitTermination(10, TimeUnit.SECONDS)) {
        LOG.warn("copies are still being made");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
