package io.regionfs.cache;

import static io.regionfs.store.CachedReplica.PIECE_BYTES;

import io.regionfs.model.Attributes;
import io.regionfs.store.CachedReplica;
import io.regionfs.store.CachedReplicas;
import io.regionfs.store.Pages;
import io.regionfs.store.PieceClaim;
import io.regionfs.store.PieceClaim.Reason;
import java.util.concurrent.TimeUnit;

/**
 * Decides from the reads which pieces ask for memory. These are guesses; {@link
 * io.regionfs.store.FetchCredit} bounds what wrong ones cost. Safe for use by many threads.
 *
 * <p>A read may cost four times its bytes, counted as at least 64 KiB: once for itself, twice as
 * credit of the reader's host, and once as credit of the file's keeper.
 */
final class PieceAdmission {
  private static final int LEAST_READ_BYTES = 64 << 10;

  /** Fetching such a piece takes little longer than fetching a part of it. */
  private static final int SMALL_BYTES = 4 * LEAST_READ_BYTES;

  /**
   * A shorter run may be the kernel's read-around for a few faults of a mapping. The program has
   * not asked for those bytes, so they earn only the least credit.
   */
  private static final long SURE_RUN_BYTES = 2L * PIECE_BYTES;

  private static final int PIECES_AHEAD_PER_STREAM = 4;

  /** In full memory, pieces ahead take at most this fraction: a part of those on probation. */
  private static final int AHEAD_FRACTION = 32;

  /** So long after its last read of a file, this host still fetches it for later hosts. */
  private static final long READING_NANOS = TimeUnit.SECONDS.toNanos(5);

  private final SealedFiles files;
  private final CachedReplicas cached;
  private final ReadHistory history = new ReadHistory();

  PieceAdmission(SealedFiles files, CachedReplicas cached) {
    this.files = files;
    this.cached = cached;
  }

  /** A program opens a file that has an origin. */
  void onOpen(Attributes file) {
    boolean unused = admit(file, 0, file.size() <= SMALL_BYTES ? Reason.EARNED : Reason.TOUCHED);
  }

  /** A program of this host is about to read the range. */
  void onRead(Attributes file, long offset, int length) {
    CachedReplica replica = cached.find(file.inode());
    if (replica != null && replica.isWhole()) {
      cached.credit().earn(2L * LEAST_READ_BYTES);
      return;
    }
    long run = history.onRead(file.inode(), offset, length, files.environment().nanos());
    cached.credit().earn(2 * weight(length, run));
    admitRange(file, offset, length, run);
    readAhead(file, offset + length, run);
  }

  /**
   * Another host asks for the range.
   *
   * @param ticket of its prefetch; 0: a program reads
   */
  void onWanted(Attributes file, long offset, int length, long ticket) {
    int piece = CachedReplica.pieceAt(offset);
    boolean allOfPiece = length == CachedReplica.lengthOf(file, piece);
    if (!files.origins().keeps(file, piece)) {
      if (allOfPiece) {
        relay(file, piece);
      }
    } else if (ticket != 0) {
      var unused = files.admit(PieceClaim.prefetch(file, piece, ticket));
    } else if (allOfPiece) {
      admitRange(file, offset, length, 0); // that host reads ahead itself
    } else if (offset + length == 1) {
      onOpen(file);
    } else {
      long run = history.onRead(file.inode(), offset, length, files.environment().nanos());
      cached.credit().earn(weight(length, run));
      admitRange(file, offset, length, run);
      if (!files.peers().isSpread(file)) {
        readAhead(file, offset + length, run);
      }
    }
  }

  /** A host fetches for the next one of a chain only what its own programs are likely to read. */
  private void relay(Attributes file, int piece) {
    long run = history.longestRunSince(file.inode(), files.environment().nanos() - READING_NANOS);
    if (run > 0 && !files.peers().isSpread(file)) {
      boolean unused = admit(file, piece, run >= PIECE_BYTES / 4 ? Reason.AHEAD : Reason.TOUCHED);
    }
  }

  private static long weight(int length, long run) {
    return Math.max(LEAST_READ_BYTES, run > SURE_RUN_BYTES ? length : 0);
  }

  private void admitRange(Attributes file, long offset, int length, long run) {
    long end = offset + length;
    for (int piece = CachedReplica.pieceAt(offset); CachedReplica.startOf(piece) < end; piece++) {
      if (isAdmitted(file, piece)) {
        continue;
      }
      long start = CachedReplica.startOf(piece);
      int size = CachedReplica.lengthOf(file, piece);
      long read = Math.min(end, start + size) - Math.max(offset, start);
      boolean earned =
          size <= SMALL_BYTES
              || (end - run <= start && run >= size / 4)
              || history.onMiss(file.inode(), piece, Pages.up(read)) > Pages.up(size);
      if (admit(
          file, piece, read == size ? Reason.NEEDED : earned ? Reason.EARNED : Reason.TOUCHED)) {
        history.onAdmitted(file.inode(), piece);
      }
    }
  }

  /** Admits twice as much behind the read as has been read in sequence. */
  private void readAhead(Attributes file, long end, long run) {
    long window =
        Math.min(2 * run, (long) PIECES_AHEAD_PER_STREAM * files.streams(file) * PIECE_BYTES);
    long displacing = run > PIECE_BYTES ? cached.roomBytes() / AHEAD_FRACTION / PIECE_BYTES : 0;
    int next = CachedReplica.pieceAt(end - 1) + 1;
    long count = Math.min(window / PIECE_BYTES, CachedReplica.piecesOf(file) - next);
    for (int i = 0; i < count; i++) {
      if (!admit(file, next + i, i < displacing ? Reason.AHEAD : Reason.TOUCHED)) {
        return;
      }
    }
  }

  private boolean isAdmitted(Attributes file, int piece) {
    CachedReplica replica = cached.find(file.inode());
    return replica != null && replica.isAdmitted(piece);
  }

  private boolean admit(Attributes file, int piece, Reason reason) {
    return isAdmitted(file, piece) || files.admit(PieceClaim.of(file, piece, reason)) != null;
  }
}
