package io.regionfs.archive.snapshot;

import io.regionfs.archive.Checksum;
import io.regionfs.archive.Segment;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/**
 * What one reading of a file has found.
 *
 * @param segments where the file is not a hole
 */
public record Digest(long checksum, List<Segment> segments) {
  /** Takes the bytes of a file in order. For one thread at a time. */
  static final class Builder {
    /** Holes are noted in blocks of this length. */
    private static final int BLOCK_BYTES = 64 << 10;

    private static final ByteBuffer ZEROS = ByteBuffer.allocate(BLOCK_BYTES);

    private final Checksum checksum = new Checksum();
    private final BitSet blocksWithData = new BitSet();
    private long size;

    /** Adds the bytes from the buffer's start to its limit. */
    void add(ByteBuffer bytes) {
      checksum.add(bytes);
      for (int at = 0; at < bytes.limit(); ) {
        int length = (int) Math.min(bytes.limit() - at, BLOCK_BYTES - size % BLOCK_BYTES);
        if (bytes.slice(at, length).mismatch(ZEROS.slice(0, length)) >= 0) {
          blocksWithData.set((int) (size / BLOCK_BYTES));
        }
        at += length;
        size += length;
      }
    }

    long size() {
      return size;
    }

    /** Zeros count as holes only in a file that takes less memory than it has bytes. */
    Digest build(long allocatedBytes) {
      if (size > 0 && allocatedBytes >= size) {
        return new Digest(checksum.value(), List.of(new Segment(0, size)));
      }
      List<Segment> segments = new ArrayList<>();
      for (int first = blocksWithData.nextSetBit(0); first >= 0; ) {
        int end = blocksWithData.nextClearBit(first);
        long offset = (long) first * BLOCK_BYTES;
        segments.add(new Segment(offset, Math.min(size, (long) end * BLOCK_BYTES) - offset));
        first = blocksWithData.nextSetBit(end);
      }
      return new Digest(checksum.value(), segments);
    }
  }
}
