package io.regionfs.base.posix.processes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.base.threads.SystemEnvironment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports when processes end that are not children of this one, for whatever reason they end. Uses
 * pidfd_open(2). Where this is not available, checks the processes every 200 ms. A thread of this
 * class makes the callbacks; it runs only while a process is watched. For any thread.
 */
public final class ProcessWatch implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ProcessWatch.class);
  private static final LibC C = LibC.INSTANCE;
  private static final int NO_DESCRIPTOR = -1;
  private static final int POLLFD_BYTES = 8;
  private static final short POLLIN = 1;
  private static final int EFD_CLOEXEC = 02000000;
  private static final int LOOK_AGAIN_MILLIS = 200;
  private static final long JOIN_MILLIS = 10_000;

  /** An eventfd that wakes the thread. Without one, the thread checks every 200 ms. */
  @GuardedBy("this")
  private int event = NO_DESCRIPTOR;

  @GuardedBy("this")
  private @Nullable CompletableFuture<Void> watching;

  @GuardedBy("this")
  private final List<Watched> all = new ArrayList<>();

  private volatile boolean closed;

  private record Watched(int pid, long start, int descriptor, Runnable ended) {
    boolean isRunning() {
      return ProcessInspector.BRIEF.isRunning(pid, start);
    }
  }

  /**
   * Calls back once, when the process has ended. If it has ended already, calls back at once in the
   * caller's thread.
   *
   * @param start as {@link Processes#startOf} gave it
   */
  public void watch(int pid, long start, Runnable ended) {
    int descriptor = (int) C.syscall(Syscalls.PIDFD_OPEN, pid, 0, 0, 0, 0, 0);
    Watched one = new Watched(pid, start, descriptor < 0 ? NO_DESCRIPTOR : descriptor, ended);
    // Check this after opening the descriptor, which may be that of a later process with the same
    // number.
    if (!one.isRunning()) {
      closeDescriptor(one);
      ended.run();
      return;
    }
    synchronized (this) {
      all.add(one);
      if (watching == null) {
        watching = CompletableFuture.runAsync(this::run, DaemonThreads.pool("process-watch"));
        event = Math.max(NO_DESCRIPTOR, C.eventfd(0, EFD_CLOEXEC));
      }
      wake();
    }
  }

  private static void closeDescriptor(Watched one) {
    if (one.descriptor != NO_DESCRIPTOR) {
      C.close(one.descriptor);
    }
  }

  private synchronized void wake() {
    if (event == NO_DESCRIPTOR) {
      return;
    }
    long one = RawMemory.allocate(Long.BYTES);
    try {
      RawMemory.putLong(one, 1);
      C.write(event, one, Long.BYTES);
    } finally {
      RawMemory.free(one);
    }
  }

  private void run() {
    for (List<Watched> now = next(); !now.isEmpty(); now = next()) {
      await(now, event());
      for (Watched one : now) {
        if (!closed && !one.isRunning()) {
          ended(one);
        }
      }
    }
  }

  private synchronized int event() {
    return event;
  }

  /** The processes to watch. If there are none, the thread has to end. */
  private synchronized List<Watched> next() {
    if (closed || all.isEmpty()) {
      all.forEach(ProcessWatch::closeDescriptor);
      all.clear();
      if (event != NO_DESCRIPTOR) {
        C.close(event);
      }
      event = NO_DESCRIPTOR;
      watching = null;
    }
    return List.copyOf(all);
  }

  private void ended(Watched one) {
    synchronized (this) {
      all.remove(one);
    }
    closeDescriptor(one);
    try {
      one.ended.run();
    } catch (RuntimeException e) {
      LOG.error("the end of process {} could not be told", one.pid, e);
    }
  }

  /**
   * Waits until a process has ended, another one has to be watched, or it is time to check again.
   */
  private static void await(List<Watched> now, int event) {
    boolean looks =
        event == NO_DESCRIPTOR || now.stream().anyMatch(one -> one.descriptor == NO_DESCRIPTOR);
    long polled = RawMemory.allocate((long) POLLFD_BYTES * (now.size() + 1));
    try {
      put(polled, event);
      int count = 1;
      for (Watched one : now) {
        if (one.descriptor != NO_DESCRIPTOR) {
          put(polled + (long) POLLFD_BYTES * count++, one.descriptor);
        }
      }
      C.poll(polled, count, looks ? LOOK_AGAIN_MILLIS : -1);
      if (RawMemory.getShort(polled + POLLFD_BYTES - Short.BYTES) != 0) {
        C.read(event, polled, Long.BYTES);
      }
    } finally {
      RawMemory.free(polled);
    }
  }

  private static void put(long polled, int descriptor) {
    RawMemory.putInt(polled, descriptor);
    RawMemory.putShort(polled + Integer.BYTES, POLLIN);
    RawMemory.putShort(polled + Integer.BYTES + Short.BYTES, (short) 0);
  }

  /** Ends the thread. There are no callbacks after this. */
  @Override
  public void close() {
    CompletableFuture<Void> last;
    synchronized (this) {
      closed = true;
      last = watching;
      wake();
    }
    boolean interrupted = Thread.interrupted();
    try {
      if (last != null) {
        var _ = SystemEnvironment.ofProcess().await(last, Duration.ofMillis(JOIN_MILLIS));
      }
    } catch (InterruptedException e) {
      interrupted = true;
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
