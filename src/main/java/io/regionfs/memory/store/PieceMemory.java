package io.regionfs.memory.store;

import static io.regionfs.memory.store.SpareRegion.PIECE_BYTES;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.MappedBuffer;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.store.files.BackingFiles;
import io.regionfs.memory.store.files.FillMappings;
import io.regionfs.memory.store.files.TmpfsPages;
import io.regionfs.memory.store.keys.Exposures;
import io.regionfs.memory.store.keys.KeyRequest;
import io.regionfs.memory.store.keys.MappedChunk;
import io.regionfs.memory.store.slots.RegionSlot;
import io.regionfs.net.verbs.Fabric;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The memory of a {@link SpareRegion}. A hole is a missing piece here, and no zeros, except within
 * a piece that was stored with holes. So whenever the region's lock is free, each page in its set
 * has the file's bytes, and other hosts are told only of the holes in those pieces. That keeps the
 * reads of peers right whatever is evicted meanwhile.
 */
final class PieceMemory {
  private final RegionSlot slot;
  private final RegionMemory memory;
  private final RegionLock lock;
  private final Fabric fabric;
  private final FillMappings mappings;

  /** Guarded by the exclusive lock. */
  private boolean losesPieces;

  /** The present pieces that have holes; null: there was none. Changes under the exclusive lock. */
  private @Nullable ExtentSet withHoles;

  PieceMemory(
      RegionSlot slot, RegionMemory memory, RegionLock lock, Fabric fabric, FillMappings mappings) {
    this.mappings = mappings;
    this.slot = slot;
    this.memory = memory;
    this.lock = lock;
    this.fabric = fabric;
  }

  /**
   * Has the source write a piece: straight into its memory, unless the piece is small, may have
   * holes, or the device would pin it. Returns the bytes of memory that it takes.
   *
   * @param buffers lends a buffer for those cases
   */
  long fill(
      SpareRegion.Piece piece,
      Consumer<TransferBuffer> source,
      Consumer<Consumer<TransferBuffer>> buffers) {
    long[] taken = {TmpfsPages.up(piece.length())};
    boolean inPlace = piece.isMapped() && !piece.mayHaveHoles() && !fabric.pinsFiles();
    if (!inPlace || !fillUnlocked(piece, fd -> tryInPlace(piece, fd, source))) {
      buffers.accept(source.andThen(buffer -> taken[0] = storeFrom(piece, buffer.address())));
    }
    return taken[0];
  }

  private boolean tryInPlace(SpareRegion.Piece piece, int fd, Consumer<TransferBuffer> source) {
    try (FillMappings.Piece mapped = mappings.map(fd, piece.offset(), piece.length());
        TransferBuffer own = mapped == null ? null : tryRegister(mapped, piece.length())) {
      if (own != null) {
        source.accept(own);
      }
      return own != null;
    }
  }

  @SuppressWarnings("MustBeClosedChecker") // the caller closes it
  private @Nullable TransferBuffer tryRegister(FillMappings.Piece mapped, int length) {
    try {
      return MappedBuffer.borrow(fabric, mapped.address(), length);
    } catch (FsException e) {
      return null; // the caller takes a buffer that is registered already
    }
  }

  /** ENOSPC when tmpfs is full; the piece may have some memory then. */
  private void copyInto(SpareRegion.Piece piece, int fd, long address) {
    try (FillMappings.Piece mapped = mappings.map(fd, piece.offset(), piece.length())) {
      if (mapped == null) {
        BackingFiles.write(fd, lock.inode(), piece.offset(), address, piece.length());
      } else {
        RawMemory.copy(address, mapped.address(), piece.length());
      }
    }
  }

  private long storeFrom(SpareRegion.Piece piece, long address) {
    int length = piece.length();
    ExtentSet data =
        piece.mayHaveHoles() ? TmpfsPages.withData(address, length) : ExtentSet.of(0, length);
    if (data.bytes() == 0) { // the file has to reach the piece
      data.add(0, Math.min(length, KernelPage.BYTES));
    }
    if (piece.isMapped() && data.bytes() == length) {
      boolean _ =
          fillUnlocked(
              piece,
              fd -> {
                copyInto(piece, fd, address);
                return true;
              });
    } else {
      store(piece, () -> write(piece, address, data));
    }
    return TmpfsPages.up(data.bytes());
  }

  private void write(SpareRegion.Piece piece, long address, ExtentSet data) {
    long offset = piece.offset();
    data.forEach(
        0,
        piece.length(),
        (from, to) ->
            memory.write(
                offset + from, to - from, new MemorySource(address + from), Runnable::run));
    if (data.bytes() < piece.length()) {
      withHoles = withHoles != null ? withHoles : new ExtentSet();
      withHoles.add(offset, offset + TmpfsPages.up(piece.length()));
    }
  }

  /**
   * Gives a piece its memory through a mapping and without the lock, and so in parallel with
   * others.
   *
   * @param fills gets a descriptor of the file, and says whether it has stored the piece
   */
  private boolean fillUnlocked(SpareRegion.Piece piece, IntPredicate fills) {
    long offset = piece.offset();
    int fd;
    lock.exclusiveToWrite();
    try {
      fd = memory.openToFill(offset + piece.length());
    } finally {
      lock.unlockExclusive();
    }
    boolean filled = false;
    try {
      filled = fills.test(fd);
    } finally {
      try {
        if (!filled) {
          memory.cancelFill(fd, offset, (int) TmpfsPages.up(piece.length()));
        }
      } finally {
        LibC.INSTANCE.close(fd);
      }
    }
    if (filled) {
      store(piece, () -> memory.endFill(offset, offset + piece.length()));
    }
    return filled;
  }

  private void store(SpareRegion.Piece piece, Runnable addPages) {
    long offset = piece.offset();
    lock.exclusiveToWrite();
    try {
      addPages.run();
      if (piece.isAwaited()) {
        slot.growTo(offset + piece.length());
      } else { // an eviction has freed only what was there by then
        forget(offset, offset + TmpfsPages.up(piece.length()));
      }
    } finally {
      lock.unlockExclusive();
    }
  }

  /** For assertions. False if a part of the range is known to be missing. */
  boolean mayHave(long offset, long length) {
    return slot.isDirect()
        || !memory.isLoaded()
        || endOfPresent(offset, offset + length) >= offset + length;
  }

  /** Where the next missing piece begins, or else an offset from {@code enough} on. */
  private long endOfPresent(long offset, long enough) {
    long end = offset;
    for (long before = -1; end > before && end < enough; ) {
      before = end;
      end = memory.extents().nextGap(withHoles == null ? end : withHoles.nextGap(end));
    }
    return end;
  }

  private void forget(long offset, long end) {
    if (withHoles != null) {
      withHoles.remove(offset, end);
    }
    memory.free(offset, end);
  }

  void free(long offset, long end) {
    lock.exclusive();
    try {
      losesPieces = true;
      memory.closeExposures(offset, end);
      forget(offset, end);
    } finally {
      lock.unlockExclusive();
    }
  }

  /**
   * Exposes the start of a range. Once pieces are evicted, each gets a key of its own, so that an
   * eviction breaks no read of a neighbour. The caller holds the exclusive lock.
   */
  LentRegion.Exposed expose(KeyRequest ask, Exposures exposures) {
    long missing = endOfPresent(ask.from(), ask.to());
    if (missing == ask.from()) {
      throw new FsException(Errno.EIO, "that piece of the cached copy was evicted");
    }
    return new KeyGrant(memory, slot, exposures, ask.endingBy(missing), missing)
        .inPiecesOf(losesPieces ? PIECE_BYTES : MappedChunk.BYTES)
        .answer(false);
  }
}
