package io.regionfs.memory.store;

import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.memory.store.files.TmpfsPages;
import io.regionfs.memory.store.slots.RegionSlot;

/**
 * Operations that allocate or free memory of a region: truncating, allocating, punching holes. They
 * need the region's exclusive lock, and take it unless they say otherwise.
 */
public final class RegionShape {
  private final RegionSlot slot;
  private final RegionMemory memory;
  private final RegionLock lock;
  private final LentSlot lentSlot;

  /**
   * How far a program has reserved memory. While that is beyond the size, the memory there stays
   * until the region shrinks. Guarded by the exclusive lock.
   */
  private long reservedTo;

  RegionShape(RegionSlot slot, RegionMemory memory, RegionLock lock, LentSlot lentSlot) {
    this.slot = slot;
    this.memory = memory;
    this.lock = lock;
    this.lentSlot = lentSlot;
  }

  /** The caller holds the lock. */
  public boolean keepsBeyondSize() {
    return reservedTo > slot.size();
  }

  /** Takes over from the object that had the same memory in another role. Nobody uses either. */
  void succeed(RegionShape former) {
    reservedTo = former.reservedTo;
  }

  /** The memory that a program has reserved beyond the size. */
  public ExtentSet reservedBeyondSize() {
    ExtentSet reserved = new ExtentSet();
    lock.shared();
    try {
      if (keepsBeyondSize()) {
        memory.extents().forEach(TmpfsPages.up(slot.size()), Long.MAX_VALUE, reserved::add);
      }
      return reserved;
    } finally {
      lock.unlockShared();
    }
  }

  /**
   * Whether the bytes between the size and {@code end} are zeros. The caller holds the shared or
   * the exclusive lock.
   */
  boolean isCleanTo(long end) {
    long size = slot.size();
    return end <= size || memory.bytes().isZero(size, end);
  }

  /**
   * Clears the bytes between the size and {@code end}. If a writer of another host has begun to
   * store bytes there, it notices and writes again: either its exposure is closed, or its swap of
   * the size finds a new epoch. The caller holds the exclusive lock.
   */
  void cleanTo(long end) {
    if (!isCleanTo(end)) {
      memory.closeExposures(slot.size(), end);
      long size = slot.shrinkTo(Long.MAX_VALUE);
      if (size < end) {
        memory.bytes().zero(size, end);
      }
    }
  }

  /**
   * Begins a new epoch with at most this size, and frees the memory beyond it. The exposures are
   * closed first. Otherwise, a writer could read the new epoch, store its bytes and lose them when
   * the memory is freed. The caller holds the exclusive lock.
   */
  private void cut(long size) {
    memory.closeExposures(Math.min(size, slot.size()), Long.MAX_VALUE);
    memory.free(slot.shrinkTo(size), Long.MAX_VALUE);
    reservedTo = 0;
  }

  public void truncate(long size) {
    lentSlot.freeing(() -> truncateOnly(size));
  }

  private void truncateOnly(long size) {
    lock.exclusiveToWrite();
    try {
      PassthroughMode direct = lentSlot.direct();
      if (direct != null) {
        direct.truncate(size);
        reservedTo = size > slot.size() ? reservedTo : 0;
        return;
      }
      long old = slot.size();
      if (size < old || (size == old && memory.extents().end() > TmpfsPages.up(size))) {
        cut(size);
        slot.tracker().add(size, Long.MAX_VALUE);
      }
      cleanTo(size);
      slot.growTo(size);
      lentSlot.touch();
    } finally {
      lock.unlockExclusive();
    }
  }

  /** Makes the size at least {@code size}. */
  public void extend(long size) {
    lock.exclusiveToWrite();
    try {
      PassthroughMode direct = lentSlot.direct();
      if (direct != null) {
        if (direct.sync() < size) {
          direct.truncate(size);
        }
        return;
      }
      cleanTo(size);
      slot.growTo(size);
      lentSlot.touch();
    } finally {
      lock.unlockExclusive();
    }
  }

  public void allocate(FallocateMode mode, long offset, long length) {
    lentSlot.freeing(() -> {
      Boolean _ = lentSlot.withAllowance(() -> tryAllocate(mode, offset, length));
    });
  }

  private boolean tryAllocate(FallocateMode mode, long offset, long length) {
    long end = offset + length;
    boolean grows = mode == FallocateMode.ALLOCATE || mode == FallocateMode.ZERO_RANGE;
    lock.exclusiveToWrite();
    try {
      if (!grows && mode != FallocateMode.PUNCH_HOLE) {
        reservedTo = Math.max(reservedTo, end);
      }
      PassthroughMode direct = lentSlot.direct();
      if (direct != null) {
        direct.allocate(mode, offset, length);
        return true;
      }
      if (grows) {
        cleanTo(end);
      }
      switch (mode) {
        case PUNCH_HOLE -> {
          memory.closeExposures(TmpfsPages.up(offset), TmpfsPages.down(end));
          memory.free(offset, end);
          slot.tracker().add(offset, end);
        }
        case ZERO_RANGE, ZERO_RANGE_KEEP_SIZE -> {
          memory.allocate(offset, end); // first, because it can fail
          memory.bytes().zero(offset, end);
          slot.tracker().add(offset, end);
        }
        case ALLOCATE, ALLOCATE_KEEP_SIZE -> memory.allocate(offset, end);
      }
      if (grows) {
        slot.growTo(end);
      }
      lentSlot.touch();
      return true;
    } finally {
      lock.unlockExclusive();
    }
  }

  /**
   * Frees the memory that was allocated ahead of the size, unless a program has reserved memory
   * there, or buffered writes may need it.
   */
  public void trim() {
    lentSlot.freeing(this::trimOnly);
  }

  private void trimOnly() {
    lock.exclusive();
    try {
      boolean isNeeded = keepsBeyondSize() || slot.isBuffered();
      boolean ahead = lentSlot.direct() == null && !isNeeded && !lock.refusesWrites();
      if (ahead && memory.extents().end() > TmpfsPages.up(slot.size())) {
        cut(Long.MAX_VALUE); // another host may be extending the file: its size stays
      }
    } finally {
      lock.unlockExclusive();
    }
  }
}
