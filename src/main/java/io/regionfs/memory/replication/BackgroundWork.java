package io.regionfs.memory.replication;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs work that may wait, and whose failure is only logged. Safe for use by many threads. */
final class BackgroundWork implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(BackgroundWork.class);
  private static final Duration CLOSING = Duration.ofSeconds(10);
  private static final int FILES_AT_ONCE = 8;

  private final Environment environment;
  private final Workers workers;

  /** As {@link Workers#Workers}. */
  BackgroundWork(Environment environment, String name, int most) {
    this.environment = environment;
    this.workers = new Workers(environment, name, most);
  }

  static void logged(Runnable task) {
    try {
      task.run();
    } catch (FsException e) {
      LOG.debug("copies are looked after again soon: {}", e.getMessage());
    } catch (RuntimeException e) {
      LOG.error("replicas are checked again soon", e);
    }
  }

  /** The result completes when the task has ended. After {@link #close}, no task begins. */
  @CanIgnoreReturnValue
  CompletableFuture<Void> start(Runnable task) {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    workers.executeUnlessClosed(() -> {
      try {
        logged(task);
      } finally {
        ended.complete(null);
      }
    });
    return ended;
  }

  /**
   * Works on several files at once: a small one mostly waits for calls, and the metadata service
   * commits the commands of several callers together. Returns when all is done, or this thread is
   * interrupted. A failure ends only its own item.
   */
  <T> void forEach(Collection<T> items, Consumer<T> action) {
    Queue<T> left = new ConcurrentLinkedQueue<>(items);
    CompletableFuture<?>[] parts = new CompletableFuture<?>[Math.min(FILES_AT_ONCE, items.size())];
    Arrays.setAll(parts, i -> start(() -> drain(left, action)));
    try {
      environment.await(CompletableFuture.anyOf(CompletableFuture.allOf(parts), workers.ended()));
    } catch (InterruptedException e) {
      left.clear();
      Thread.currentThread().interrupt();
    }
  }

  private <T> void drain(Queue<T> left, Consumer<T> action) {
    for (T next; !isClosed() && (next = left.poll()) != null; ) {
      T item = next;
      logged(() -> action.accept(item));
    }
  }

  boolean isClosed() {
    return workers.isClosed();
  }

  /** Interrupts the work, and waits for its end. */
  @Override
  public void close() {
    workers.closeAndAwait(CLOSING);
  }
}
