package io.regionfs.store;

import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.posix.LibC;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;

/**
 * The memory of a cached replica. A hole is a missing piece here, and no zeros. So whenever the
 * region's lock is free, each page in its set has the file's bytes, and no other host is told of a
 * hole. That keeps the reads of peers right whatever is evicted meanwhile.
 */
final class PieceMemory {
  private final RegionSlot slot;
  private final RegionMemory memory;
  private final RegionLock lock;

  /** Guarded by the exclusive lock. */
  private boolean losesPieces;

  /** With fewer processors, threads that write a file in turn are faster than those that map it. */
  private static final boolean MAPS_IN_PARALLEL = Runtime.getRuntime().availableProcessors() >= 4;

  private final AtomicInteger filling = new AtomicInteger();

  PieceMemory(RegionSlot slot, RegionMemory memory, RegionLock lock) {
    this.slot = slot;
    this.memory = memory;
    this.lock = lock;
  }

  /**
   * Large pieces get their memory and bytes without the lock, and so in parallel. One thread at a
   * time stores each.
   *
   * @param awaited asked under the lock, so that no piece is stored after it was freed
   */
  void store(long offset, int length, long address, BooleanSupplier awaited) {
    int fd;
    lock.exclusiveToWrite();
    try {
      if (!awaited.getAsBoolean()) {
        return;
      }
      if (offset + length < CachedReplica.PIECE_BYTES) {
        memory.create(address, length); // for a small file, a mapping would cost more
        slot.growTo(length);
        return;
      }
      fd = memory.openToFill(offset + length);
    } finally {
      lock.unlockExclusive();
    }
    try {
      memory.fill(fd, offset, address, length, filling.incrementAndGet() == 1 || !MAPS_IN_PARALLEL);
    } finally {
      filling.decrementAndGet();
      LibC.INSTANCE.close(fd);
    }
    publish(offset, offset + length, awaited);
  }

  private void publish(long offset, long end, BooleanSupplier awaited) {
    lock.exclusiveToWrite();
    try {
      memory.endFill(offset, end);
      if (awaited.getAsBoolean()) {
        slot.growTo(end);
      } else {
        memory.free(offset, Pages.up(end));
      }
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
