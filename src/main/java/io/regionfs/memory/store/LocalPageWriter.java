package io.regionfs.memory.store;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.memory.ChangedBytes;
import io.regionfs.memory.store.slots.RegionSlot;

/**
 * Writes the bytes that programs have changed in mapped pages. It writes only within the size, and
 * does not change the size.
 */
public final class LocalPageWriter {
  private final RegionSlot slot;
  private final RegionMemory memory;
  private final RegionLock lock;
  private final LentSlot lentSlot;

  LocalPageWriter(RegionSlot slot, RegionMemory memory, RegionLock lock, LentSlot lentSlot) {
    this.slot = slot;
    this.memory = memory;
    this.lock = lock;
    this.lentSlot = lentSlot;
  }

  /**
   * @param offset where in the region the pages begin
   * @param address where in memory they begin
   */
  public void overwrite(long offset, ChangedBytes changed, long address) {
    overwriteCopy(0, offset, changed, address);
  }

  /**
   * The same for a backup. A new number fences a former primary, so it is checked under the lock.
   *
   * @param number by which the caller knows the backup; 0: this is no backup
   */
  public void overwriteCopy(long number, long offset, ChangedBytes changed, long address) {
    long from = offset + changed.first();
    long end = lentSlot.withAllowance(() -> tryLockToOverwrite(from, offset + changed.last()));
    try {
      if (number != 0 && number != slot.copyNumber()) {
        throw new FsException(Errno.EAGAIN, "the replica has just got another number");
      }
      if (from < end) {
        memory
            .bytes()
            .write(
                from,
                end - from,
                (done, target, length) -> {
                  int position = changed.first() + (int) done;
                  changed.copy(position, (int) length, address + position, target);
                });
        lentSlot.touch(from, end);
      }
    } finally {
      lock.unlockShared();
    }
  }

  /**
   * Takes the shared lock. The part of the range within the size then has memory. Returns where
   * that part ends.
   */
  private long tryLockToOverwrite(long from, long to) {
    lock.sharedToWrite();
    long end = Math.min(to, size());
    if (from >= end || memory.extents().contains(from, end)) {
      return end;
    }
    lock.unlockShared();
    lock.exclusiveToWrite();
    try {
      end = Math.min(to, size());
      PassthroughMode direct = lentSlot.direct();
      if (direct != null) {
        end = Math.min(end, direct.prepare(from, end, true));
      } else if (from < end) {
        memory.allocate(from, end);
      }
      lock.sharedToo();
      return end;
    } finally {
      lock.unlockExclusive();
    }
  }

  private long size() {
    PassthroughMode direct = lentSlot.direct();
    return direct != null ? direct.sync() : slot.size();
  }
}
