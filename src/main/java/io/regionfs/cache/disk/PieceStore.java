package io.regionfs.cache.disk;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;

/** The pieces on a disk. Any call may block for ever. Safe for use by many threads. */
public interface PieceStore {
  /** What a read has found. */
  enum Found {
    PIECE,
    /** Or another version. */
    NOTHING,
    DAMAGE
  }

  /** For messages. */
  Path directory();

  /** Fills the buffer's range. */
  Found read(PieceKey key, PieceBuffer range) throws IOException;

  /**
   * Returns false if there is no room.
   *
   * @param since when the piece's cache began. What has been used since then stays
   */
  boolean write(PieceKey key, PieceBuffer piece, Instant since) throws IOException;
}
