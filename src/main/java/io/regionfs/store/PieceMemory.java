package io.regionfs.store;

import static io.regionfs.store.SpareRegion.PIECE_BYTES;

import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.posix.LibC;
import io.regionfs.store.files.Pages;
import io.regionfs.store.keys.Exposures;
import io.regionfs.store.keys.KeyRequest;
import io.regionfs.store.keys.MappedChunk;
import io.regionfs.store.slots.RegionSlot;
import io.regionfs.verbs.Fabric;
import java.util.function.Consumer;

/**
 * The memory of a {@link SpareRegion}. A hole is a missing piece here, and no zeros. So whenever
 * the region's lock is free, each page in its set has the file's bytes, and no other host is told
 * of a hole. That keeps the reads of peers right whatever is evicted meanwhile.
 */
final class PieceMemory {
  private final RegionSlot slot;
  private final RegionMemory memory;
  private final RegionLock lock;
  private final Fabric fabric;

  /** Guarded by the exclusive lock. */
  private boolean losesPieces;

  PieceMemory(RegionSlot slot, RegionMemory memory, RegionLock lock, Fabric fabric) {
    this.slot = slot;
    this.memory = memory;
    this.lock = lock;
    this.fabric = fabric;
  }

  /**
   * Has the source write a piece. That of a large file gets its memory through a mapping and
   * without the lock, and so in parallel with others. The source writes straight there, unless the
   * device would pin each piece.
   *
   * @param buffers lends a buffer for the other cases
   */
  void fill(
      SpareRegion.Piece piece,
      Consumer<TransferBuffer> source,
      Consumer<Consumer<TransferBuffer>> buffers) {
    long offset = piece.offset();
    int length = piece.length();
    if (!piece.isMapped()) {
      buffers.accept(
          source.andThen(
              all -> store(piece, () -> memory.write(0, length, new MemorySource(all.address())))));
      return;
    }
    int fd;
    lock.exclusiveToWrite();
    try {
      fd = memory.openToFill(offset + length);
    } finally {
      lock.unlockExclusive();
    }
    try (TransferBuffer own =
        fabric.pinsFiles() ? null : memory.tryMapToFill(fabric, fd, offset, length)) {
      if (own != null) {
        source.accept(own);
      } else {
        buffers.accept(source.andThen(buffer -> memory.fill(fd, offset, buffer.address(), length)));
      }
    } catch (RuntimeException | Error e) {
      memory.cancelFill(fd, offset, (int) Pages.up(piece.length()));
      throw e;
    } finally {
      LibC.INSTANCE.close(fd);
    }
    store(piece, () -> memory.endFill(offset, offset + length));
  }

  private void store(SpareRegion.Piece piece, Runnable addPages) {
    long offset = piece.offset();
    lock.exclusiveToWrite();
    try {
      addPages.run();
      if (piece.isAwaited()) {
        slot.growTo(offset + piece.length());
      } else { // an eviction has freed only what was there by then
        memory.free(offset, offset + Pages.up(piece.length()));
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
