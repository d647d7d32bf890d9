package io.regionfs.fuse.cache.pages;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.posix.Processes;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * The size in the answer to a SETATTR of one file. The kernel always takes it, as soon as the
 * caller runs again. By then another host may have extended the file, and a read that relies on the
 * new size would end early. So an answer includes the sizes that were raised during its request,
 * and a later raise waits until the kernel has taken the answer. Thread-safe.
 */
final class SetSize {
  static final long IGNORES_RAISES = -1;

  private static final long POLL_NANOS = 200_000;

  private record Answer(long size, int thread, long since, boolean sent) {}

  @GuardedBy("this")
  private long raises;

  @GuardedBy("this")
  private long lastRaised;

  /** Null if the kernel has taken it. */
  @GuardedBy("this")
  private @Nullable Answer answer;

  synchronized long raises() {
    return raises;
  }

  /**
   * Returns the size for the answer. {@link #onSent} follows.
   *
   * @param since {@link #raises} before this size was read, or {@link #IGNORES_RAISES}
   */
  synchronized long choose(long size, long since, int thread) {
    long chosen = since == raises || since == IGNORES_RAISES ? size : Math.max(size, lastRaised);
    answer = new Answer(chosen, thread, System.nanoTime(), false);
    return chosen;
  }

  synchronized void onSent(int thread) {
    if (answer != null && answer.thread == thread) {
      answer = new Answer(answer.size, thread, System.nanoTime(), true);
    }
  }

  synchronized void onInodeLocked() {
    answer = null;
  }

  synchronized void onRequestOf(int thread) {
    if (thread != 0 && answer != null && answer.thread == thread) {
      answer = null;
    }
  }

  /** Called before a notice raises the size. Waits as long as {@link KernelSize#TAKING_NANOS}. */
  void beforeRaise(long size) {
    synchronized (this) {
      raises++;
      lastRaised = size;
    }
    for (Answer smaller = below(size);
        smaller != null && (!smaller.sent || Processes.mayBeRunning(smaller.thread));
        smaller = below(size)) {
      LockSupport.parkNanos(this, POLL_NANOS);
    }
  }

  private synchronized @Nullable Answer below(long size) {
    return answer != null
            && answer.size < size
            && System.nanoTime() - answer.since < KernelSize.TAKING_NANOS
        ? answer
        : null;
  }
}
