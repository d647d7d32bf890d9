package io.regionfs.memory;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;

/**
 * Copies bytes from one region to another, or within one region, through a buffer. The bytes are
 * copied in ascending order of their offsets. A large hole in the source is skipped if the target
 * has a hole at the same place.
 */
public final class RegionCopy {
  /** Smaller holes are copied as zeros: asking where they are would cost more. */
  private static final int HOLE_BYTES = 1 << 20;

  private final Region source;
  private final Region target;
  private final TransferBuffer buffer;

  /** The source has no hole between the bytes copied last and this offset. */
  private long dataEnd;

  /** The caller closes all three. Nobody else may use the buffer during a copy. */
  public RegionCopy(Region source, Region target, TransferBuffer buffer) {
    this.source = source;
    this.target = target;
    this.buffer = buffer;
  }

  /**
   * Copies, and returns the number of bytes copied. It is less than {@code length} at the end of
   * the source, or if something fails after the first bytes.
   *
   * @param from offset in the source
   * @param to offset in the target
   */
  public long copy(long from, long to, long length) {
    OffsetChecks.checkOffset(from);
    OffsetChecks.checkWrite(to, length);
    long done = 0;
    try {
      while (done < length) {
        long left = length - done;
        long hole = holeOfBoth(from + done, to + done, left);
        if (hole > 0) {
          done += hole;
          grow(to + done);
          continue;
        }
        int bytes = copyPiece(from + done, to + done, (int) Math.min(left, buffer.capacity()));
        if (bytes == 0) {
          break;
        }
        done += bytes;
      }
    } catch (FsException e) {
      if (done == 0) {
        throw e;
      }
    }
    return done;
  }

  /** Copies a range that lies within the source to the same offset. Fails unless it is complete. */
  public void copyAll(long from, long to) {
    for (long at = from; at < to; ) {
      int length = (int) Math.min(to - at, buffer.capacity());
      if (copyPiece(at, at, length) < length) {
        throw new FsException(Errno.EIO, "the source of a copy has become shorter");
      }
      at += length;
    }
  }

  private int copyPiece(long from, long to, int length) {
    int read = ReadSink.readInto(source, from, length, buffer);
    // Not inside the sink: the source may hold its lock while it calls the sink.
    target.write(to, buffer, 0, read);
    return read;
  }

  /**
   * The length of the hole that both regions have here, or 0 if it is shorter than {@link
   * #HOLE_BYTES}.
   */
  private long holeOfBoth(long from, long to, long length) {
    if (length < HOLE_BYTES || from < dataEnd) {
      return 0;
    }
    long data = nextData(from);
    if (data == from) {
      dataEnd = next(source, from, true, from);
      return 0;
    }
    long sourceEnd = data == Long.MAX_VALUE ? source.stat().size() : data;
    long targetEnd = next(target, to, false, Long.MAX_VALUE);
    long hole = Math.min(length, Math.min(sourceEnd - from, targetEnd - to));
    return hole < HOLE_BYTES ? 0 : hole;
  }

  /** Where the source has data at or after an offset; {@link Long#MAX_VALUE} if nowhere. */
  private long nextData(long from) {
    return next(source, from, false, Long.MAX_VALUE);
  }

  /** As {@link Region#seek}, with a result instead of ENXIO. */
  public static long next(Region region, long offset, boolean hole, long otherwise) {
    try {
      return region.seek(offset, hole);
    } catch (FsException e) {
      if (e.errno() == Errno.ENXIO) {
        return otherwise;
      }
      throw e;
    }
  }

  /**
   * Extends the target by writing a zero as its last byte. Unlike a truncation, this never shortens
   * the target.
   */
  private void grow(long end) {
    if (target.stat().size() < end) {
      RawMemory.putByte(buffer.address(), (byte) 0);
      target.write(end - 1, buffer, 0, 1);
    }
  }
}
