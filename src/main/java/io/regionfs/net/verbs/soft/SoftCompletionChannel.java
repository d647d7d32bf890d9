package io.regionfs.net.verbs.soft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.ibm.disni.verbs.IbvCompChannel;
import com.ibm.disni.verbs.IbvContext;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The channel on which threads wait for completions. A waiting thread itself reads the connections
 * that can bring a completion, so that a completion needs no extra wake-up. Threads that read other
 * connections wake it through an eventfd. No other lock is taken while this object's monitor is
 * held.
 */
final class SoftCompletionChannel extends IbvCompChannel {
  /**
   * Maximum number of connections that a waiting thread reads itself. If the channel's queues have
   * more than twice as many queue pairs, the connections' own threads read them all.
   */
  private static final int MAX_DRIVEN = 16;

  private static final int POLLFD_BYTES = 8;
  private static final int EFD_SEMAPHORE_NONBLOCK = 1 | 04000;
  private static final LibC C = LibC.INSTANCE;

  /** The working memory of one waiting thread. */
  private final class Waiter {
    final long polled = RawMemory.allocate((long) (MAX_DRIVEN + 1) * POLLFD_BYTES + 8);
    final @Nullable SocketLink[] driven = new SocketLink[MAX_DRIVEN];
    final BriefPolling polling = new BriefPolling();

    /**
     * True at the beginning of a wait. If more bytes follow the first ones, it is better to sleep
     * until many have come.
     */
    boolean mayPoll;

    int count;

    /** Whether {@link #awake} counts its thread. */
    boolean awake;

    final BooleanSupplier look = this::look;

    /** Returns whether the only connection has brought something, or there is an event. */
    private boolean look() {
      SocketLink link = driven[0];
      return (link != null && link.lookDriven()) || hasEvent();
    }
  }

  private final int wake;

  @GuardedBy("this")
  private int pending;

  @GuardedBy("this")
  private int waiting;

  /**
   * How many of the waiting threads are awake. Each of them takes an event before it sleeps again,
   * so it needs no wake-up.
   */
  @GuardedBy("this")
  private int awake;

  @GuardedBy("this")
  private boolean destroyed;

  @GuardedBy("this")
  private final ArrayDeque<Waiter> idle = new ArrayDeque<>();

  private volatile SoftCompletionQueue[] queues = new SoftCompletionQueue[0];

  SoftCompletionChannel(IbvContext context) throws IOException {
    super(-1, context);
    wake = TcpSocket.check(C.eventfd(0, LibC.O_CLOEXEC | EFD_SEMAPHORE_NONBLOCK), "eventfd");
  }

  synchronized void attach(SoftCompletionQueue queue) {
    SoftCompletionQueue[] more = Arrays.copyOf(queues, queues.length + 1);
    more[queues.length] = queue;
    queues = more;
  }

  synchronized void detach(SoftCompletionQueue queue) {
    queues = Arrays.stream(queues).filter(q -> q != queue).toArray(SoftCompletionQueue[]::new);
  }

  /** Reports a completion in an armed queue, and wakes a waiting thread. */
  void signal() {
    synchronized (this) {
      pending++;
      if (waiting > awake && pending > awake) {
        wakeOne();
      }
    }
  }

  @GuardedBy("this")
  private void wakeOne() {
    Waiter scratch = idle.isEmpty() ? new Waiter() : idle.pop();
    RawMemory.putLong(scratch.polled, 1);
    C.write(wake, scratch.polled, 8);
    idle.push(scratch);
  }

  /**
   * Waits for an event and takes it. Returns false after the timeout. A negative timeout waits for
   * ever.
   */
  boolean await(int timeoutMillis) throws IOException {
    long deadline = System.nanoTime() + timeoutMillis * 1_000_000L;
    Waiter waiter;
    synchronized (this) {
      if (take()) {
        return true;
      }
      if (timeoutMillis == 0) {
        return false;
      }
      waiting++;
      waiter = idle.isEmpty() ? new Waiter() : idle.pop();
      waiter.mayPoll = true;
    }
    try {
      for (; ; ) {
        takeOver(waiter);
        try {
          boolean steady = true;
          while (steady) {
            steady = waitOnce(waiter, timeoutMillis < 0 ? -1 : deadline - System.nanoTime());
            synchronized (this) {
              asleep(waiter);
              if (take()) {
                return true;
              }
            }
            if (timeoutMillis >= 0 && System.nanoTime() - deadline >= 0) {
              return false;
            }
          }
        } finally {
          handBack(waiter);
        }
      }
    } finally {
      release(waiter);
    }
  }

  @GuardedBy("this")
  private void wakes(Waiter waiter) {
    awake++;
    waiter.awake = true;
  }

  /** The thread takes an event now, or sleeps again. */
  @GuardedBy("this")
  private void asleep(Waiter waiter) {
    if (waiter.awake) {
      waiter.awake = false;
      awake--;
    }
  }

  private synchronized void release(Waiter waiter) {
    asleep(waiter);
    waiting--;
    idle.push(waiter);
    if (destroyed && waiting == 0) {
      closeNow();
    }
  }

  private synchronized boolean hasEvent() {
    return pending > 0;
  }

  /** Takes a pending event. */
  @GuardedBy("this")
  private boolean take() throws IOException {
    if (destroyed) {
      throw new IOException("completion channel is destroyed");
    }
    if (pending == 0) {
      return false;
    }
    pending--;
    return true;
  }

  /** Makes the waiting thread the reader of connections that no other thread is reading. */
  private void takeOver(Waiter waiter) {
    waiter.count = 0;
    int pairs = 0;
    for (SoftCompletionQueue queue : queues) {
      pairs += queue.pairs().length;
    }
    int most = pairs > 2 * MAX_DRIVEN ? 0 : MAX_DRIVEN;
    for (SoftCompletionQueue queue : queues) {
      for (SoftQueuePair pair : queue.pairs()) {
        SocketLink link = pair.link();
        if (link != null && link.drive(waiter.count < most)) {
          waiter.driven[waiter.count++] = link;
        }
      }
    }
  }

  private void handBack(Waiter waiter) {
    for (int i = 0; i < waiter.count; i++) {
      SocketLink link = waiter.driven[i];
      waiter.driven[i] = null;
      if (link != null) {
        link.handBack();
      }
    }
    waiter.count = 0;
  }

  /**
   * Waits for input or a wake-up, and handles it. Returns false if a connection has ended, so that
   * the set of connections must be determined again.
   */
  private boolean waitOnce(Waiter waiter, long nanos) {
    SocketLink first = waiter.driven[0];
    if (waiter.mayPoll && waiter.count == 1 && first != null && pollBriefly(waiter)) {
      return !first.hasEnded();
    }
    long set = waiter.polled;
    watch(set, wake);
    for (int i = 0; i < waiter.count; i++) {
      SocketLink link = waiter.driven[i];
      watch(set + (long) (i + 1) * POLLFD_BYTES, link == null ? -1 : link.descriptor());
    }
    int millis =
        nanos == -1 ? -1 : (int) Math.min(Integer.MAX_VALUE, Math.max(0, nanos) / 1_000_000 + 1);
    int ready = C.poll(set, waiter.count + 1, millis);
    synchronized (this) {
      wakes(waiter);
    }
    if (ready <= 0) {
      return true;
    }
    boolean steady = true;
    if (RawMemory.getShort(set + 6) != 0) {
      C.read(wake, set + (long) (MAX_DRIVEN + 1) * POLLFD_BYTES, 8);
    }
    for (int i = 0; i < waiter.count; i++) {
      SocketLink link = waiter.driven[i];
      if (link != null && RawMemory.getShort(set + (long) (i + 1) * POLLFD_BYTES + 6) != 0) {
        steady &= link.progressDriven();
      }
    }
    return steady;
  }

  /** Returns false if the thread has to sleep. */
  private boolean pollBriefly(Waiter waiter) {
    waiter.mayPoll = false;
    synchronized (this) {
      wakes(waiter);
    }
    boolean found = waiter.polling.until(waiter.look);
    synchronized (this) {
      if (!found && pending == 0) {
        asleep(waiter);
        return false;
      }
      return true;
    }
  }

  private static void watch(long pollfd, int fd) {
    RawMemory.putInt(pollfd, fd);
    RawMemory.putInt(pollfd + 4, LibC.POLLIN);
  }

  /** Destroys the channel. Waiting threads get an exception. */
  synchronized void destroy() {
    close();
    if (destroyed) {
      return;
    }
    destroyed = true;
    if (waiting == 0) {
      closeNow();
      return;
    }
    for (int i = 0; i < waiting; i++) {
      wakeOne();
    }
  }

  @GuardedBy("this")
  private void closeNow() {
    C.close(wake);
    for (Waiter waiter : idle) {
      RawMemory.free(waiter.polled);
    }
    idle.clear();
  }
}
