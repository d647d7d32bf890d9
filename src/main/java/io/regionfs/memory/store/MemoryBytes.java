package io.regionfs.memory.store;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.memory.MappedMemory;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.store.files.TmpfsPages;
import io.regionfs.memory.store.keys.MappedChunk;

/**
 * Operations on the bytes of a region's memory: copying them in and out, and clearing them. The
 * caller holds the region's lock, shared or exclusive. Only pages that hold memory are touched.
 *
 * <p>A program that maps a direct region can free such a page without this process. Touching the
 * page allocates it again. If the tmpfs is full, the operation fails: a change with ENOSPC, a read
 * with EIO.
 */
public final class MemoryBytes {
  private final RegionMemory memory;

  MemoryBytes(RegionMemory memory) {
    this.memory = memory;
  }

  /**
   * The bytes of a write. {@link #copy} fills {@code target} with those that start {@code done}
   * bytes into the write.
   */
  @FunctionalInterface
  public interface Source {
    void copy(long done, long target, long length);

    /** The address of the first byte if all bytes are at one place in memory, otherwise 0. */
    public default long addressOrZero() {
      return 0;
    }

    default boolean isInMemory() {
      return addressOrZero() != 0;
    }

    /** Copies what follows so many bytes. */
    default Source after(long skipped) {
      return (done, target, length) -> copy(skipped + done, target, length);
    }
  }

  /** Passes the bytes of a range to the sink. Holes are zeros. */
  void read(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    long end = offset + length;
    if (memory.extents().contains(offset, end) && end <= MappedChunk.endAround(offset)) {
      MappedChunk piece = memory.use(MappedChunk.indexOf(offset));
      try {
        sink.accept(piece.addressOf(offset), length);
        MappedMemory.raisePendingFault();
      } catch (InternalError e) {
        throw missingPage(Errno.EIO);
      } finally {
        piece.release();
      }
      return;
    }
    if (length > bounceBuffer.capacity()) {
      throw new IllegalArgumentException("staging holds less than " + length + " bytes");
    }
    copyOut(offset, end, bounceBuffer.address());
    sink.accept(bounceBuffer.address(), length);
  }

  private void copyOut(long offset, long end, long target) {
    long at = offset;
    while (at < end) {
      long member = memory.extents().nextMember(at);
      long holeEnd = member < 0 ? end : Math.min(member, end);
      RawMemory.fill(target + at - offset, holeEnd - at, (byte) 0);
      at = Math.min(end, memory.extents().nextGap(holeEnd));
      if (at > holeEnd) {
        memory.forParts(
            holeEnd,
            at,
            (piece, from, to) -> {
              if (!MappedMemory.copy(piece.addressOf(from), target + from - offset, to - from)) {
                throw missingPage(Errno.EIO);
              }
            });
      }
    }
  }

  /** Stores into a range, all of which is allocated. */
  public void write(long offset, long length, Source source) {
    memory.forParts(
        offset,
        offset + length,
        (piece, from, to) -> {
          try {
            source.copy(from - offset, piece.addressOf(from), to - from);
            MappedMemory.raisePendingFault();
          } catch (InternalError e) {
            throw missingPage(Errno.ENOSPC);
          }
        });
  }

  static FsException missingPage(Errno errno) {
    return new FsException(
        errno, "a page of the file was freed through a mapping, and the home has no memory left");
  }

  /** Clears the allocated parts of a range. */
  public void zero(long from, long to) {
    memory
        .extents()
        .forEach(
            from,
            to,
            (start, end) ->
                memory.forParts(start, end, (piece, a, b) -> clear(piece.addressOf(a), b - a)));
  }

  private static void clear(long address, long length) {
    if (!MappedMemory.clear(address, length)) {
      throw missingPage(Errno.ENOSPC);
    }
  }

  /** Whether a range reads as zeros. */
  boolean isZero(long from, long to) {
    boolean[] zero = {true};
    memory
        .extents()
        .forEach(
            from,
            to,
            (start, end) ->
                memory.forParts(
                    start, end, (piece, a, b) -> zero[0] &= isZeroAt(piece.addressOf(a), b - a)));
    return zero[0];
  }

  private static boolean isZeroAt(long address, long length) {
    try {
      boolean zero = TmpfsPages.hasOnlyZeros(address, length);
      MappedMemory.raisePendingFault();
      return zero;
    } catch (InternalError e) {
      throw missingPage(Errno.EIO);
    }
  }
}
