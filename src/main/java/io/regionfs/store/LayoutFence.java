package io.regionfs.store;

import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.NotPrimaryException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/**
 * Keeps hosts away from a region that know an older layout of its file. Before a file gets a
 * further part, its regions are fenced: under the old layout, the new part's bytes would look like
 * a hole here. The least version is in the slot, where one-sided readers see it too.
 */
public final class LayoutFence {
  private static final long DRAIN_NANOS = TimeUnit.SECONDS.toNanos(3);
  private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  private final LentRegion region;

  /** Operations between {@link #enter} and {@link #leave}. */
  private final AtomicInteger running = new AtomicInteger();

  LayoutFence(LentRegion region) {
    this.region = region;
  }

  /**
   * Begins an operation of a caller that knows this version. The caller then calls {@link #leave}.
   *
   * @throws NotPrimaryException if the version is too old
   */
  public void enter(long version) {
    running.incrementAndGet();
    long least = region.slot().leastLayout();
    if (version < least) {
      leave();
      throw new NotPrimaryException(region.lentSlot().inode(), least);
    }
  }

  public void leave() {
    running.decrementAndGet();
  }

  /**
   * When this returns, nobody reads or changes the region under an older version.
   *
   * @throws FsException ESTALE if another caller has asked for this version first; EBUSY if the
   *     kernel uses the region, or if an operation does not end
   */
  void raise(long version) {
    requireNotPassedThrough();
    if (!region.slot().raiseLeastLayout(version)) {
      throw new FsException(Errno.ESTALE, "another host is changing the file's layout");
    }
    long start = System.nanoTime();
    while (running.get() > 0) {
      if (System.nanoTime() - start > DRAIN_NANOS || Thread.currentThread().isInterrupted()) {
        throw new FsException(Errno.EBUSY, "an operation on the file does not end");
      }
      LockSupport.parkNanos(PAUSE_NANOS);
    }
    ChangeOrder order = region.changes().order();
    if (order != null) {
      order.recallWriteLease(); // calls under a lease name no version
    }
    requireNotPassedThrough();
    region.withdraw();
    region.fence();
  }

  private void requireNotPassedThrough() {
    if (region.slot().isDirect()) {
      throw new FsException(Errno.EBUSY, "programs of its host have the file open");
    }
  }
}
