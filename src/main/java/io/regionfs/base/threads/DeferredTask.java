package io.regionfs.base.threads;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * A task that runs in a worker when it was asked for, once for many requests, and never twice at a
 * time. It may wait, and may ask for its next run itself. Without a request it has no timer and no
 * thread. Safe for use by many threads.
 */
public final class DeferredTask implements AutoCloseable {
  private static final Duration CLOSING = Duration.ofSeconds(10);

  private final Environment environment;
  private final Workers worker;
  private final Runnable task;

  /** The run that has not begun yet. */
  private volatile @Nullable Planned next;

  private record Planned(long dueNanos, Environment.Timer timer) {}

  /** Tells the latest plan from those that it has replaced. */
  @GuardedBy("this")
  private long plans;

  public DeferredTask(Environment environment, String name, Runnable task) {
    this.environment = environment;
    this.worker = new Workers(environment, name, 1);
    this.task = task;
  }

  /** A run begins after this call, and within this time unless one is running. Does not wait. */
  public void runWithin(Duration delay) {
    long due = environment.nanos() + delay.toNanos();
    if (!isPlannedBy(due)) {
      plan(due, delay);
    }
  }

  private boolean isPlannedBy(long due) {
    Planned planned = next;
    return planned != null && planned.dueNanos - due <= 0;
  }

  private synchronized void plan(long due, Duration delay) {
    if (!isPlannedBy(due) && !worker.isClosed()) {
      cancel();
      long plan = plans;
      next = new Planned(due, worker.schedule(delay, () -> run(plan)));
    }
  }

  private void run(long plan) {
    synchronized (this) {
      if (plan != plans) {
        return;
      }
      next = null;
    }
    task.run();
  }

  private synchronized void cancel() {
    Planned planned = next;
    if (planned != null) {
      planned.timer.cancel();
    }
    next = null;
    plans++;
  }

  /** Interrupts a run, and waits for its end. */
  @Override
  public void close() {
    worker.closeAndAwait(CLOSING);
    cancel();
  }
}
