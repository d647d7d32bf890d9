package io.regionfs.copy.archive.snapshot;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.copy.archive.DataExtent;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/**
 * What one reading of a file has found.
 *
 * @param segments where the file is not a hole
 */
public record Digest(long checksum, List<DataExtent> segments) {
  /** Takes the bytes of a file in any order, each once. Safe for use by many threads. */
  static final class Builder {
    /** Holes are noted in blocks of this length. */
    private static final int BLOCK_BYTES = 64 << 10;

    private static final ByteBuffer ZEROS = ByteBuffer.allocate(BLOCK_BYTES);

    private final RangeChecksums checksum = new RangeChecksums();

    @GuardedBy("this")
    private final BitSet blocksWithData = new BitSet();

    /** Adds the bytes from the buffer's start to its limit. */
    void add(ByteBuffer bytes, long offset) {
      checksum.add(bytes, offset);
      for (int at = 0; at < bytes.limit(); ) {
        int length = (int) Math.min(bytes.limit() - at, BLOCK_BYTES - (offset + at) % BLOCK_BYTES);
        if (bytes.slice(at, length).mismatch(ZEROS.slice(0, length)) >= 0) {
          onData(offset + at);
        }
        at += length;
      }
    }

    private synchronized void onData(long offset) {
      blocksWithData.set((int) (offset / BLOCK_BYTES));
    }

    ExtentSet missing(long size) {
      return checksum.missing(size);
    }

    /** Zeros count as holes only in a file that takes less memory than it has bytes. */
    synchronized Digest build(long allocatedBytes) {
      long size = checksum.size();
      if (size > 0 && allocatedBytes >= size) {
        return new Digest(checksum.value(), List.of(new DataExtent(0, size)));
      }
      List<DataExtent> segments = new ArrayList<>();
      for (int first = blocksWithData.nextSetBit(0); first >= 0; ) {
        int end = blocksWithData.nextClearBit(first);
        long offset = (long) first * BLOCK_BYTES;
        segments.add(new DataExtent(offset, Math.min(size, (long) end * BLOCK_BYTES) - offset));
        first = blocksWithData.nextSetBit(end);
      }
      return new Digest(checksum.value(), segments);
    }
  }
}
