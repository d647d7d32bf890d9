package io.regionfs.base.threads;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs each task in a thread of its own, and goes on when no further thread can start: the user's
 * job may have used up {@code ulimit -u} or {@code pids.max}. A task gets the first of these:
 *
 * <ol>
 *   <li>an idle thread, if more than the spare ones are idle
 *   <li>a new thread
 *   <li>a spare thread
 *   <li>the next thread that becomes idle or can start
 * </ol>
 *
 * <p>Thread-safe.
 */
public final class ThreadPool implements Executor, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ThreadPool.class);
  private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final long WARNING_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** The JVM prints two lines for each failed start, so none follows within this time. */
  static final Duration PAUSE = Duration.ofSeconds(1);

  private final Environment clock;
  private final ThreadFactory factory;
  private final Consumer<Thread> starter;

  /** The thread that worked last comes first, so the spare ones stay unused and small. */
  @GuardedBy("this")
  private final Deque<Member> idle = new ArrayDeque<>();

  @GuardedBy("this")
  private final Queue<Runnable> waiting = new ArrayDeque<>();

  @GuardedBy("this")
  private int spare;

  @GuardedBy("this")
  private boolean closed;

  @GuardedBy("this")
  private long nextWarningNanos;

  private volatile boolean paused;

  /**
   * @param starter as {@link Thread#start}
   */
  public ThreadPool(Environment clock, String name, Consumer<Thread> starter) {
    this.clock = clock;
    this.factory = DaemonThreads.numbered(name);
    this.starter = starter;
    this.nextWarningNanos = clock.nanos();
  }

  /** Starts so many spare threads, as far as it can. Later threads replace missing ones. */
  public void keepSpare(int threads) {
    synchronized (this) {
      spare = threads;
    }
    startIdle(threads);
  }

  @Override
  public void execute(Runnable task) {
    while (!giveToSurplus(task) && !tryStart(new Member(task).thread)) {
      synchronized (this) {
        if (give(task, 0, false) != null) {
          return;
        }
        if (paused && !closed) { // otherwise nothing would look at the queue
          waiting.add(task);
          return;
        }
      }
    }
  }

  /** As {@link #execute} for a task that may last for hours, within the limit of {@link #lend}. */
  boolean tryExecuteLasting(Runnable task) {
    return giveToSurplus(task) || tryStart(new Member(task).thread) || lend(task, false) != null;
  }

  /**
   * Gives a spare thread to a task that may keep it for hours. Returns null if only a quarter of
   * them is left, which is for short tasks.
   *
   * @param ends whether the thread ends with the task, so that it can be joined
   */
  synchronized @Nullable Thread lend(Runnable task, boolean ends) {
    return give(task, spare / 4, ends);
  }

  /** Whether threads are missing that this pool would keep spare. */
  synchronized boolean lacksSpare() {
    return idle.size() < spare;
  }

  /** Starts any thread. Returns false at the limit. */
  boolean tryStart(Thread thread) {
    if (paused) {
      return false;
    }
    try {
      starter.accept(thread);
      return true;
    } catch (OutOfMemoryError e) {
      pause();
      return false;
    }
  }

  private synchronized void pause() {
    if (paused) {
      return;
    }
    var _ = clock.schedule(PAUSE, this::resume);
    paused = true;
    if (clock.nanos() - nextWarningNanos >= 0) {
      nextWarningNanos = clock.nanos() + WARNING_NANOS;
      LOG.warn(
          "No further thread can start, so requests may wait for each other: raise 'ulimit -u' or the cgroup's pids.max, or stop processes");
    }
  }

  /** Each new thread looks for a waiting task. */
  private void resume() {
    int missing;
    synchronized (this) {
      paused = false;
      missing = waiting.size();
    }
    startIdle(missing);
  }

  private void startIdle(int threads) {
    int started = 0;
    while (started < threads && tryStart(new Member(() -> {}).thread)) {
      started++;
    }
  }

  private synchronized boolean giveToSurplus(Runnable task) {
    if (closed) {
      throw new RejectedExecutionException("the pool is closed");
    }
    return give(task, spare, false) != null;
  }

  @GuardedBy("this")
  private @Nullable Thread give(Runnable task, int keptIdle, boolean ends) {
    if (idle.size() <= keptIdle) {
      return null;
    }
    Member member = idle.pop();
    member.ends = ends;
    member.task = task;
    LockSupport.unpark(member.thread);
    return member.thread;
  }

  /** Refuses further tasks. A thread ends as soon as it is idle. */
  @Override
  public synchronized void close() {
    closed = true;
    while (!idle.isEmpty()) {
      var _ = give(() -> {}, 0, true);
    }
  }

  private final class Member implements Runnable {
    final Thread thread;
    volatile @Nullable Runnable task;
    volatile boolean ends;

    Member(Runnable first) {
      task = first;
      thread = factory.newThread(this);
    }

    @Override
    public void run() {
      do {
        runTask();
      } while (!ends && awaitTask());
    }

    private void runTask() {
      try {
        Objects.requireNonNull(task).run();
      } catch (RuntimeException | Error e) { // this thread may be irreplaceable
        LOG.error("A task has failed", e);
      }
    }

    /** Returns false if the thread has to end. */
    private boolean awaitTask() {
      synchronized (ThreadPool.this) {
        task = waiting.poll();
        if (task == null) {
          if (closed) {
            return false;
          }
          idle.push(this);
        }
      }
      long end = System.nanoTime() + IDLE_NANOS;
      while (true) {
        boolean interrupted = Thread.interrupted(); // it was meant for the last task
        long left = end - System.nanoTime();
        if (task != null) {
          if (interrupted && ends) {
            thread.interrupt(); // or came from the thread's new owner
          }
          return true;
        } else if (left > 0) {
          LockSupport.parkNanos(this, left);
        } else if (leaveIfSurplus()) {
          return false;
        } else {
          LockSupport.park(this);
        }
      }
    }

    private boolean leaveIfSurplus() {
      synchronized (ThreadPool.this) {
        return idle.size() > spare && idle.removeLastOccurrence(this);
      }
    }
  }
}
