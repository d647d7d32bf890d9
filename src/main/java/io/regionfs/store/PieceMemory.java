package io.regionfs.store;

import static io.regionfs.store.CachedReplica.PIECE_BYTES;

import io.regionfs.data.MappedBuffer;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.posix.LibC;
import io.regionfs.verbs.Fabric;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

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
      boolean alone = filling.incrementAndGet() == 1;
      if (MAPS_IN_PARALLEL || memory.makesHugePages()) {
        memory.fill(fd, offset, address, length, alone);
      } else {
        synchronized (this) { // at the file's lock in the kernel, waiting threads would spin
          memory.fill(fd, offset, address, length, true);
        }
      }
    } finally {
      filling.decrementAndGet();
      LibC.INSTANCE.close(fd);
    }
    publish(offset, offset + length, awaited);
  }

  /**
   * Gives memory to a whole piece, so that a transfer can end there. Returns null if a buffer and
   * {@link #store} cost less, as on a device that would pin each piece.
   */
  @SuppressWarnings("MustBeClosedChecker") // the buffer closes with the result
  @Nullable Landing tryMap(Fabric fabric, long offset, BooleanSupplier awaited) {
    if (fabric.pinsFiles() || !(MAPS_IN_PARALLEL || memory.makesHugePages())) {
      return null;
    }
    Landing landing;
    lock.exclusiveToWrite();
    try {
      if (!awaited.getAsBoolean()) {
        return null;
      }
      landing = new Landing(memory.openToFill(offset + PIECE_BYTES), offset);
    } finally {
      lock.unlockExclusive();
    }
    try {
      long address = memory.mapToFill(landing.fd, offset, PIECE_BYTES);
      landing.buffer = address == 0 ? null : MappedBuffer.adopt(fabric, address, PIECE_BYTES);
      return address == 0 ? null : landing;
    } finally {
      if (landing.buffer == null) {
        landing.close();
      }
    }
  }

  /**
   * The mapped memory of an awaited piece. It is freed unless it was filled; otherwise {@link
   * #publish} follows.
   */
  final class Landing implements AutoCloseable {
    private final int fd;
    private final long offset;
    private @Nullable TransferBuffer buffer;
    private boolean filled;

    private Landing(int fd, long offset) {
      this.fd = fd;
      this.offset = offset;
    }

    void fillBy(Consumer<TransferBuffer> source) {
      source.accept(Objects.requireNonNull(buffer));
      filled = true;
    }

    @Override
    public void close() {
      try {
        if (buffer != null) {
          buffer.close();
        }
        if (!filled) {
          memory.cancelFill(fd, offset, PIECE_BYTES);
        }
      } finally {
        LibC.INSTANCE.close(fd);
      }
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
