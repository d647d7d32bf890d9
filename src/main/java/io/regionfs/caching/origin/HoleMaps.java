package io.regionfs.caching.origin;

import io.regionfs.base.model.Block;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.Holes;
import io.regionfs.proto.OriginRead;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Queue;

/** The {@link Holes} of a file as the answer to an {@link OriginRead} carries them. */
final class HoleMaps {
  /** The largest ones; the others are read as zeros. The answer stays one message. */
  static final int MOST_HOLES = 1024;

  static final int BYTES_OF_A_HOLE = 2 * Long.BYTES;

  /** A file may take so much more than its data, and an eighth, for the map of its blocks. */
  private static final long OVERHEAD_BYTES = 64 << 10;

  record Hole(long start, long end) {
    long length() {
      return end - start;
    }
  }

  private HoleMaps() {}

  /**
   * What a file lacks of its size, if that can include a hole. Programs such as cp look for holes
   * only then. One byte stays, because tar takes a file without blocks for a single hole, and a
   * file on tape has none.
   */
  static long estimateBytes(FileStat file) {
    long lacking = file.size() - Math.max(1, file.allocatedBytes());
    return lacking >= Block.BYTES ? lacking : 0;
  }

  /** Writes the bounds of the holes that an open file shows. Returns their number of bytes. */
  static int write(int file, FileStat stat, int most, long address) throws IOException {
    int bytes = 0;
    if (most > 0 && stat.allocatedBytes() < stat.size()) {
      List<Hole> holes = new ArrayList<>(findLargest(file, stat.size(), most));
      holes.sort(Comparator.comparingLong(Hole::start));
      for (Hole hole : isCredible(file, stat, holes) ? holes : List.<Hole>of()) {
        RawMemory.putLong(address + bytes, hole.start);
        RawMemory.putLong(address + bytes + Long.BYTES, hole.end);
        bytes += BYTES_OF_A_HOLE;
      }
    }
    return bytes;
  }

  /**
   * Holes are never read, so a wrong map would turn data into zeros. Servers have denied that data
   * follows (OpenZFS, issue 11900). The file's blocks show that, unless they are counted late too.
   * So both ends of a final hole are read.
   *
   * @param holes in their order
   */
  static boolean isCredible(int file, FileStat stat, List<Hole> holes) throws IOException {
    long data = stat.size() - holes.stream().mapToLong(Hole::length).sum();
    if (stat.allocatedBytes() > data + data / 8 + OVERHEAD_BYTES) {
      return false;
    }
    if (holes.isEmpty() || holes.getLast().end < stat.size()) {
      return true;
    }
    Hole last = holes.getLast();
    int bytes = (int) Math.min(Block.BYTES, last.length());
    return hasZeros(file, last.start, bytes) && hasZeros(file, last.end - bytes, bytes);
  }

  private static boolean hasZeros(int file, long offset, int length) throws IOException {
    long bytes = RawMemory.allocate(length);
    try {
      return RangeRead.read(file, bytes, offset, length) == length
          && Arrays.equals(RawMemory.bytes(bytes, length), new byte[length]);
    } finally {
      RawMemory.free(bytes);
    }
  }

  /**
   * Each search may be a request to a server. So once there are enough holes, they skip ever more
   * of the file, and a terabyte takes some thousands.
   */
  private static Collection<Hole> findLargest(int file, long size, int most) {
    Queue<Hole> largest = new PriorityQueue<>(Comparator.comparingLong(Hole::length));
    for (long at = 0; at < size; ) {
      long start = LibC.INSTANCE.lseek(file, at, LibC.SEEK_HOLE);
      if (start < at || start >= size) {
        break;
      }
      long end = LibC.INSTANCE.lseek(file, start, LibC.SEEK_DATA);
      end = end < 0 && LibC.errno() == Errno.ENXIO.code() ? size : Math.min(end, size);
      if (end <= start) {
        break;
      }
      largest.add(new Hole(start, end));
      at = end;
      if (largest.size() > most) {
        largest.remove();
        at += Math.max(OriginService.MOST_BYTES, end / most) & -Block.BYTES;
      }
    }
    return largest;
  }

  static Holes read(long address, int bytes) {
    long[] bounds = new long[bytes / BYTES_OF_A_HOLE * 2];
    Arrays.setAll(bounds, i -> RawMemory.getLong(address + (long) i * Long.BYTES));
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
