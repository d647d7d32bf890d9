package io.regionfs.caching.disk;

import io.regionfs.base.posix.RawMemory;

/**
 * Memory for the header of a piece and the <i>chunks</i> that a range of the piece touches, aligned
 * for O_DIRECT. Each chunk has its own checksum, so a short read needs no whole piece.
 */
public final class PieceBuffer implements AutoCloseable {
  static final int BLOCK_BYTES = 4096;
  static final int CHUNK_BYTES = 64 << 10;

  /** Of the first chunk, within the piece. */
  final int start;

  /** Of the last chunk, which may be short. */
  final int end;

  /** Of the header, which is one block. The chunks follow it. */
  final long header;

  private final long memory;

  PieceBuffer(int pieceBytes, int offset, int length) {
    this.start = offset & -CHUNK_BYTES;
    this.end = Math.min(pieceBytes, (offset + length + CHUNK_BYTES - 1) & -CHUNK_BYTES);
    this.memory = RawMemory.allocate(BLOCK_BYTES + (long) bytes());
    this.header = (memory + BLOCK_BYTES - 1) & -BLOCK_BYTES;
  }

  /** With the header, in whole blocks. */
  int bytes() {
    return BLOCK_BYTES + ((end - start + BLOCK_BYTES - 1) & -BLOCK_BYTES);
  }

  long addressOf(int offsetInPiece) {
    return header + BLOCK_BYTES + offsetInPiece - start;
  }

  @Override
  public void close() {
    RawMemory.free(memory);
  }
}
