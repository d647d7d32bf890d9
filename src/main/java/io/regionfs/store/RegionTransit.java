package io.regionfs.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.data.Slot;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.RegionStat;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * What the two homes do with a region that moves. The old home:
 *
 * <ol>
 *   <li>{@link #refuseWrites}: the bytes stay as they are, and the new home copies them. Readers go
 *       on.
 *   <li>{@link #refuseEverything}: only now may the metadata service be told of the new home.
 *       Nobody can read old bytes here while others write new ones there.
 *   <li>{@link #resume} if the service has refused, else the region is dropped.
 * </ol>
 *
 * <p>The size word changes its epoch in each of these steps. So a host that has stored bytes before
 * a step and swaps the size after it has to write them again, wherever the region is then.
 *
 * <p>The new home has the region from {@link #arrive} on, for the thread that copies. Everybody
 * else has to wait until {@link #arrived}: hosts may come here that used the region when it was
 * here before.
 */
public final class RegionTransit {
  /** The new home asks again more often than this. If it does not, it has ended. */
  private static final long REFUSED_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final RegionSlot slot;
  private final RegionMemory memory;
  private final RegionLock lock;
  private final LentSlot lentSlot;

  /** Names the move for which writes are refused; 0: none. */
  @GuardedBy("this")
  private long ticket;

  RegionTransit(RegionSlot slot, RegionMemory memory, RegionLock lock, LentSlot lentSlot) {
    this.slot = slot;
    this.memory = memory;
    this.lock = lock;
    this.lentSlot = lentSlot;
  }

  /**
   * Refuses writes for the next ten seconds. To be called again with the same ticket until the
   * region has moved.
   *
   * @return the region's size and times, which stay as they are
   * @throws FsException EBUSY if programs of this host use the file through the kernel, or if the
   *     region is on its way to another home already; ESTALE if writes were not refused all the
   *     time, so that the new home has to copy everything again
   */
  public synchronized RegionStat refuseWrites(long asked) {
    lock.exclusive();
    try {
      if (asked == ticket && !lock.refusesWrites()) {
        ticket = 0;
        throw new FsException(Errno.ESTALE, "the file was written meanwhile");
      }
      if (asked != ticket && lock.refusesWrites()) {
        throw new FsException(Errno.EBUSY, "the file is being moved already");
      }
      if (lentSlot.direct() != null) {
        throw usedByKernel();
      }
      lock.refuseWrites(REFUSED_NANOS);
      if (asked != ticket) {
        ticket = asked;
        memory.closeWritableExposures();
        slot.shrinkTo(Long.MAX_VALUE);
      }
      return slot.stat();
    } finally {
      lock.unlockExclusive();
    }
  }

  public static FsException usedByKernel() {
    return new FsException(Errno.EBUSY, "programs of its host have the file open");
  }

  /** Whether {@link #refuseWrites} has been called with this ticket, and still has its effect. */
  public synchronized boolean refusesWritesFor(long asked) {
    return asked == ticket && lock.refusesWrites();
  }

  /**
   * Refuses everything until {@link #resume}, or until the region is dropped. If this process ends
   * before, the next one has to ask the metadata service whose region this is.
   *
   * @throws FsException ESTALE if writes were not refused all the time
   */
  public synchronized void refuseEverything(long asked) {
    lock.exclusive();
    try {
      if (asked != ticket || !lock.refusesWrites()) {
        throw new FsException(Errno.ESTALE, "the file was written meanwhile");
      }
      memory.closeExposures(0, Long.MAX_VALUE);
      slot.setState(Slot.MOVING);
      // Other hosts do not rely on the size in the slot of a direct region: they ask this host.
      slot.sizeWord().beginEpoch(Long.MAX_VALUE, true);
      lock.refuseEverything(null);
    } finally {
      lock.unlockExclusive();
    }
  }

  /** See {@link RegionChanges#wantCopies}. */
  void wantCopies(boolean now) {
    if (lock.exclusiveIfAlive()) {
      try {
        if (now != slot.wantsCopies()) {
          slot.setWantsCopies(now);
        }
      } finally {
        lock.unlockExclusive();
      }
    }
  }

  /**
   * From now on, only threads that {@code mayChange} accepts change the region. Other hosts have to
   * ask for memory again before they write.
   *
   * @return false if this is not possible now, because programs of this host use the file through
   *     the kernel, or because the region is about to move
   */
  public synchronized boolean beginCopies(BooleanSupplier mayChange) {
    lock.exclusive();
    try {
      if (lentSlot.direct() != null || lock.refusesWrites()) {
        return false;
      }
      memory.closeWritableExposures();
      slot.shrinkTo(Long.MAX_VALUE);
      slot.setState(Slot.HAS_COPIES);
      lock.allowChanges(mayChange);
      return true;
    } finally {
      lock.unlockExclusive();
    }
  }

  /** As {@link #beginCopies}, for a region that has copies already and that nobody uses yet. */
  public synchronized void resumeWithCopies(BooleanSupplier mayChange) {
    lock.allowChanges(mayChange);
    resume();
  }

  /** The caller holds the order of changes, and the metadata service knows of no copies. */
  public synchronized void endCopies() {
    if (!lock.exclusiveIfAlive()) {
      return;
    }
    try {
      slot.setState(Slot.ALONE);
      lock.allowChanges(null);
    } finally {
      lock.unlockExclusive();
    }
  }

  /** The region stays here after all. */
  public synchronized void resume() {
    if (!lock.exclusiveIfAlive()) {
      return;
    }
    try {
      if (slot.state() != Slot.ALONE) {
        slot.sizeWord().beginEpoch(Long.MAX_VALUE, false);
        slot.setState(lock.limitsChanges() ? Slot.HAS_COPIES : Slot.ALONE);
      }
      lock.refuseNothing();
      ticket = 0;
    } finally {
      lock.unlockExclusive();
    }
  }

  /** As {@link #resume}, if the region was to move under this ticket. */
  public synchronized void giveUp(long asked) {
    if (asked == ticket) {
      resume();
    }
  }

  /** Refuses everything, because a former process ended while the region moved. */
  void recover() {
    lock.refuseEverything(null);
  }

  /**
   * Refuses everything to everybody but this thread. To be called before others know the region.
   */
  void arrive() {
    slot.setState(Slot.MOVING);
    slot.sizeWord().beginEpoch(0, true);
    lock.refuseEverything(Thread.currentThread());
  }

  /** This is the region's home now. */
  public synchronized void arrived() {
    resume();
  }
}
