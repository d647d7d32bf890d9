package io.regionfs.copy.archive.snapshot;

import io.regionfs.base.threads.DaemonThreads;
import java.io.IOException;
import java.util.Arrays;
import java.util.Collection;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;

/** Works on many files at once, so that their waits for other hosts do not add up. */
public final class Workers implements AutoCloseable {
  private static final int THREADS = 16;

  private final ExecutorService pool = DaemonThreads.pool(THREADS, "regionfs-files");

  /** The work for one item. */
  public interface Task<T> {
    void run(T item) throws IOException;
  }

  /**
   * Begins the items in their order, and none after a failure. Even then it returns only when no
   * task runs, so the caller may close the descriptors that tasks use.
   */
  public <T> void forEach(Collection<T> items, Task<T> task) throws IOException {
    Queue<T> left = new ConcurrentLinkedQueue<>(items);
    Queue<IOException> failures = new ConcurrentLinkedQueue<>();
    Runnable work =
        () -> {
          try {
            for (T item = left.poll(); item != null; item = left.poll()) {
              task.run(item);
            }
          } catch (IOException e) {
            failures.add(e);
          } finally {
            left.clear();
          }
        };
    CompletableFuture<?>[] running = new CompletableFuture<?>[Math.min(THREADS, items.size())];
    Arrays.setAll(running, i -> CompletableFuture.runAsync(work, pool));
    CompletableFuture.allOf(running).join();
    if (!failures.isEmpty()) {
      throw failures.remove();
    }
  }

  @Override
  public void close() {
    pool.shutdown();
  }
}
