package io.regionfs.fuse.cache.pages;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.posix.LibC;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the kernel's size of one file in step with its pages (decision 60). The kernel pads the
 * last page with zeros, and a read returns whatever lies below the size. So <b>the kernel's size
 * never reaches into padding</b>:
 *
 * <ul>
 *   <li>Before an answer or a notice raises the size, padding below the new size is dropped.
 *   <li>A READ that ends below the size is not answered until the size has been lowered.
 * </ul>
 *
 * <p>Thread-safe. The monitor is not held while pages are dropped.
 */
final class KernelSize {
  /** The value of {@link #most} before any size was seen. */
  static final long UNKNOWN = -1;

  /** The value of {@link #most} if the kernel may have any size. */
  static final long ANY = Long.MAX_VALUE;

  /** A size counts as taken after this time, if no later request has proved that. */
  static final long TAKING_NANOS = Duration.ofMillis(250).toNanos();

  /** For a reader that has been woken to look at the size. No request tells when it has. */
  private static final long WAKING_NANOS = Duration.ofMillis(100).toNanos();

  /** Where false zeros may begin. */
  record Padding(long from) {}

  final SetSize set = new SetSize();

  @GuardedBy("this")
  private long most = UNKNOWN;

  @GuardedBy("this")
  private @Nullable Padding padding;

  /** Counts the events after which new padding may lie below a size that is being prepared. */
  @GuardedBy("this")
  private long setbacks;

  /** The node's own GETATTR requests that may still zero the end of a page. */
  @GuardedBy("this")
  private int lowerings;

  /** The size in the last answer to a change. The kernel takes it when that thread runs again. */
  @GuardedBy("this")
  private long answered;

  @GuardedBy("this")
  private long answeredAt;

  @GuardedBy("this")
  private int answeredThread;

  /** Whether nothing but that answer can have given the kernel so large a size. */
  @GuardedBy("this")
  private boolean onlyAnswered;

  /** Counts this host's truncations. */
  @GuardedBy("this")
  private long truncations;

  /** The sizes of the notices in progress, by the sending thread. */
  @GuardedBy("this")
  private final Map<Integer, Long> notices = new HashMap<>();

  /** Below this offset there may be pages beyond the size, from before it was lowered. */
  @GuardedBy("this")
  private long leftOverUntil;

  /** Where a READ has met the end of the file since the size has last grown. */
  @GuardedBy("this")
  private long metEnd = ANY;

  /** Until then a reader may hold padding, even if that is dropped. */
  @GuardedBy("this")
  private long heldUntil = System.nanoTime();

  /** The kernel's size is at most this, also when all answers have arrived. */
  synchronized long most() {
    return most;
  }

  /** The kernel may have this size already. */
  synchronized void mayBe(long size) {
    most = Math.max(most, size);
  }

  /** The kernel has a size and pages from an earlier process. */
  synchronized void onInherited() {
    most = ANY;
    padding = new Padding(0);
  }

  /**
   * Records the answer to a READ of pages, if it may be sent.
   *
   * @param count the bytes that the file has in the range
   * @param force the size cannot be lowered, so that is left to the kernel
   */
  synchronized boolean admit(PageRead read, int count, boolean force) {
    long end = read.offset() + count;
    boolean early = count < read.length();
    if (early && (end < most || hasLeftOversAfter(read))) {
      if (!force) {
        return false;
      }
      setbacks++;
    }
    // A write beyond the kernel's size zeroes what lies between, even if the page had bytes there.
    boolean beyond = read.offset() <= most && most < end;
    if (early || beyond) {
      long from = beyond ? most : end;
      Padding old = padding;
      metEnd = early ? Math.min(metEnd, end) : metEnd;
      padding = new Padding(old == null ? from : Math.min(from, old.from));
    }
    return true;
  }

  /** A program would hold the padding while it waits for such a page, and the size might grow. */
  synchronized boolean hasLeftOversAfter(PageRead read) {
    return read.end() < leftOverUntil;
  }

  /** A reader that began before a truncation can make such a page again. */
  synchronized void beforeAnyAnswer(PageRead read) {
    if (padding != null && read.offset() >= metEnd) {
      heldUntil = System.nanoTime() + WAKING_NANOS;
    }
  }

  synchronized void onDroppedAfter(PageRead read) {
    leftOverUntil = Math.min(leftOverUntil, read.end());
  }

  /**
   * Called before the answer to a change, from which the kernel takes this size.
   *
   * @param patience for a lowering in progress, which may itself be waiting for the answer
   * @param drop drops the padding, or returns false if the change has overwritten it up to the size
   */
  @SuppressWarnings("GuardedBy") // by prepare
  void beforeAnswer(long size, int thread, Duration patience, Predicate<Padding> drop) {
    boolean raises = size > most();
    boolean unused =
        prepare(
            size,
            patience,
            drop,
            () -> {
              answered = Math.max(pending(), size);
              answeredAt = System.nanoTime();
              answeredThread = thread;
              onlyAnswered = raises && notices.isEmpty();
              return true;
            });
  }

  synchronized long truncations() {
    return truncations;
  }

  /** The home has made a truncation of this host. Returns the senders of notices from before. */
  synchronized Set<Integer> onTruncated() {
    truncations++;
    return Set.copyOf(notices.keySet());
  }

  synchronized boolean isSending(int thread) {
    return notices.containsKey(thread);
  }

  /**
   * Raises the size by a notice, unless this host has truncated the file. Further parameters are
   * those of {@link #beforeAnswer}.
   *
   * @param since {@link #truncations} before the size was read
   */
  @SuppressWarnings("GuardedBy") // by prepare
  boolean raise(long size, long since, Duration patience, Predicate<Padding> drop, Runnable send) {
    int self = LibC.INSTANCE.gettid();
    try {
      boolean current =
          prepare(
              size,
              patience,
              drop,
              () -> {
                notices.put(self, size);
                onlyAnswered &= size < answered;
                return truncations == since;
              });
      if (current) {
        set.beforeRaise(size);
        send.run();
      }
      return current;
    } finally {
      synchronized (this) {
        notices.remove(self);
      }
    }
  }

  /** Drops until no padding is below the size, and then commits under the monitor. */
  @SuppressWarnings("ReferenceEquality") // each READ leaves a new object
  private boolean prepare(
      long size, Duration patience, Predicate<Padding> drop, BooleanSupplier commit) {
    while (true) {
      Padding found;
      long before;
      synchronized (this) {
        awaitQuiet(patience);
        most = Math.max(most, size);
        found = padding;
        before = setbacks;
        if (found == null || found.from >= size) {
          metEnd = size > metEnd ? ANY : metEnd;
          return commit.getAsBoolean();
        }
      }
      boolean dropped = drop.test(found);
      synchronized (this) {
        Padding now = padding;
        if (now == found && dropped) {
          padding = null;
        } else if (now != null && (now == found || setbacks == before)) {
          padding = new Padding(Math.max(now.from, size));
        }
      }
    }
  }

  @GuardedBy("this")
  private void awaitQuiet(Duration patience) {
    boolean interrupted = false;
    long now = System.nanoTime();
    long deadline = now + patience.toNanos();
    long released = heldUntil;
    for (long left;
        (left = Math.max(lowerings > 0 ? deadline - now : 0, released - now)) > 0;
        now = System.nanoTime()) {
      try {
        TimeUnit.NANOSECONDS.timedWait(this, left);
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /** Runs a drop of all pages. */
  @SuppressWarnings("ReferenceEquality") // each READ leaves a new object
  void dropAll(Runnable drop) {
    Padding found;
    synchronized (this) {
      found = padding;
    }
    drop.run();
    synchronized (this) {
      padding = padding == found ? null : padding;
    }
  }

  /** A request has come for which the kernel locks the inode, so earlier changes have ended. */
  synchronized void onInodeLocked() {
    answered = 0;
    set.onInodeLocked();
  }

  /** A request of this thread has come, so its earlier change has ended. */
  synchronized void onRequestOf(int thread) {
    set.onRequestOf(thread);
    if (thread != 0 && thread == answeredThread) {
      answered = 0;
    }
  }

  /** Whether the kernel may still be about to take a size from an answer. */
  synchronized boolean isPending() {
    return pending() > 0;
  }

  @GuardedBy("this")
  private long pending() {
    return answered > 0 && System.nanoTime() - answeredAt < TAKING_NANOS ? answered : 0;
  }

  /** Runs a request that makes the kernel lower its size. Meanwhile nobody raises it. */
  void lower(Runnable request) {
    synchronized (this) {
      lowerings++;
    }
    try {
      request.run();
    } finally {
      synchronized (this) {
        lowerings--;
        notifyAll();
      }
    }
  }

  /**
   * Corrects {@link #most}, and returns the kernel's size.
   *
   * @param kernel reads that size without a request
   * @param waitsForPage tests the sender of a notice, which raises the size before it locks a page
   */
  synchronized long observe(LongSupplier kernel, IntPredicate waitsForPage) {
    if (onlyAnswered && kernel.getAsLong() >= answered) {
      answered = 0;
    }
    long pending = pending();
    for (var notice : notices.entrySet()) {
      if (!waitsForPage.test(notice.getKey())) {
        pending = Math.max(pending, notice.getValue());
      }
    }
    long size = kernel.getAsLong();
    leftOverUntil = Math.max(leftOverUntil, most);
    most = Math.max(pending, size);
    setbacks++;
    return size;
  }
}
