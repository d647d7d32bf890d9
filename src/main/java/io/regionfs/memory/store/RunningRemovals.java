package io.regionfs.memory.store;

import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/** The removals of regions that have begun, and whose memory still counts. Thread-safe. */
final class RunningRemovals {
  private final AtomicLong numbers = new AtomicLong();
  private final Map<Long, CompletableFuture<Void>> running = new ConcurrentHashMap<>();

  void run(Runnable removal) {
    long number = numbers.incrementAndGet();
    CompletableFuture<Void> ended = new CompletableFuture<>();
    running.put(number, ended);
    try {
      removal.run();
    } finally {
      running.remove(number);
      ended.complete(null);
    }
  }

  /** Completes when those have ended that are running now. */
  CompletableFuture<Void> ended() {
    return CompletableFuture.allOf(running.values().toArray(new CompletableFuture<?>[0]));
  }
}
