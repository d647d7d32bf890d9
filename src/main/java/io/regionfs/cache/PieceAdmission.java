package io.regionfs.cache;

import static io.regionfs.store.CachedReplica.PIECE_BYTES;
import static io.regionfs.threads.FlightWindow.REQUEST_BYTES;

import io.regionfs.data.Origins.Range;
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

  /** Who has read so much from the start of a bucket's file is likely to read all of it. */
  private static final long SURE_START_BYTES = PIECE_BYTES * 3L / 4;

  /** So many times the bytes of such a run are fetched ahead; of any other, twice. */
  private static final int SURE_LEAD = 8;

  /** In full memory, pieces ahead take at most this fraction: a part of those on probation. */
  private static final int AHEAD_FRACTION = 32;

  /** But one batch may take this fraction, so that the requests of a small host stay large. */
  private static final int BATCH_FRACTION = 4;

  /** So long after its last read of a file, this host still fetches it for later hosts. */
  private static final long READING_NANOS = TimeUnit.SECONDS.toNanos(5);

  private final SealedFiles files;
  private final CachedReplicas cached;
  private final ReadHistory history = new ReadHistory();

  PieceAdmission(SealedFiles files, CachedReplicas cached) {
    this.files = files;
    this.cached = cached;
  }

  /**
   * A program opens a file that has an origin. After a whole file of a bucket, its read-ahead goes
   * on here.
   */
  void onOpen(Attributes file) {
    if (hasBatches(file)) {
      long before = history.takeReadWholeSince(files.environment().nanos() - READING_NANOS);
      admitAhead(file, 0, SURE_LEAD * before, true);
    }
    admitStart(file);
  }

  private boolean hasBatches(Attributes file) {
    return file.size() > PIECE_BYTES && files.queueOf(file).batchPieces() > 1;
  }

  private void admitStart(Attributes file) {
    boolean unused = admit(file, 0, file.size() <= SMALL_BYTES ? Reason.EARNED : Reason.TOUCHED);
  }

  /** A program of this host is about to read the range. */
  void onRead(Attributes file, long offset, int length) {
    CachedReplica replica = cached.find(file.inode());
    if (replica != null && replica.isWhole()) {
      cached.credit().earn(2L * LEAST_READ_BYTES);
      if (hasBatches(file)) {
        long unused = runWith(file, offset, length);
      }
      return;
    }
    long run = runWith(file, offset, length);
    cached.credit().earn(2 * weight(length, run));
    admitRange(file, offset, length, run);
    readAhead(file, offset + length, run);
  }

  /** Records a program's read, and returns the bytes of its run. */
  private long runWith(Attributes file, long offset, int length) {
    long now = files.environment().nanos();
    long run = history.onRead(file.inode(), offset, length, now);
    if (offset + length == file.size() && hasBatches(file)) {
      // Reads that overtake each other can split a run.
      long longest = history.longestRunSince(file.inode(), now - READING_NANOS);
      if (longest > SURE_RUN_BYTES || isFromStart(file.size(), longest)) {
        history.onReadWhole(longest, now);
      }
    }
    return run;
  }

  /** Some reads of the run may have been overtaken. */
  private static boolean isFromStart(long end, long run) {
    return 4 * run >= 3 * end;
  }

  /**
   * Another host asks for the range.
   *
   * @param ticket of its prefetch; 0: a program reads
   */
  void onWanted(Attributes file, Range range, long ticket) {
    long offset = range.offset();
    int length = range.length();
    int piece = CachedReplica.pieceAt(offset);
    boolean allOfPiece = length == CachedReplica.lengthOf(file, piece);
    long until = Math.max(offset + 1, Math.min(range.until(), file.size()));
    int end = Math.min(CachedReplica.pieceAt(until - 1) + 1, files.queueOf(file).batchEnd(piece));
    if (!files.origins().keeps(file, piece)) {
      if (allOfPiece) {
        relay(file, piece, end);
      }
    } else if (ticket != 0) {
      var unused = files.admit(PieceClaim.prefetch(file, piece, ticket));
    } else if (allOfPiece) {
      boolean unused =
          end > piece + 1 && !isAdmitted(file, piece) && admit(file, piece, end, Reason.NEEDED);
      admitRange(file, offset, length, 0); // that host reads ahead itself
    } else if (offset + length == 1) {
      admitStart(file);
    } else {
      long run = history.onRead(file.inode(), offset, length, files.environment().nanos());
      cached.credit().earn(weight(length, run));
      admitRange(file, offset, length, run);
      if (!files.peers().isSpread(file)) {
        readAhead(file, offset + length, run);
      } else if (run >= SURE_START_BYTES) {
        // The next batch has another keeper.
        admitAhead(
            file,
            piece + 1,
            CachedReplica.startOf(files.queueOf(file).batchEnd(piece) - piece - 1),
            true);
      }
    }
  }

  /** A host fetches for the next one of a chain only what its own programs are likely to read. */
  private void relay(Attributes file, int piece, int end) {
    long run = history.longestRunSince(file.inode(), files.environment().nanos() - READING_NANOS);
    if (run > 0 && !files.peers().isSpread(file)) {
      boolean unused =
          isAdmitted(file, piece)
              || admit(file, piece, end, run >= PIECE_BYTES / 4 ? Reason.AHEAD : Reason.TOUCHED);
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

  /** Admits a multiple of what has been read in sequence, behind the read. */
  private void readAhead(Attributes file, long end, long run) {
    long lead = 2 * run;
    if (isFromStart(end, run) && hasBatches(file)) {
      lead = run < SURE_START_BYTES ? 0 : Math.max(REQUEST_BYTES, SURE_LEAD * run);
    }
    admitAhead(file, CachedReplica.pieceAt(end - 1) + 1, lead, run > PIECE_BYTES);
  }

  /** A long lead is admitted in whole batches, so that requests do not shrink to one piece. */
  private void admitAhead(Attributes file, int next, long leadBytes, boolean displaces) {
    if (leadBytes < PIECE_BYTES) {
      return;
    }
    FetchQueue queue = files.queueOf(file);
    int pieces = CachedReplica.piecesOf(file);
    long end = Math.min(pieces, next + Math.min(leadBytes, queue.mostBytesAhead()) / PIECE_BYTES);
    long room = displaces ? cached.roomBytes() / PIECE_BYTES : 0;
    int displacing = (int) (room / AHEAD_FRACTION);
    int atOnce = (int) Math.min(queue.batchPieces(), room / BATCH_FRACTION);
    for (int from = firstAbsent(file, next, end);
        from < end;
        from = firstAbsent(file, from + 1, end)) {
      int to = (int) Math.min(queue.batchEnd(from), leadBytes < REQUEST_BYTES ? end : pieces);
      boolean near = from - next < displacing || (from == next && atOnce > 1);
      boolean fits = to - from <= atOnce;
      if (!admit(file, from, to, near && fits ? Reason.AHEAD : Reason.TOUCHED)) {
        boolean unused = near && !fits && admit(file, from, from + atOnce, Reason.AHEAD);
        return;
      }
    }
  }

  private int firstAbsent(Attributes file, int from, long end) {
    CachedReplica replica = cached.find(file.inode());
    int piece = from;
    while (replica != null && piece < end && replica.isAdmitted(piece)) {
      piece++;
    }
    return piece;
  }

  private boolean isAdmitted(Attributes file, int piece) {
    CachedReplica replica = cached.find(file.inode());
    return replica != null && replica.isAdmitted(piece);
  }

  private boolean admit(Attributes file, int piece, Reason reason) {
    return isAdmitted(file, piece) || files.admit(PieceClaim.of(file, piece, reason)) != null;
  }

  private boolean admit(Attributes file, int first, int end, Reason reason) {
    return files.admit(new PieceClaim(file, first, end, reason, 0)) != null;
  }
}
