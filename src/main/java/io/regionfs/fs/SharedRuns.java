package io.regionfs.fs;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Environment;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** Lets threads that need the same work at the same time share one run of it. Thread-safe. */
final class SharedRuns<K> {
  private final Environment environment;
  private final Duration patience;

  /** Each future says whether its run has succeeded. */
  private final Map<K, CompletableFuture<Boolean>> running = new ConcurrentHashMap<>();

  /**
   * @param patience if another thread's run takes longer, or fails, the caller does the work itself
   */
  SharedRuns(Environment environment, Duration patience) {
    this.environment = environment;
    this.patience = patience;
  }

  /** Returns after a run that has begun during this call. EINTR. */
  void run(K key, Runnable work) {
    CompletableFuture<Boolean> own = new CompletableFuture<>();
    CompletableFuture<Boolean> earlier = running.putIfAbsent(key, own);
    if (earlier != null && awaitSuccess(earlier)) {
      CompletableFuture<Boolean> later = running.putIfAbsent(key, own);
      if (later != null && awaitSuccess(later)) {
        return;
      }
    }
    boolean succeeded = false;
    try {
      work.run();
      succeeded = true;
    } finally {
      running.remove(key, own);
      own.complete(succeeded);
    }
  }

  private boolean awaitSuccess(CompletableFuture<Boolean> run) {
    try {
      return environment.await(run, patience) && run.getNow(false);
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while another thread did the work", e);
    }
  }
}
