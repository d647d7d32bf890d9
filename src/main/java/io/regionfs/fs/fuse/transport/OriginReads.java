package io.regionfs.fs.fuse.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.fs.fuse.protocol.FuseLimits;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongConsumer;

/**
 * The READ requests that fill pages of caches' files, and so may wait for a hung origin.
 *
 * <p>The kernel sends nearly all of them as read-ahead, of which a mount can have only {@link
 * FuseLimits#MAX_BACKGROUND} in progress. Then the pages of all its other files wait too. So when
 * many have waited long, they are interrupted. The kernel ignores a failed read-ahead. It asks
 * again for each page that a program needs, with a request that has no such limit.
 *
 * <p>A program would get the failure of that second request, which looks like a read-ahead. So a
 * request for one page is never interrupted. Nor is one within an interrupted range, in case the
 * kernel reads larger folios. Thread-safe.
 */
public final class OriginReads {
  static final Duration PATIENCE = Duration.ofSeconds(2);
  static final int MANY = FuseLimits.CONGESTION_THRESHOLD;

  private static final int CHECKS_IN_PATIENCE = 4;
  private static final int MOST_REMEMBERED = 16 * FuseLimits.MAX_BACKGROUND;

  private final ScheduledExecutorService clock;
  private final long patienceNanos;
  private final LongConsumer interrupt;

  /** By the kernel's numbers of the requests. */
  private final Map<Long, Read> running = new ConcurrentHashMap<>();

  private final AtomicBoolean watched = new AtomicBoolean();

  @GuardedBy("this")
  private final Deque<Read> interrupted = new ArrayDeque<>();

  private record Read(long request, InodeId inode, long offset, int length, long sinceNanos) {
    boolean covers(Read other) {
      return inode.equals(other.inode)
          && offset <= other.offset
          && other.offset + other.length <= offset + length;
    }
  }

  OriginReads(ScheduledExecutorService clock, Duration patience, LongConsumer interrupt) {
    this.clock = clock;
    this.patienceNanos = patience.toNanos();
    this.interrupt = interrupt;
  }

  /** {@link #onEnded} must follow. */
  public void onBegun(long request, InodeId inode, long offset, int length) {
    running.put(request, new Read(request, inode, offset, length, System.nanoTime()));
    watchIfMany();
  }

  public void onEnded(long request) {
    running.remove(request);
  }

  private void watchIfMany() {
    if (running.size() >= MANY && watched.compareAndSet(false, true)) {
      Future<?> _ =
          clock.schedule(this::check, patienceNanos / CHECKS_IN_PATIENCE, TimeUnit.NANOSECONDS);
    }
  }

  private void check() {
    interruptIfManyWait(System.nanoTime());
    watched.set(false);
    watchIfMany();
  }

  synchronized void interruptIfManyWait(long nowNanos) {
    List<Read> waiting =
        running.values().stream()
            .filter(read -> nowNanos - read.sinceNanos >= patienceNanos)
            .toList();
    if (waiting.size() < MANY) {
      return;
    }
    for (Read read : waiting) {
      if (read.length > KernelPage.BYTES && !wasInterrupted(read)) {
        interrupted.add(read);
        interrupt.accept(read.request);
      }
    }
    while (interrupted.size() > MOST_REMEMBERED) {
      interrupted.removeFirst();
    }
  }

  @GuardedBy("this")
  private boolean wasInterrupted(Read read) {
    return interrupted.stream().anyMatch(earlier -> earlier.covers(read));
  }
}
