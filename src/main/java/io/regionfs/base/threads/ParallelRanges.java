package io.regionfs.base.threads;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * Works on the ranges of one large file in parallel. The calling thread takes part, and helpers
 * join while processors are left. All files of a process share the helpers. Ranges begin in their
 * order, so a file that is written grows almost as it would in one thread.
 */
public final class ParallelRanges {
  /**
   * A usual range: long enough for a disk, and short enough to keep all threads near each other.
   */
  public static final int BYTES = 8 << 20;

  /** As the length of a range: the calling thread does all the work, in order. */
  public static final long UNDIVIDED = Long.MAX_VALUE;

  /** For one file. Each needs a second processor, for the node that serves it. */
  public static final int MOST_THREADS =
      Math.max(1, Math.min(16, Runtime.getRuntime().availableProcessors() / 2));

  private static final Semaphore HELPERS = new Semaphore(MOST_THREADS - 1);

  private final long end;
  private final long rangeBytes;
  private final Task task;
  private final Semaphore helpers;

  @GuardedBy("this")
  private long next;

  @GuardedBy("this")
  private final Set<Thread> helping = new HashSet<>();

  @GuardedBy("this")
  private @Nullable Throwable failure;

  /** The work for one range. */
  public interface Task {
    void run(long from, long to) throws IOException;
  }

  private record Range(long from, long to) {}

  ParallelRanges(long end, long rangeBytes, Task task, Semaphore helpers) {
    this.end = end;
    this.rangeBytes = rangeBytes;
    this.task = task;
    this.helpers = helpers;
  }

  /**
   * Begins no range after a failure, and throws the first one. Even then it returns only when no
   * task runs, so the caller may close what tasks use. An interrupt passes on to the helpers.
   */
  public static void forEach(long from, long to, long rangeBytes, Task task) throws IOException {
    new ParallelRanges(to, rangeBytes, task, HELPERS).runFrom(from);
  }

  void runFrom(long start) throws IOException {
    synchronized (this) {
      next = start;
    }
    work();
    Throwable first = awaitHelpers();
    if (first instanceof IOException e) {
      throw e;
    } else if (first instanceof RuntimeException e) {
      throw e;
    } else if (first instanceof Error e) {
      throw e;
    }
  }

  private void work() {
    try {
      for (Range range = take(); range != null; range = take()) {
        if (range.to < end) {
          recruit();
        }
        task.run(range.from, range.to);
      }
    } catch (IOException | RuntimeException | Error e) {
      fail(e);
    }
  }

  private synchronized @Nullable Range take() {
    if (next >= end || failure != null) {
      return null;
    }
    long from = next;
    next += Math.min(rangeBytes, end - from);
    return new Range(from, next);
  }

  private synchronized void fail(Throwable cause) {
    failure = failure != null ? failure : cause;
  }

  private void recruit() {
    if (helpers.tryAcquire() && !DaemonThreads.tryRun(this::help, "regionfs-ranges")) {
      helpers.release();
    }
  }

  /** A helper that begins after the caller has returned finds no range. */
  private void help() {
    synchronized (this) {
      helping.add(Thread.currentThread());
    }
    work();
    helpers.release();
    synchronized (this) {
      helping.remove(Thread.currentThread());
      var _ = Thread.interrupted(); // the thread goes back to its pool
      notifyAll();
    }
  }

  private synchronized @Nullable Throwable awaitHelpers() {
    boolean interrupted = false;
    while (!helping.isEmpty()) {
      try {
        wait();
      } catch (InterruptedException e) {
        interrupted = true;
        fail(new InterruptedIOException("interrupted"));
        helping.forEach(Thread::interrupt);
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
    return failure;
  }
}
