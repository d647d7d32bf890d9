package io.regionfs.origin;

import io.regionfs.data.Holes;
import io.regionfs.model.Errno;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.LibC;
import io.regionfs.posix.Memory;
import io.regionfs.proto.OriginRead;
import java.util.Arrays;

/** The {@link Holes} of a file as the answer to an {@link OriginRead} carries them. */
final class HoleMaps {
  /** Further holes are read as zeros. The answer stays one message. */
  static final int MOST_HOLES = 1024;

  static final int BYTES_OF_A_HOLE = 2 * Long.BYTES;

  private HoleMaps() {}

  /**
   * What a file lacks of its size, if that can include a hole. Programs such as cp look for holes
   * only then. One byte stays, because tar takes a file without blocks for a single hole, and a
   * file on tape has none.
   */
  static long estimateBytes(FileStat file) {
    long lacking = file.size() - Math.max(1, file.allocatedBytes());
    return lacking >= Holes.UNIT_BYTES ? lacking : 0;
  }

  /** Writes the bounds of the holes that an open file shows. Returns their number of bytes. */
  static int write(int file, FileStat stat, int most, long address) {
    long size = stat.size();
    int bytes = 0;
    for (long at = 0;
        stat.allocatedBytes() < size && at < size && bytes < most * BYTES_OF_A_HOLE; ) {
      long data = LibC.INSTANCE.lseek(file, at, LibC.SEEK_DATA);
      if (data < 0 && LibC.errno() != Errno.ENXIO.code()) {
        break;
      }
      long end = data < 0 || data >= size ? size : data - data % Holes.UNIT_BYTES;
      if (end > at) {
        Memory.putLong(address + bytes, at);
        Memory.putLong(address + bytes + Long.BYTES, end);
        bytes += BYTES_OF_A_HOLE;
      }
      long hole = end == size ? -1 : LibC.INSTANCE.lseek(file, data, LibC.SEEK_HOLE);
      if (hole <= Math.max(at, data)) {
        break;
      }
      at = (hole + Holes.UNIT_BYTES - 1) / Holes.UNIT_BYTES * Holes.UNIT_BYTES;
    }
    return bytes;
  }

  static Holes read(long address, int bytes) {
    long[] bounds = new long[bytes / BYTES_OF_A_HOLE * 2];
    Arrays.setAll(bounds, i -> Memory.getLong(address + (long) i * Long.BYTES));
    return new Holes(bounds);
  }

  /** The most bytes that can answer the read. */
  static int answerBytes(OriginRead range) {
    return range.getLength() + mostHoles(range) * BYTES_OF_A_HOLE;
  }

  static int mostHoles(OriginRead range) {
    return range.getOpens() ? Math.max(0, Math.min(MOST_HOLES, range.getMostHoles())) : 0;
  }
}
