package io.regionfs.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.posix.PageFrames;
import io.regionfs.posix.Threads;
import io.regionfs.threads.DaemonThreads;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Notices when a device has pinned pages that no longer belong to their file. A program that maps a
 * direct region can free pages with madvise(MADV_REMOVE). That call goes to the tmpfs file, and the
 * kernel tells neither this process nor the device. Other hosts would go on reading and writing the
 * old pages.
 *
 * <p>So a thread compares the pages of such exposures with those that were pinned. It starts with
 * the first pin. Safe for use by many threads.
 */
final class PinWatch implements AutoCloseable {
  private static final long LEAST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long LONGEST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** The thread rests this many times as long as it has worked. */
  private static final int REST = 50;

  private final Runnable check;
  private volatile boolean closed;

  @GuardedBy("this")
  private @Nullable PageFrames frames;

  @GuardedBy("this")
  private @Nullable Thread thread;

  /**
   * @param check closes the exposures whose pages were replaced
   */
  PinWatch(Runnable check) {
    this.check = check;
  }

  /**
   * Notes the pages of memory that was just pinned. Returns the test of whether any of them has
   * left the file since. The memory must be mapped whenever that test runs.
   *
   * @param isDirect whether programs can free pages now
   */
  BooleanSupplier watch(long address, long bytes, BooleanSupplier isDirect) {
    PageFrames pages = start();
    long pinned = pages.fingerprint(address, bytes);
    return () ->
        isDirect.getAsBoolean()
            && (pinned == PageFrames.INCOMPLETE || pages.fingerprint(address, bytes) != pinned);
  }

  private synchronized PageFrames start() {
    if (frames == null) {
      frames = new PageFrames();
      thread = DaemonThreads.start(this::run, "regionfs-pin-watch");
    }
    return frames;
  }

  private void run() {
    while (!closed) {
      long start = System.nanoTime();
      check.run();
      long rest = REST * (System.nanoTime() - start);
      if (!closed) { // a lock in the check may have used up the wake-up of close()
        LockSupport.parkNanos(Math.max(LEAST_PAUSE_NANOS, Math.min(LONGEST_PAUSE_NANOS, rest)));
      }
    }
  }

  @Override
  public synchronized void close() {
    closed = true;
    if (thread != null) {
      LockSupport.unpark(thread);
      Threads.joinUninterruptibly(thread);
    }
    if (frames != null) {
      frames.close();
    }
  }
}
