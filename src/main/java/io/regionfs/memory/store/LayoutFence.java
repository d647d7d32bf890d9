package io.regionfs.memory.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.threads.Environment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Keeps hosts away from a region that know an older layout of its file. The least version is in the
 * slot, where one-sided readers see it too. Regions are fenced in two cases:
 *
 * <ul>
 *   <li>Before a file gets a further part. Under the old layout, the new part's bytes would look
 *       like a hole here.
 *   <li>After a {@linkplain AppendLock broken turn}, whose holder may still write.
 * </ul>
 */
public final class LayoutFence {
  private static final long DRAIN_NANOS = TimeUnit.SECONDS.toNanos(3);
  private static final Duration PAUSE = Duration.ofMillis(1);

  private final LentRegion region;

  /** Counts the operations between {@link #enter} and their end that began after the last fence. */
  private volatile Operations running = new Operations();

  /** Those that began earlier, and may not have ended. */
  @GuardedBy("this")
  private final List<Operations> earlier = new ArrayList<>();

  /** Nobody reads or changes the region under an older version. */
  private final AtomicLong inForce;

  /** Operations that are in progress. */
  public static final class Operations {
    private final AtomicInteger count = new AtomicInteger();

    /** One of them has ended. */
    public void leave() {
      count.decrementAndGet();
    }
  }

  LayoutFence(LentRegion region) {
    this.region = region;
    this.inForce = new AtomicLong(region.slot().leastLayout());
  }

  /**
   * Begins an operation of a caller that knows this version. The caller then leaves the result.
   *
   * @throws NotPrimaryException if the version is too old
   */
  public Operations enter(long version) {
    Operations entered = running;
    entered.count.incrementAndGet();
    if (!entered.equals(running)) { // a fence may have found them ended already
      entered.leave();
      return enter(version);
    }
    long least = region.slot().leastLayout();
    if (version < least) {
      entered.leave();
      throw new NotPrimaryException(region.lentSlot().inode(), least);
    }
    return entered;
  }

  /**
   * When this returns, nobody reads or changes the region under an older version.
   *
   * @throws FsException ESTALE if another caller has asked for this version first; EBUSY if the
   *     kernel uses the region, or if an operation does not end; EAGAIN while it changes its home
   */
  void raise(long version) {
    try {
      requireNotPassedThrough();
      if (!region.slot().raiseLeastLayout(version)) {
        throw new FsException(Errno.ESTALE, "another host is changing the file's layout");
      }
      enforce(version);
    } catch (FsException e) {
      // A move marks the slot as passthrough does.
      throw e.errno() == Errno.EBUSY && region.lentSlot().isAboutToMove()
          ? new FsException(Errno.EAGAIN, "the region is about to move", e)
          : e;
    }
  }

  /** As {@link #raise}, for a version that the layout has reached. Any caller may repeat it. */
  public void ensure(long version) {
    if (inForce.get() < version) {
      requireNotPassedThrough();
      var _ = region.slot().raiseLeastLayout(version);
      enforce(version);
    }
  }

  private synchronized List<Operations> beginCounting() {
    earlier.removeIf(operations -> operations.count.get() == 0);
    earlier.add(running);
    running = new Operations();
    return List.copyOf(earlier);
  }

  private void awaitEarlierOperations() {
    Environment environment = region.context().environment();
    long start = environment.nanos();
    for (Operations operations : beginCounting()) {
      while (operations.count.get() > 0) {
        if (environment.nanos() - start > DRAIN_NANOS || Thread.currentThread().isInterrupted()) {
          throw new FsException(Errno.EBUSY, "an operation on the file does not end");
        }
        try {
          environment.sleep(PAUSE);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        }
      }
    }
  }

  private void enforce(long version) {
    awaitEarlierOperations();
    ChangeOrder order = region.changes().order();
    if (order != null) {
      order.recallWriteLease(); // calls under a lease name no version
    }
    requireNotPassedThrough();
    region.withdraw();
    region.fence();
    inForce.accumulateAndGet(version, Math::max);
  }

  private void requireNotPassedThrough() {
    if (region.slot().isDirect()) {
      throw new FsException(Errno.EBUSY, "programs of its host have the file open");
    }
  }
}
