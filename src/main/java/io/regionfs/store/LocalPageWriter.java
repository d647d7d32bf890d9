package io.regionfs.store;

import io.regionfs.data.PageRuns;

/**
 * Writes the bytes that programs of this host have changed in mapped pages. It writes only within
 * the size, and does not change the size.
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
  public void overwrite(long offset, PageRuns runs, long address) {
    long end = lockToOverwrite(offset + runs.first(), offset + runs.last());
    try {
      for (int run = 0; run < runs.size(); run++) {
        long start = offset + runs.start(run);
        long length = Math.min(end, offset + runs.end(run)) - start;
        if (length > 0) {
          store(start, length, new MemorySource(address + runs.start(run)));
        }
      }
      if (lentSlot.direct() == null) {
        lentSlot.touch();
      }
    } finally {
      lock.unlockShared();
    }
  }

  private void store(long offset, long length, MemorySource source) {
    PassthroughMode direct = lentSlot.direct();
    if (direct != null) {
      direct.write(offset, length, source);
    } else {
      memory.bytes().write(offset, length, source);
    }
  }

  /**
   * Takes the shared lock. Unless the region is direct, the part of the range within the size then
   * has memory. Returns where that part ends.
   */
  private long lockToOverwrite(long from, long to) {
    return lentSlot.withAllowance(() -> tryLockToOverwrite(from, to));
  }

  private long tryLockToOverwrite(long from, long to) {
    lock.sharedToWrite();
    long end = Math.min(to, size());
    if (lentSlot.direct() != null || from >= end || memory.extents().contains(from, end)) {
      return end;
    }
    lock.unlockShared();
    lock.exclusiveToWrite();
    try {
      end = Math.min(to, size());
      if (lentSlot.direct() == null && from < end) {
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
