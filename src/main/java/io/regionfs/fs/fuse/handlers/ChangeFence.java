package io.regionfs.fs.fuse.handlers;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.processes.ProcessInspector;
import io.regionfs.base.posix.processes.Processes;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Freezes a mount for the last copy of its files: changes of names and attributes, and opens for
 * writing, fail with EROFS. Descriptors that are open already can still write. A freeze ends with
 * the process that has asked for it. Safe for use by many threads.
 */
public final class ChangeFence {
  private static final long POLL_NANOS = 1_000_000;

  private record Owner(long pid, long start) {}

  private final AtomicInteger inProgress = new AtomicInteger();
  private volatile @Nullable Owner owner;

  ChangeFence() {}

  /** A change begins. {@link #check} and {@link #leave} must follow. */
  void enter() {
    inProgress.incrementAndGet();
  }

  /** EROFS if the mount is frozen. */
  void check() {
    Owner now = owner;
    if (now != null && ProcessInspector.BRIEF.isRunning(now.pid, now.start)) {
      throw new FsException(Errno.EROFS, "process " + now.pid + " is staging the files out");
    }
  }

  void leave() {
    inProgress.decrementAndGet();
  }

  /**
   * Returns when the changes in progress have ended.
   *
   * @throws FsException if they have not ended in time. The mount is then not frozen
   */
  public void freeze(long pid, Duration patience) {
    owner = new Owner(pid, Processes.startOf(pid));
    long start = System.nanoTime();
    while (inProgress.get() > 0) {
      if (System.nanoTime() - start > patience.toNanos()) {
        thaw();
        throw new FsException(
            Errno.ETIMEDOUT, "a program's call does not end: see 'regionfs status'");
      }
      LockSupport.parkNanos(POLL_NANOS);
    }
  }

  public void thaw() {
    owner = null;
  }
}
