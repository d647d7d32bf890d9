package io.regionfs.base.threads;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the tasks of one owner in threads of the environment, which have its name meanwhile. Tasks
 * begin in their order. While there are none, it has no thread. Safe for use by many threads.
 */
public final class Workers implements Executor, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Workers.class);

  private final Environment environment;
  private final String name;
  private final int most;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  @GuardedBy("this")
  private final Queue<Runnable> waiting = new ArrayDeque<>();

  @GuardedBy("this")
  private final List<Thread> working = new ArrayList<>();

  /** Also those that have not begun to work. */
  @GuardedBy("this")
  private int threads;

  private volatile boolean closed;

  /**
   * @param most how many tasks run at a time
   */
  public Workers(Environment environment, String name, int most) {
    this.environment = environment;
    this.name = name;
    this.most = most;
  }

  /** Throws {@link RejectedExecutionException} after {@link #close}. */
  @Override
  public void execute(Runnable task) {
    synchronized (this) {
      if (closed) {
        throw new RejectedExecutionException(name + " is closed");
      }
      waiting.add(task);
      if (threads == most) {
        return;
      }
      threads++;
    }
    try {
      environment.execute(this::work);
    } catch (OutOfMemoryError e) { // not even a timer can start, in a process without spare threads
      if (tryWithdraw(task)) {
        throw e;
      }
    }
  }

  /** Runs a task after this time, unless this object is closed by then. The task may wait. */
  @CanIgnoreReturnValue
  public Environment.Timer schedule(Duration delay, Runnable task) {
    return environment.schedule(delay, () -> executeUnlessClosed(task));
  }

  /** As {@link #execute}, for a task that nobody needs after {@link #close}. */
  public void executeUnlessClosed(Runnable task) {
    try {
      execute(task);
    } catch (RejectedExecutionException e) {
      LOG.debug("A task is dropped: {}", e.getMessage());
    }
  }

  /** False if another thread has taken the task, so that the caller must not do its work too. */
  private synchronized boolean tryWithdraw(Runnable task) {
    onThreadGone();
    return waiting.remove(task);
  }

  @GuardedBy("this")
  private void onThreadGone() {
    if (--threads == 0 && closed) {
      ended.complete(null);
    }
  }

  private void work() {
    Thread self = Thread.currentThread();
    String before = self.getName();
    self.setName(name);
    for (Runnable task = next(self); task != null; task = next(self)) {
      try {
        task.run();
      } catch (RuntimeException | LinkageError | AssertionError | VirtualMachineError e) {
        LOG.error("A task of {} has failed", name, e);
      }
    }
    self.setName(before);
  }

  /** Null: the thread is not one of these any more. */
  private synchronized @Nullable Runnable next(Thread self) {
    working.remove(self);
    var _ = Thread.interrupted(); // it was meant for the last task
    Runnable task = waiting.poll();
    if (task != null) {
      working.add(self);
    } else {
      onThreadGone();
    }
    return task;
  }

  public boolean isClosed() {
    return closed;
  }

  /** Drops the tasks that have not begun, and interrupts the others. Does not wait. */
  @Override
  public void close() {
    var _ = abort();
  }

  /** As {@link #close}. Returns the dropped tasks. */
  synchronized List<Runnable> abort() {
    List<Runnable> dropped = List.copyOf(waiting);
    waiting.clear();
    refuseFurtherTasks();
    working.forEach(Thread::interrupt);
    return dropped;
  }

  synchronized void refuseFurtherTasks() {
    closed = true;
    if (threads == 0) {
      ended.complete(null);
    }
  }

  /** Closes this object and waits for its tasks. An interrupt ends the wait, and stays set. */
  public void closeAndAwait(Duration most) {
    close();
    try {
      if (!environment.await(ended, most)) {
        LOG.warn("A task of {} has not ended within {} s", name, most.toSeconds());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Completes when this object is closed and its tasks have ended. */
  public CompletableFuture<Void> ended() {
    return ended;
  }
}
