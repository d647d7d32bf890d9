package io.regionfs.store;

import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import java.util.function.BooleanSupplier;

/**
 * The memory of a cached replica. A hole is a missing piece here, and no zeros. So whenever the
 * region's lock is free, each page with memory has the file's bytes, and no other host is told of a
 * hole. That keeps the reads of peers right whatever is evicted meanwhile.
 */
final class PieceMemory {
  private final RegionSlot slot;
  private final RegionMemory memory;
  private final RegionLock lock;

  /** Guarded by the exclusive lock. */
  private boolean losesPieces;

  PieceMemory(RegionSlot slot, RegionMemory memory, RegionLock lock) {
    this.slot = slot;
    this.memory = memory;
    this.lock = lock;
  }

  /**
   * @param awaited asked under the lock, so that no piece is stored after it was freed
   */
  void store(long offset, int length, long address, BooleanSupplier awaited) {
    lock.exclusiveToWrite();
    try {
      if (!awaited.getAsBoolean()) {
        return;
      }
      if (offset + length < CachedReplica.PIECE_BYTES) {
        memory.create(address, length); // for a small file, a mapping would cost more
      } else {
        memory.allocate(offset, offset + length);
        memory.bytes().write(offset, length, new MemorySource(address));
      }
      slot.growTo(offset + length);
    } finally {
      lock.unlockExclusive();
    }
  }

  void free(long offset, long end) {
    lock.exclusive();
    try {
      losesPieces = true;
      memory.closeExposures(offset, end);
      memory.free(offset, end);
    } finally {
      lock.unlockExclusive();
    }
  }

  /**
   * Exposes the start of a range. Once pieces are evicted, each gets a key of its own, so that an
   * eviction breaks no read of a neighbour. The caller holds the exclusive lock.
   */
  LentRegion.Exposed expose(KeyRequest ask, Exposures exposures) {
    long hole = memory.extents().nextGap(ask.from());
    if (hole == ask.from()) {
      throw new FsException(Errno.EIO, "that piece of the cached copy was evicted");
    }
    return new KeyGrant(memory, slot, exposures, ask.endingBy(hole), hole)
        .inPiecesOf(losesPieces ? CachedReplica.PIECE_BYTES : MappedChunk.BYTES)
        .answer(false);
  }
}
