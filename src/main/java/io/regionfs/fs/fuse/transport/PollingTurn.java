package io.regionfs.fs.fuse.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * Decides which thread receives requests if only one thread at a time polls for them. The thread
 * that has the turn is the holder.
 *
 * <ul>
 *   <li>If requests are quick, the holder keeps its turn while it serves them, because waking
 *       another thread would take longer than the request.
 *   <li>If a request takes longer than {@link #PATIENCE_NANOS}, a waiting thread that watches the
 *       holder takes the turn away. That thread sleeps on a timer which the holder postpones once
 *       in that time, so shorter requests wake nobody. After the last request it expires in vain.
 *   <li>While requests take long on average and often meet, the holder gives up its turn before it
 *       serves a request. It also does when its request begins to wait for other requests.
 * </ul>
 *
 * <p>So there is always a thread that receives requests, except for periods of up to twice {@link
 * #PATIENCE_NANOS}.
 *
 * <p>Thread-safe.
 */
public final class PollingTurn implements AutoCloseable {
  /** How long the holder may serve one request before its turn is taken away. */
  private static final long PATIENCE_NANOS = 1_000_000;

  /** About how long it takes to wake a thread. This is worth it for requests that take longer. */
  private static final long QUICK_NANOS = 25_000;

  /**
   * Once in this many requests, the holder keeps its turn even if requests take long, to measure
   * one.
   */
  private static final int PROBE_EVERY = 64;

  /** The value of {@link #meetings} if every request meets another. */
  private static final int ALWAYS = 1 << 16;

  /**
   * No program waits for RELEASE and FORGET. So up to half of a single program's requests meet
   * others.
   */
  private static final int OFTEN = ALWAYS * 5 / 8;

  /** One thread cannot keep up, however quick the requests are. */
  private static final int NEARLY_ALWAYS = ALWAYS * 15 / 16;

  private final KernelTimer timer = new KernelTimer();
  private final boolean parallel;

  @GuardedBy("this")
  private @Nullable Thread holder;

  /** The threads that serve a request without having the turn. */
  @GuardedBy("this")
  private final Set<Thread> serving = new HashSet<>();

  /** A moving average of how many requests arrive while another one is being served. */
  @GuardedBy("this")
  private int meetings;

  @GuardedBy("this")
  private int lastCaller;

  /**
   * Wakes the threads that neither have the turn nor watch it. The latest is the first, because its
   * memory is still in the caches.
   */
  @GuardedBy("this")
  private final Deque<Semaphore> waiting = new ArrayDeque<>();

  /** Whether a thread waits for the timer. */
  @GuardedBy("this")
  private boolean watched;

  /** When the timer expires; in the past if it is not set. */
  @GuardedBy("this")
  private long timerEnd = System.nanoTime();

  @GuardedBy("this")
  private long timersSet;

  /** Whether the holder is serving a request. */
  @GuardedBy("this")
  private boolean current;

  @GuardedBy("this")
  private long taken;

  @GuardedBy("this")
  private long takenAt;

  /** A moving average of how long a request takes. */
  @GuardedBy("this")
  private long averageNanos;

  /**
   * @param parallel whether threads without the turn take requests that wait
   */
  PollingTurn(boolean parallel) {
    this.parallel = parallel;
  }

  /** Waits until it is the calling thread's turn. */
  void take() {
    for (Runnable wait = tryTake(); wait != null; wait = tryTake()) {
      wait.run();
    }
  }

  /**
   * Returns null if the calling thread has the turn; otherwise how it waits, without the monitor.
   */
  private synchronized @Nullable Runnable tryTake() {
    Thread me = Thread.currentThread();
    if (holder == me) {
      averageNanos += (System.nanoTime() - takenAt - averageNanos) / 8;
    } else {
      serving.remove(me);
      if (holder != null && watched) {
        Semaphore woken = new Semaphore(0);
        waiting.push(woken);
        return woken::acquireUninterruptibly;
      }
      if (holder != null) {
        watched = true;
        return this::watch;
      }
      holder = me;
    }
    current = false;
    return null;
  }

  private void watch() {
    timer.await();
    onTimer();
  }

  /** If the request is younger, {@link #taken} has set the timer again. */
  private synchronized void onTimer() {
    watched = false;
    if (current && System.nanoTime() - takenAt >= PATIENCE_NANOS) {
      averageNanos += (PATIENCE_NANOS - averageNanos) / 8;
      giveUp();
    }
  }

  @GuardedBy("this")
  private void setTimer(long nanos) {
    timerEnd = System.nanoTime() + nanos;
    timersSet++;
    timer.set(nanos);
  }

  @GuardedBy("this")
  private void giveUp() {
    if (holder != null) {
      serving.add(holder);
      holder = null;
    }
    current = false;
  }

  @GuardedBy("this")
  private void wakeSuccessor() {
    if (!waiting.isEmpty()) {
      waiting.pop().release();
    } else if (watched) {
      setTimer(1);
    }
  }

  /**
   * The holder has received a request and is about to serve it.
   *
   * @param waited whether the request was there already when the holder looked for one
   * @param caller the thread that waits for the reply; 0: none, or not known
   * @return whether it keeps the turn
   */
  synchronized boolean taken(boolean waited, int caller) {
    taken++;
    // A thread's request cannot meet its last one, even if it comes before the holder is back.
    boolean meets = (caller == 0 || caller != lastCaller) && (waited || !serving.isEmpty());
    lastCaller = caller == 0 ? lastCaller : caller;
    meetings += ((meets ? ALWAYS : 0) - meetings) / 16;
    if (isOverloaded() && taken % PROBE_EVERY != 0) {
      giveUp();
      wakeSuccessor();
      return false;
    }
    current = true;
    takenAt = System.nanoTime();
    if (timerEnd - takenAt < PATIENCE_NANOS) {
      setTimer(2 * PATIENCE_NANOS);
    }
    if (!waiting.isEmpty() && !watched) {
      waiting.pop().release();
    }
    return true;
  }

  /** The calling thread's request is about to wait for other requests. */
  synchronized void pass() {
    if (holder == Thread.currentThread()) {
      giveUp();
      wakeSuccessor();
    }
  }

  @GuardedBy("this")
  private boolean isOverloaded() {
    return averageNanos > QUICK_NANOS ? meetings > OFTEN : parallel && meetings > NEARLY_ALWAYS;
  }

  /** How often the timer has been set. */
  synchronized long timersSet() {
    return timersSet;
  }

  /** The calling thread will receive no more requests. */
  synchronized void leave() {
    serving.remove(Thread.currentThread());
    if (holder == Thread.currentThread()) {
      holder = null;
      current = false;
      wakeSuccessor();
    }
  }

  /** All threads must have left. */
  @Override
  public void close() {
    timer.close();
  }
}
