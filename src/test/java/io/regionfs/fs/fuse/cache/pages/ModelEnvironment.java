package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.base.threads.ManualEnvironment;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** The threads and waits of an {@link Interleaving}. No timer is ever due. */
final class ModelEnvironment extends ManualEnvironment {
  private final Interleaving threads;

  ModelEnvironment(Interleaving threads) {
    this.threads = threads;
  }

  @Override
  public long nanos() {
    return threads.now();
  }

  @Override
  public synchronized Timer schedule(Duration delay, Runnable task) {
    return () -> {};
  }

  @Override
  public void execute(Runnable task) {
    threads.start("worker", task);
  }

  @Override
  public boolean await(CompletableFuture<?> future, Duration most) {
    threads.await('S', future::isDone, threads.now() + most.toNanos());
    return future.isDone();
  }
}
