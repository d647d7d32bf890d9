package io.regionfs.fs.fuse.transport;

import io.regionfs.base.threads.Backoff;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/**
 * Finds a moment at which no request is in progress, and keeps it so. Threads then wait here with
 * the requests that they have received; the kernel sends these again to the next process. Passing
 * the open gate costs two atomic updates. Safe for use by many threads.
 */
public final class RequestGate {
  /** Only what requests in progress may need still begins. */
  private static final int DRAINING = 1 << 29;

  /** Nothing is in progress, and nothing begins. */
  private static final int SHUT = 1 << 30;

  private static final Backoff ATTEMPTS = Backoff.ofMillis(25, 400);
  private static final long POLL_NANOS = 100_000;

  /** The bits above, and the number of requests, notices and calls in progress. */
  private final AtomicInteger state = new AtomicInteger();

  /** {@link #leave} must follow. */
  public void enterRequest() {
    enter(DRAINING);
  }

  /** As {@link #enterRequest}, but returns false instead of waiting. */
  public boolean tryEnterRequest() {
    return tryEnter(DRAINING);
  }

  /**
   * For what requests in progress may be waiting for: a notice, a call on the own mount, or a
   * request that these cause. {@link #leave} must follow.
   */
  public void enterNeeded() {
    enter(SHUT);
  }

  private void enter(int barrier) {
    while (!tryEnter(barrier)) {
      awaitOpen(barrier);
    }
  }

  private boolean tryEnter(int barrier) {
    if ((state.incrementAndGet() & barrier) == 0) {
      return true;
    }
    leave();
    return false;
  }

  public void leave() {
    state.decrementAndGet();
  }

  private synchronized void awaitOpen(int barrier) {
    boolean interrupted = false;
    while ((state.get() & barrier) != 0) {
      try {
        wait();
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * A request in progress may wait for one that the gate holds back. So the gate opens again
   * between attempts.
   *
   * @return false if there was no such moment in time; the gate is open then
   */
  public boolean shut(Duration patience) {
    long end = System.nanoTime() + patience.toNanos();
    for (int attempt = 1; System.nanoTime() - end < 0; attempt++) {
      long nanos = ATTEMPTS.pause(attempt).toNanos();
      state.updateAndGet(now -> now | DRAINING);
      for (long start = System.nanoTime();
          System.nanoTime() - start < nanos;
          LockSupport.parkNanos(POLL_NANOS)) {
        if (state.compareAndSet(DRAINING, DRAINING | SHUT)) {
          return true;
        }
      }
      open();
      LockSupport.parkNanos(nanos);
    }
    return false;
  }

  public synchronized void open() {
    state.updateAndGet(now -> now & ~(DRAINING | SHUT));
    notifyAll();
  }
}
