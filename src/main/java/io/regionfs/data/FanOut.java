package io.regionfs.data;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.threads.DaemonThreads;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Does something at several hosts at the same time. */
final class FanOut {
  /** For the transfer of less, it takes longer to wake another thread. */
  static final int LEAST_BYTES = 256 << 10;

  private static final long IDLE_SECONDS = 10;

  private static final Executor THREADS =
      new ThreadPoolExecutor(
          0,
          Integer.MAX_VALUE,
          IDLE_SECONDS,
          TimeUnit.SECONDS,
          new SynchronousQueue<>(),
          DaemonThreads.numbered("stripes"));

  private FanOut() {}

  /** What another thread does. */
  private static final class Task implements Runnable {
    private final Runnable work;
    private final CountDownLatch ended = new CountDownLatch(1);
    private volatile @Nullable RuntimeException failure;

    @GuardedBy("this")
    private @Nullable Thread thread;

    @GuardedBy("this")
    private boolean interrupted;

    Task(Runnable work) {
      this.work = AttemptGuard.carried(work);
    }

    @Override
    public void run() {
      begin();
      try {
        work.run();
      } catch (RuntimeException e) {
        failure = e;
      } finally {
        end();
        ended.countDown();
      }
    }

    private synchronized void begin() {
      thread = Thread.currentThread();
      if (interrupted) {
        thread.interrupt();
      }
    }

    /** After this, no interrupt reaches the thread, and none is pending. */
    private synchronized void end() {
      thread = null;
      boolean unused = Thread.interrupted();
    }

    synchronized void interrupt() {
      interrupted = true;
      if (thread != null) {
        thread.interrupt();
      }
    }
  }

  /**
   * Returns when all works have ended, as they use the caller's memory. This thread does the first.
   * An interrupt of this thread interrupts all.
   *
   * @throws RuntimeException that of one which has failed
   */
  static void run(List<Runnable> works) {
    List<Task> tasks = new ArrayList<>();
    try {
      for (Runnable work : works.subList(1, works.size())) {
        Task task = new Task(work);
        THREADS.execute(task);
        tasks.add(task);
      }
      works.get(0).run();
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        tasks.forEach(Task::interrupt);
      }
      throw e;
    } finally {
      await(tasks);
    }
    for (Task task : tasks) {
      RuntimeException failure = task.failure;
      if (failure != null) {
        throw failure;
      }
    }
  }

  private static void await(List<Task> tasks) {
    boolean interrupted = false;
    for (Task task : tasks) {
      while (task.ended.getCount() > 0) {
        try {
          task.ended.await();
        } catch (InterruptedException e) {
          interrupted = true;
          tasks.forEach(Task::interrupt);
        }
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
