package io.regionfs.memory.store;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.memory.store.slots.RegionSlot;
import io.regionfs.net.verbs.AtomicCapability;
import java.time.Instant;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Operations on a region that need only its slot. They take the region's lock, unless they say that
 * the caller holds it.
 */
public final class LentSlot {
  private final RegionSlot slot;
  private final RegionLock lock;
  private final RegionContext host;

  /** Not null while the region is direct. Changes under the exclusive lock. */
  private volatile @Nullable PassthroughMode direct;

  LentSlot(RegionSlot slot, RegionLock lock, RegionContext host) {
    this.slot = slot;
    this.lock = lock;
    this.host = host;
  }

  InodeId inode() {
    return lock.inode();
  }

  /** If so, the file may have another region here by now. */
  boolean hasEnded() {
    return lock.hasEnded();
  }

  /** Whether the region is about to move to another home, so that writes are refused. */
  boolean isAboutToMove() {
    return lock.refusesWrites();
  }

  /** Whether the kernel uses the region's file itself. */
  boolean isDirect() {
    return direct != null;
  }

  /** As {@link #heldBytes}, without a lock. The region must not end meanwhile. */
  long countedBytes() {
    return slot.allocatedBytes();
  }

  /** The memory that the region uses; 0 if it is gone. */
  long heldBytes() {
    if (!lock.sharedIfAlive()) {
      return 0;
    }
    try {
      sync();
      return slot.allocatedBytes();
    } finally {
      lock.unlockShared();
    }
  }

  /**
   * Passes on how much memory the region uses, while no memory can be allocated. Returns it, too.
   */
  long withHeldBytes(LongConsumer use) {
    boolean alive = lock.exclusiveIfAlive();
    try {
      if (alive) {
        sync();
      }
      long held = alive ? slot.allocatedBytes() : 0;
      use.accept(held);
      return held;
    } finally {
      if (alive) {
        lock.unlockExclusive();
      }
    }
  }

  /**
   * Repeats an operation until quotas allow the memory that it needs. The operation takes the
   * region's lock itself.
   *
   * @throws io.regionfs.base.model.FsException EDQUOT if a quota is used up
   */
  <T> T withAllowance(Supplier<T> operation) {
    while (true) {
      try {
        return operation.get();
      } catch (Allowances.Needed needed) {
        host.allowances().ask(this, needed.bytes());
        CallerFence.check();
      }
    }
  }

  /**
   * To be called when the metadata service did not answer.
   *
   * @param start when the caller began to wait
   * @throws io.regionfs.base.model.FsException ETIMEDOUT if it need not wait any longer
   */
  void checkPatience(long start) {
    host.allowances().checkPatience(start);
  }

  /**
   * Carries out an operation that may free memory, which then counts for no quota any more. The
   * operation takes the region's lock itself.
   */
  void freeing(Runnable operation) {
    if (!host.allowances().areNeeded()) {
      operation.run();
      return;
    }
    long held = heldBytes();
    operation.run();
    if (heldBytes() < held) {
      host.allowances().onFreed(this);
    }
  }

  /** Null unless the region is direct. The caller holds the region's lock. */
  public @Nullable PassthroughMode direct() {
    return direct;
  }

  /** The caller holds the exclusive lock. */
  void direct(@Nullable PassthroughMode mode) {
    boolean was = isDirect();
    slot.tracker().addUnknown(); // the kernel does not say what it writes
    direct = mode;
    if (was != isDirect()) {
      host.budget().onDirect(!was);
    }
  }

  RegionStat stat() {
    lock.sharedForSlot();
    try {
      sync();
      return slot.stat();
    } finally {
      lock.unlockShared();
    }
  }

  public void setModified(Instant mtime) {
    lock.sharedToWriteSlot();
    try {
      sync(); // otherwise an earlier write would replace this mtime later
      slot.setModified(mtime, host.environment().timeOfDay());
    } finally {
      lock.unlockShared();
    }
  }

  /** Dates the region by the last write under a lease, and not by its delivery. */
  void setWrittenAt(Instant time, long lease) {
    lock.sharedForSlot();
    try {
      if (slot.bufferLease() == lease) {
        slot.setTimes(new RegionStat(0, 0, time, time));
      }
    } finally {
      lock.unlockShared();
    }
  }

  private void sync() {
    PassthroughMode mode = direct;
    if (mode != null) {
      mode.sync();
    }
  }

  /** Does nothing if the region is gone. */
  public void noEarlierThan(Instant time) {
    if (lock.sharedIfAlive()) {
      try {
        slot.noEarlierThan(time);
      } finally {
        lock.unlockShared();
      }
    }
  }

  /** Sets the times to now. The caller holds the region's lock. */
  void touch() {
    slot.modified(host.environment().timeOfDay());
  }

  /** The same after a change of these bytes, which is logged. */
  void touch(long from, long to) {
    slot.tracker().add(from, to); // first, because new times make followers ask
    touch();
  }

  /** Another host has written this range one-sided, and has marked no cards. */
  public void onWritten(long from, long to) {
    lock.sharedForSlot();
    try {
      touch(from, to);
    } finally {
      lock.unlockShared();
    }
  }

  /**
   * Prepares the slot for use by another host. If the atomics of the devices do not agree with
   * those of the processor, this host has to change the size word with its device too, as soon as
   * another host may swap it.
   *
   * @param hasAtomics whether the other host's device has atomics
   * @return whether the other host swaps the size word itself; otherwise it calls {@link #grow}
   */
  public boolean attach(boolean hasAtomics) {
    if (!hasAtomics || host.atomics() == AtomicCapability.NONE) {
      return false;
    }
    if (mustChangeWay()) {
      lock.exclusiveForSlot();
      try {
        slot.sizeWord().changeBy(host.loopback());
      } finally {
        lock.unlockExclusive();
      }
    }
    return true;
  }

  private boolean mustChangeWay() {
    lock.sharedForSlot();
    try {
      return host.atomics() == AtomicCapability.DEVICE
          && !slot.sizeWord().isChangedBy(host.loopback());
    } finally {
      lock.unlockShared();
    }
  }

  /**
   * Makes the size at least {@code size}, unless the epoch has changed or the region has become
   * direct. For a host that has written its bytes and times but cannot swap the size. Repeating the
   * call does no harm. Returns the current size word.
   */
  public long grow(int epoch, long size) {
    lock.sharedToWriteSlot();
    try {
      if (slot.epoch() == epoch && direct == null) {
        slot.growTo(size);
      }
      return slot.sizeWord().get();
    } finally {
      lock.unlockShared();
    }
  }

  /**
   * The same, for a host that has written bytes but no times. Returns false, and changes nothing,
   * if the epoch has changed or the region has become direct.
   */
  public boolean commit(int epoch, long size) {
    lock.sharedToWriteSlot();
    try {
      if (slot.epoch() != epoch || direct != null) {
        return false;
      }
      touch();
      slot.growTo(size);
      return true;
    } finally {
      lock.unlockShared();
    }
  }
}
