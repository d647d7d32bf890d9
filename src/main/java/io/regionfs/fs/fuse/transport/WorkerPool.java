package io.regionfs.fs.fuse.transport;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.DaemonThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The threads that receive requests from one place and serve them.
 *
 * <p>One thread must always be waiting for the next request, for example in read(2) on /dev/fuse.
 * Otherwise a blocked operation would also block the signal that could end it. So a thread that
 * receives a request while no other thread waits starts another thread. Threads that were not
 * needed for two seconds end again.
 *
 * <p>The limit applies to operations that run, not to those that wait. So operations that have
 * taken longer than {@link Interrupts#GRACE} do not count.
 *
 * <p>Receiving and finishing a request costs two atomic updates. The lock is only for threads that
 * start or end.
 */
public final class WorkerPool {
  private static final Logger LOG = LoggerFactory.getLogger(WorkerPool.class);
  private static final int MOST_THREADS = 1024;
  private static final long WINDOW_NANOS = Duration.ofSeconds(2).toNanos();

  private final RequestSources sources;
  private final RequestHandler handler;
  private final Interrupts interrupts;
  private final ScheduledExecutorService clock;
  private final String name;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  /** Threads that wait for a request, or are about to. */
  private final AtomicInteger idle = new AtomicInteger();

  /**
   * About the largest number of simultaneous requests in this window of time. Updates may be lost.
   */
  private volatile int peak;

  private final AtomicLong windowEnd = new AtomicLong(System.nanoTime() + WINDOW_NANOS);
  private volatile int wanted;

  /** The number of threads that the pool begins with and always keeps. */
  private final int firstThreads;

  /** The number of threads. Changes only under the lock. */
  private final AtomicInteger total = new AtomicInteger();

  private volatile boolean closing;

  @GuardedBy("this")
  private final Set<Thread> threads = new HashSet<>();

  /** Threads that were told to leave and have not left. */
  @GuardedBy("this")
  private int leaving;

  @GuardedBy("this")
  private boolean watched;

  @GuardedBy("this")
  private boolean over;

  @GuardedBy("this")
  private long started;

  /** Whether this pool has used up a spare thread of the process. */
  @GuardedBy("this")
  private boolean hasSpare;

  /** The limit for the number of threads. It is lowered when a thread fails. */
  @GuardedBy("this")
  private int cap;

  /**
   * @param clock the caller closes it
   */
  WorkerPool(
      RequestSources sources,
      RequestHandler handler,
      ScheduledExecutorService clock,
      int firstThreads,
      int maxThreads,
      String name) {
    this.sources = sources;
    this.handler = handler;
    this.clock = clock;
    this.interrupts = handler.interrupts();
    this.firstThreads = firstThreads;
    this.wanted = firstThreads;
    this.cap = maxThreads;
    this.name = name;
  }

  /** Starts the first threads. Called after the answer to INIT. */
  synchronized void start() {
    for (int i = 0; i < Math.min(firstThreads, cap); i++) {
      startThread();
    }
  }

  /** Completes when the kernel sends no more requests and every thread has left its loop. */
  CompletableFuture<Void> ended() {
    return ended;
  }

  int threads() {
    return total.get();
  }

  /** Requests that are being served now. */
  int busy() {
    return Math.max(0, total.get() - idle.get());
  }

  /**
   * From now on each thread ends after its next request. But all threads stay while one of them
   * waits for the kernel to drop pages: the kernel sends a request for each changed page.
   */
  void leaveAfterNextRequest() {
    closing = true;
  }

  /**
   * Waits for every thread.
   *
   * @param deadline by {@link System#nanoTime}
   * @return false if some still run
   */
  boolean join(long deadline) {
    boolean interrupted = false;
    boolean all = true;
    for (Thread thread : snapshot()) {
      boolean joined = false;
      while (!joined) {
        try {
          long left = Math.max(1, (deadline - System.nanoTime()) / 1_000_000);
          thread.join(left);
          joined = true;
        } catch (InterruptedException e) {
          interrupted = true;
        }
      }
      all &= !thread.isAlive();
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
    return all;
  }

  private synchronized List<Thread> snapshot() {
    return new ArrayList<>(threads);
  }

  /** The calling thread enters its loop. */
  CurrentRequest joined() {
    CurrentRequest current = new CurrentRequest(Thread.currentThread());
    interrupts.add(current);
    return current;
  }

  /** The calling thread has received a request. */
  void taken() {
    int waiting = idle.decrementAndGet();
    int busy = total.get() - waiting;
    if (busy > peak) {
      peak = busy;
    }
    if (waiting <= 0) {
      grow();
    }
  }

  /**
   * The calling thread has finished its request.
   *
   * @return false if the thread has to end: the mount ends or there are too many threads
   */
  boolean served() {
    long now = System.nanoTime();
    long end = windowEnd.get();
    if (now - end > 0 && windowEnd.compareAndSet(end, now + WINDOW_NANOS)) {
      wanted = threadsFor(peak);
      peak = 0;
    }
    if ((closing || (total.get() > needed() && sources.mayShrink())) && mayLeave()) {
      return false;
    }
    idle.incrementAndGet();
    return true;
  }

  /**
   * How many threads this and the previous window of time have needed. Without this window, threads
   * that start because of a new load would be told to leave after their first request.
   */
  private int needed() {
    return Math.max(wanted, threadsFor(peak));
  }

  /** One more than the requests, to wait for the next one. */
  private int threadsFor(int requests) {
    return Math.max(firstThreads, requests + 1);
  }

  private synchronized boolean mayLeave() {
    if ((closing && handler.droppingPages() == 0)
        || (total.get() - leaving > needed()
            && idle.get() > 0
            && !(hasSpare && DaemonThreads.areScarce()))) {
      leaving++;
      return true;
    }
    return false;
  }

  /** There will be no more requests. */
  synchronized void end() {
    over = true;
  }

  /**
   * The calling thread has left its loop.
   *
   * @param told whether it left because {@link #served} returned false
   * @param wasIdle whether it was waiting for a request
   */
  synchronized void left(CurrentRequest current, boolean told, boolean wasIdle) {
    interrupts.remove(current);
    threads.remove(Thread.currentThread());
    total.decrementAndGet();
    if (told) {
      leaving--;
    } else if (wasIdle) {
      idle.decrementAndGet();
    }
    if (!told && !over) {
      cap = Math.max(1, Math.min(cap, total.get())); // a new thread would fail, too
    }
    if (threads.isEmpty()) {
      if (!over && !closing) {
        LOG.error("The last FUSE thread ended: the mount is dead");
      }
      over = true;
      ended.complete(null);
    }
  }

  /**
   * The calling thread is about to wait for requests that other threads have to serve. Starts a
   * thread if none is waiting for requests.
   */
  public void growIfNobodyReads() {
    if (idle.get() <= 0) {
      grow();
    }
  }

  private synchronized void grow() {
    if (idle.get() > 0 || over || (closing && handler.droppingPages() == 0)) {
      return;
    }
    boolean allowed = total.get() < cap || total.get() < Math.min(MOST_THREADS, cap + waiting());
    if (!(allowed && startThread()) && !watched) {
      watched = true;
      Future<?> _ =
          clock.schedule(this::growLater, Interrupts.GRACE.toMillis(), TimeUnit.MILLISECONDS);
    }
  }

  /**
   * The number of threads that may be waiting for requests that others serve. They do not count
   * against the limit.
   */
  private int waiting() {
    return interrupts.slow() + handler.droppingPages();
  }

  private synchronized void growLater() {
    watched = false;
    grow();
  }

  /** At the limit of processes it takes a spare thread, but only if all others are waiting. */
  @CanIgnoreReturnValue
  @GuardedBy("this")
  private boolean startThread() {
    Worker worker = new Worker(this, sources, handler);
    Thread thread = DaemonThreads.create(worker, name + "-" + ++started);
    int others = total.getAndIncrement();
    idle.incrementAndGet();
    try {
      if (DaemonThreads.tryStart(thread)) {
        return threads.add(thread);
      }
      if (waiting() >= others) {
        hasSpare = true;
        return threads.add(DaemonThreads.start(worker, thread.getName()));
      }
    } catch (OutOfMemoryError e) {
      LOG.debug("No spare thread is left for {}", name, e);
    }
    total.decrementAndGet();
    idle.decrementAndGet();
    return false;
  }
}
