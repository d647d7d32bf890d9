package io.regionfs.fs.fuse.transport;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.posix.processes.ThreadFate;
import io.regionfs.base.posix.processes.ThreadState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Decides what the kernel's INTERRUPT (a signal for the calling thread) does to a request. Programs
 * repeat a call that has failed with EINTR, and a change that was sent to a host cannot be taken
 * back. So, as on NFS:
 *
 * <ul>
 *   <li>A wait for a lock or a word yields to any signal.
 *   <li>Any other request yields only when its caller is being killed. The kernel sends one
 *       INTERRUPT for a request, at the first signal. So the caller's signals are watched from then
 *       on.
 *   <li>If this process cannot see the caller, the request yields after {@link #UNSEEN_GRACE}.
 * </ul>
 *
 * <p>Thread-safe.
 */
public final class Interrupts {
  /** How long a request may run undisturbed. Most end by themselves in this time. */
  public static final Duration GRACE = Duration.ofSeconds(1);

  /**
   * The same if nothing is known about the signal. Longer than a lease and a fail-over, so that a
   * harmless signal does not end the wait for a host.
   */
  static final Duration UNSEEN_GRACE = Duration.ofSeconds(15);

  private static final Duration WATCH_PERIOD = Duration.ofMillis(100);

  private final ScheduledExecutorService clock;
  private final List<CurrentRequest> threads = new CopyOnWriteArrayList<>();
  private final Map<Long, Waiting> waits = new ConcurrentHashMap<>();
  private final OriginReads originReads;

  private static final class Waiting {
    final InterruptibleWait request;

    /** When its thread began the request. */
    final long sinceNanos;

    /** A second interrupt would disturb its cancellation. Used only by the clock's thread. */
    boolean isOverdue;

    Waiting(InterruptibleWait request, long sinceNanos) {
      this.request = request;
      this.sinceNanos = sinceNanos;
    }
  }

  /**
   * @param clock the caller closes it
   */
  public Interrupts(ScheduledExecutorService clock) {
    this.clock = clock;
    this.originReads =
        new OriginReads(
            clock,
            OriginReads.PATIENCE,
            request -> threads.forEach(thread -> thread.interrupt(request)));
  }

  /** These are interrupted without a signal. */
  public OriginReads originReads() {
    return originReads;
  }

  /** So are {@link OverdueRequests}, from now on. */
  public void endRequestsWithin(Duration timeout) {
    OverdueRequests overdue = new OverdueRequests(timeout);
    long period = overdue.period().toNanos();
    Future<?> _ =
        clock.scheduleWithFixedDelay(() -> check(overdue), period, period, TimeUnit.NANOSECONDS);
  }

  private void check(OverdueRequests overdue) {
    threads.forEach(overdue::check);
    long now = System.nanoTime();
    for (Waiting wait : waits.values()) {
      wait.isOverdue = wait.isOverdue || overdue.tryEnd(wait.request, now - wait.sinceNanos);
    }
  }

  /** Whether the thread of this request was interrupted for the request's age. */
  public boolean isOverdue(long request) {
    return threads.stream().anyMatch(thread -> thread.isOverdue(request));
  }

  public void add(CurrentRequest thread) {
    threads.add(thread);
  }

  public void remove(CurrentRequest thread) {
    threads.remove(thread);
    thread.leave();
  }

  /**
   * Tells when all requests are known that threads have received by now.
   *
   * @return a condition that becomes true then
   */
  public BooleanSupplier received() {
    List<BooleanSupplier> left = new ArrayList<>();
    threads.forEach(thread -> left.add(thread.received()));
    return () -> {
      left.removeIf(BooleanSupplier::getAsBoolean);
      return left.isEmpty();
    };
  }

  /** From now on, an interrupt ends this wait at once. So does one that has come already. */
  public void add(InterruptibleWait wait) {
    long age = 0;
    for (CurrentRequest thread : threads) {
      age = thread.unique() == wait.unique() ? thread.age() : age;
    }
    waits.put(wait.unique(), new Waiting(wait, System.nanoTime() - age));
    if (threads.stream().anyMatch(thread -> thread.wasSignalledIn(wait.unique()))) {
      wait.interrupt(Errno.EINTR);
    }
  }

  public void remove(InterruptibleWait wait) {
    waits.remove(wait.unique());
  }

  /**
   * Notes that the caller of a request has received a signal.
   *
   * @return false if no thread has begun to serve this request
   */
  public boolean interrupt(long request) {
    if (interruptWait(request)) {
      return true;
    }
    for (CurrentRequest thread : threads) {
      if (thread.unique() == request) {
        thread.onSignal(request);
        watchAfter(Math.max(0, GRACE.toNanos() - thread.age()), thread, request);
        var _ = interruptWait(request); // it may just have begun
        return true;
      }
    }
    return interruptWait(request); // it may have left its thread meanwhile
  }

  /**
   * Ends the wait of this thread's request if its caller has had a signal that the kernel has not
   * reported. Such a caller sleeps uninterruptibly. To be called by that thread.
   */
  void lookForMissedSignal(CurrentRequest thread) {
    lookForMissedSignal(thread.unique(), thread.caller());
  }

  private void lookForMissedSignal(long request, int caller) {
    Runnable look =
        () -> {
          ThreadState state =
              waits.containsKey(request)
                  ? Processes.stateWithoutWaitOf(caller)
                  : ThreadState.HIDDEN;
          if (state.isBlocked()) {
            var _ = interruptWait(request);
          } else if (!state.isAsleep() && !state.equals(ThreadState.HIDDEN)) {
            lookForMissedSignal(request, caller);
          }
        };
    var _ = clock.schedule(look, WATCH_PERIOD.toNanos(), TimeUnit.NANOSECONDS);
  }

  private void watchAfter(long nanos, CurrentRequest thread, long request) {
    Future<?> _ = clock.schedule(() -> watch(thread, request), nanos, TimeUnit.NANOSECONDS);
  }

  private void watch(CurrentRequest thread, long request) {
    if (thread.unique() == request && !yields(thread)) {
      watchAfter(WATCH_PERIOD.toNanos(), thread, request);
      return;
    }
    thread.interrupt(request);
    var _ = interruptWait(request); // it may have begun to wait for a lock meanwhile
  }

  private static boolean yields(CurrentRequest thread) {
    return thread.waitsForLock()
        || switch (ThreadFate.of(thread.caller())) {
          case KILLED -> true;
          case GOES_ON -> false;
          case UNKNOWN -> thread.age() >= UNSEEN_GRACE.toNanos();
        };
  }

  private boolean interruptWait(long request) {
    Waiting wait = waits.get(request);
    if (wait != null) {
      wait.request.interrupt(Errno.EINTR);
    }
    return wait != null;
  }

  /**
   * Calls {@link #interrupt} after {@link #GRACE}, for a request that a thread may be about to
   * begin.
   */
  public void interruptLater(long request) {
    Future<?> _ = clock.schedule(() -> interrupt(request), GRACE.toMillis(), TimeUnit.MILLISECONDS);
  }

  /**
   * Interrupts all requests that are being served, at once. Waits for locks end with ENOTCONN.
   * EINTR would be wrong: the program has received no signal, so the kernel would make it try
   * again.
   */
  public void interruptAll() {
    for (CurrentRequest thread : threads) {
      thread.interrupt(thread.unique());
    }
    waits.values().forEach(wait -> wait.request.interrupt(Errno.ENOTCONN));
  }

  /** The number of requests that have run longer than {@link #GRACE}. */
  int slow() {
    int slow = 0;
    for (CurrentRequest thread : threads) {
      if (thread.age() > GRACE.toNanos()) {
        slow++;
      }
    }
    return slow;
  }
}
