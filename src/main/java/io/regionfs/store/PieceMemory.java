package io.regionfs.store;

import static io.regionfs.store.CachedReplica.PIECE_BYTES;

import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.posix.LibC;
import io.regionfs.verbs.Fabric;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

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

  PieceMemory(RegionSlot slot, RegionMemory memory, RegionLock lock) {
    this.slot = slot;
    this.memory = memory;
    this.lock = lock;
  }

  /**
   * Large pieces get their memory and bytes through a mapping and without the lock, and so in
   * parallel. One thread at a time stores each.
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
      if (offset + length < PIECE_BYTES) {
        memory.write(0, length, new MemorySource(address)); // a mapping would cost more
        slot.growTo(length);
        return;
      }
      fd = memory.openToFill(offset + length);
    } finally {
      lock.unlockExclusive();
    }
    try {
      memory.fill(fd, offset, address, length);
    } finally {

      LibC.INSTANCE.close(fd);
    }
    publish(offset, offset + length, awaited);
  }

  /**
   * Has the source write a whole piece into the piece's own memory; {@link #publish} follows. If
   * the source fails, the memory is freed again.
   *
   * @return false if the source was not asked. {@link #store} then needs a buffer, as on a device
   *     that would pin each piece, or reports why there is no memory
   */
  boolean tryReceive(
      Fabric fabric, long offset, BooleanSupplier awaited, Consumer<TransferBuffer> source) {
    int fd = fabric.pinsFiles() ? -1 : tryOpen(offset + PIECE_BYTES, awaited);
    if (fd < 0) {
      return false;
    }
    boolean filled = false;
    try (TransferBuffer landing = memory.tryMapToFill(fabric, fd, offset, PIECE_BYTES)) {
      if (landing != null) {
        source.accept(landing);
        filled = true;
      }
    } finally {
      try {
        if (!filled) {
          memory.cancelFill(fd, offset, PIECE_BYTES);
        }
      } finally {
        LibC.INSTANCE.close(fd);
      }
    }
    return filled;
  }

  /** Returns -1 if the piece is not awaited, or the file cannot be opened. */
  private int tryOpen(long end, BooleanSupplier awaited) {
    try {
      lock.exclusiveToWrite();
      try {
        return awaited.getAsBoolean() ? memory.openToFill(end) : -1;
      } finally {
        lock.unlockExclusive();
      }
    } catch (FsException e) {
      return -1;
    }
  }

  void publish(long offset, long end, BooleanSupplier awaited) {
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

  /** For assertions. False if the range is known to have a hole. */
  boolean mayHave(long offset, long length) {
    return slot.isDirect()
        || !memory.isLoaded()
        || memory.extents().contains(offset, offset + length);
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
        .inPiecesOf(losesPieces ? PIECE_BYTES : MappedChunk.BYTES)
        .answer(false);
  }
}
