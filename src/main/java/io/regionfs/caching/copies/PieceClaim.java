package io.regionfs.caching.copies;

import io.regionfs.base.model.Attributes;

/**
 * Asks for memory for the pieces of a sealed file from {@code first} to before {@code end}.
 *
 * @param ticket of the prefetch that asks; 0: none does
 */
public record PieceClaim(Attributes file, int first, int end, Reason reason, long ticket) {
  /** Why pieces are wanted, which decides what they may cost. */
  public enum Reason {
    /** Somebody reads a little of the piece. It gets only free memory. */
    TOUCHED,
    /** So much of it is read that it may displace others. */
    EARNED,
    /** A sequential reader will soon reach it. It may displace others. */
    AHEAD,
    /** All of it is asked for, so fetching it wastes nothing. It may displace others. */
    NEEDED
  }

  public static PieceClaim needed(Attributes file, int piece, long ticket) {
    return new PieceClaim(file, piece, piece + 1, Reason.NEEDED, ticket);
  }

  public static PieceClaim prefetch(Attributes file, long ticket) {
    return new PieceClaim(file, 0, CachedCopy.piecesOf(file), Reason.NEEDED, ticket);
  }

  /** For a copy that other hosts can name when they ask for pieces. */
  public static PieceClaim none(Attributes file) {
    return new PieceClaim(file, 0, 0, Reason.NEEDED, 0);
  }

  boolean includes(CachedPiece piece) {
    return piece.index >= first && piece.index < end && piece.copy.inode().equals(file.inode());
  }
}
