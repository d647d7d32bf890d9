package io.regionfs.memory.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.Regions;
import io.regionfs.memory.SlotLayout;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps hosts away from a region that know an older layout of its file. The least version is in the
 * slot, where one-sided readers see it too. Regions are fenced in two cases:
 *
 * <ul>
 *   <li>Before a file gets a further part. Under the old layout, the new part's bytes would look
 *       like a hole here.
 *   <li>After a {@linkplain AppendLock broken turn}, whose holder may still write.
 * </ul>
 *
 * <p>It also keeps everybody but the holder away from a region that has a {@link BufferLease}.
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

  /** In place of a lease, for an operation that buffered writes do not concern. */
  public static final long ANY_LEASE = -1;

  /** Operations that are in progress. */
  private static final class Operations {
    private final AtomicInteger count = new AtomicInteger();

    /** One of them has ended. */
    void leave() {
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
   * @param lease the {@link BufferLease} that the caller holds
   * @throws FsException {@link NotPrimaryException} if the version is too old; ENOLCK if the lease
   *     has ended; as {@link BufferRecalls} says if another host has one
   */
  private Operations enter(long version, long lease) {
    Operations entered = running;
    entered.count.incrementAndGet();
    if (!entered.equals(running)) { // a fence may have found them ended already
      entered.leave();
      return enter(version, lease);
    }
    try {
      long least = region.slot().leastLayout();
      if (version < least) {
        throw new NotPrimaryException(region.lentSlot().inode(), least);
      }
      requireLease(lease);
      return entered;
    } catch (FsException e) {
      entered.leave();
      throw e;
    }
  }

  /** Carries out an operation of a caller without a buffer lease. */
  public <T extends @Nullable Object> T pass(long version, Supplier<T> operation) {
    return pass(version, BufferLease.NONE, operation);
  }

  /** Carries out an operation between {@link #enter} and its end. */
  public <T extends @Nullable Object> T pass(long version, long lease, Supplier<T> operation) {
    Operations entered = enter(version, lease);
    try {
      return operation.get();
    } finally {
      entered.leave();
    }
  }

  /** Fails as {@link #enter} does if anybody has a buffer lease. */
  public void requireUnbuffered() {
    requireLease(BufferLease.NONE);
  }

  private void requireLease(long lease) {
    if (lease == ANY_LEASE || region.slot().bufferLease() == lease) {
      return;
    }
    if (region.slot().state() == SlotLayout.IS_COPY || region.lentSlot().hasEnded()) {
      region.requireOnArrival(); // otherwise a backup, which nobody reads while the file is written
    } else if (lease == BufferLease.NONE) {
      throw region.context().bufferRecalls().refusal(region);
    } else {
      throw new FsException(Errno.ENOLCK, "the write lease of file " + region.inode() + " is void");
    }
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
      // A further part would lack the lease. A grant waits for this step, and then finds the fence.
      if (!pass(Regions.ANY_LAYOUT, () -> region.slot().raiseLeastLayout(version))) {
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

  /** EBUSY if one of them does not end. */
  void awaitEarlierOperations() {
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
