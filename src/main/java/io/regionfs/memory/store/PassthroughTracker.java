package io.regionfs.memory.store;

import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.store.files.TmpfsPages;
import io.regionfs.memory.store.slots.RegionSlot;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a region is direct ({@link PassthroughMode}). It becomes direct when its file is
 * given to the kernel. It stays direct until the kernel has closed the file and no program uses it
 * any more. This can take a while, because a mapping outlives its descriptor, and both outlive the
 * node that mounted the filesystem.
 *
 * <p>Guarded by the region's exclusive lock. The methods take this lock, unless they say otherwise.
 */
final class PassthroughTracker {
  private final RegionSlot slot;
  private final RegionMemory memory;
  private final RegionLock lock;
  private final LentSlot lentSlot;
  private final RegionShape shape;
  private final Environment environment;

  /** Whether the kernel has the file, from {@link #begin} to {@link #end}. */
  private boolean given;

  PassthroughTracker(
      RegionSlot slot,
      RegionMemory memory,
      RegionLock lock,
      LentSlot lentSlot,
      RegionShape shape,
      Environment environment) {
    this.slot = slot;
    this.memory = memory;
    this.lock = lock;
    this.lentSlot = lentSlot;
    this.shape = shape;
    this.environment = environment;
  }

  /**
   * Makes the region direct, for the kernel to use its file until {@link #end}. Returns null if the
   * kernel has the file already, or if the region is about to move to another home.
   */
  @Nullable PassthroughMode begin() {
    lock.exclusiveForSlot();
    try {
      if (given || lock.refusesWrites()) {
        return null;
      }
      PassthroughMode mode = lentSlot.direct();
      if (mode == null) {
        mode = enter();
      } else {
        mode.file().forgetReads(); // the kernel gets the file again
      }
      given = true;
      return mode;
    } finally {
      lock.unlockExclusive();
    }
  }

  /** The caller holds the lock. */
  private PassthroughMode enter() {
    ExtentSet kept = new ExtentSet();
    if (!memory.isExact()) {
      if (!memory.isLoaded()) {
        memory.load();
      }
      memory.closeExposures(slot.size(), Long.MAX_VALUE);
      long size = slot.shrinkTo(Long.MAX_VALUE);
      if (shape.keepsBeyondSize()) {
        memory.extents().forEach(TmpfsPages.up(size), Long.MAX_VALUE, kept::add);
      }
      memory.free(size, Long.MAX_VALUE);
    }
    PassthroughMode mode = PassthroughMode.enter(slot, memory, kept, environment);
    lentSlot.direct(mode);
    return mode;
  }

  /**
   * To be called when the kernel has closed the file.
   *
   * @return false if a program still uses the file; then {@link #endIfUnused} must be called until
   *     it returns true
   */
  boolean end(PassthroughMode mode) {
    mode.onGrowth(null);
    if (!lock.exclusiveIfAlive()) {
      mode.file().close();
      return true;
    }
    try {
      given = false;
      return leaveIfUnused();
    } finally {
      lock.unlockExclusive();
    }
  }

  /**
   * Makes the region an ordinary one again if no program uses its file any more.
   *
   * @return false if a program does; true if nothing is left to do, or if the kernel has got the
   *     file again
   */
  boolean endIfUnused() {
    if (!lock.exclusiveIfAlive()) {
      return true;
    }
    try {
      return given || leaveIfUnused();
    } finally {
      lock.unlockExclusive();
    }
  }

  /** The caller holds the lock. */
  private boolean leaveIfUnused() {
    PassthroughMode mode = lentSlot.direct();
    if (mode == null) {
      return true;
    }
    if (mode.isUsedElsewhere()) {
      mode.sync();
      return false;
    }
    lentSlot.direct(null);
    try {
      mode.leave();
    } finally {
      mode.file().close();
    }
    return true;
  }

  /** Whether any program has the file open or mapped through the kernel. */
  boolean isUsed() {
    if (!lock.exclusiveIfAlive()) {
      return false;
    }
    try {
      PassthroughMode mode = lentSlot.direct();
      return mode != null && mode.isUsedElsewhere();
    } finally {
      lock.unlockExclusive();
    }
  }

  /**
   * Takes over the region of a former process, before other threads know the region. It stays
   * direct while programs still use the file. Otherwise, the length of the file becomes its size.
   *
   * @param length length of the file
   * @return whether the region is direct
   */
  boolean recover(long length) {
    slot.growTo(length);
    PassthroughMode mode = PassthroughMode.resume(slot, memory, environment);
    lentSlot.direct(mode);
    if (mode == null) {
      slot.sizeWord().beginEpoch(Long.MAX_VALUE, false);
      memory.load();
    }
    return mode != null;
  }

  /**
   * Leaves the region to the next process, which calls {@link #recover} if programs still use the
   * file then. The caller holds the exclusive lock.
   */
  void leave() {
    PassthroughMode mode = lentSlot.direct();
    if (mode == null) {
      return;
    }
    if (mode.isUsedElsewhere()) {
      mode.sync();
    } else {
      lentSlot.direct(null);
      mode.leave();
    }
    closeUnlessGiven(mode);
  }

  /** To be called when the region is deleted. The caller holds the exclusive lock. */
  void drop() {
    PassthroughMode mode = lentSlot.direct();
    if (mode != null) {
      lentSlot.direct(null);
      closeUnlessGiven(mode);
    }
  }

  /** Closes the file, unless the kernel has it. In that case {@link #end} closes it. */
  private void closeUnlessGiven(PassthroughMode mode) {
    if (!given) {
      mode.file().close();
    }
  }
}
