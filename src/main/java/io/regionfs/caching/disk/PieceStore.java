package io.regionfs.caching.disk;

import java.io.IOException;
import java.nio.file.Path;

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

  /** Returns why there is no room for the piece, or {@link Shortage#NONE}. */
  Shortage write(PieceKey key, PieceBuffer piece, Claim claim) throws IOException;

  /** Makes the directory, so that a wrong one shows before the first piece. */
  void prepare() throws IOException;

  /** Removes pieces if other files need their room. Returns why, or {@link Shortage#NONE}. */
  Shortage giveWay() throws IOException;
}
