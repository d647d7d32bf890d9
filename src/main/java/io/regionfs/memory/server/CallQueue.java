package io.regionfs.memory.server;

import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/** Calls of one kind, and the threads that answer them. Safe for use by many threads. */
final class CallQueue {
  private static final int LEAST_THREADS = 4;
  private static final int MOST_UNANSWERED = 4096;

  private final Workers workers;
  private final CompletableFuture<Void> drained = new CompletableFuture<>();

  /** Calls that are not answered yet. */
  private final AtomicInteger accepted = new AtomicInteger();

  private volatile boolean closed;

  CallQueue(Environment environment, String name) {
    this.workers =
        new Workers(environment, name, Math.max(LEAST_THREADS, environment.processors() / 2));
  }

  /** Returns false if too many calls wait, or after {@link #close}. */
  boolean offer(Runnable answer) {
    boolean taken = false;
    try {
      if (accepted.incrementAndGet() <= MOST_UNANSWERED && !closed) {
        workers.execute(() -> run(answer));
        taken = true;
      }
      return taken;
    } finally {
      if (!taken) {
        onEnded();
      }
    }
  }

  private void run(Runnable answer) {
    try {
      answer.run();
    } finally {
      onEnded();
    }
  }

  private void onEnded() {
    if (accepted.decrementAndGet() == 0 && closed) {
      drained.complete(null);
    }
  }

  /** The result completes when the accepted calls are answered. */
  CompletableFuture<Void> close() {
    closed = true;
    if (accepted.get() == 0) {
      drained.complete(null);
    }
    return drained;
  }
}
