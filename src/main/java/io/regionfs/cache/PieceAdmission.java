package io.regionfs.cache;

import static io.regionfs.store.CachedReplica.PIECE_BYTES;
import static io.regionfs.threads.FlightWindow.REQUEST_BYTES;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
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

  /** Who has read so much from the start is likely to read on to the end. */
  private static final long SURE_START_BYTES = PIECE_BYTES * 3L / 4;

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
   * A program opens a file that has an origin. The window of a file just read whole goes on here.
   *
   * @param paged whether the kernel has read the file before, and so may not read it now
   */
  void onOpen(Attributes file, boolean paged) {
    if (hasBatches(file)) {
      readAhead(file, 0, history.takeReadWholeSince(now() - READING_NANOS), false);
    }
    if (!paged) {
      admitStart(file);
    }
  }

  private long now() {
    return files.environment().nanos();
  }

  private boolean hasBatches(Attributes file) {
    return file.size() > PIECE_BYTES && files.queueOf(file).batchPieces() > 1;
  }

  private void admitStart(Attributes file) {
    admit(file, 0, 1, file.size() <= SMALL_BYTES ? Reason.EARNED : Reason.TOUCHED);
  }

  /** A program of this host is about to read the range. */
  void onRead(Attributes file, long offset, int length) {
    CachedReplica replica = cached.find(file.inode());
    boolean whole = replica != null && replica.isWhole();
    boolean batches = hasBatches(file);
    long run = whole && !batches ? 0 : history.onRead(file.inode(), offset, length, now());
    if (batches && offset + length == file.size()) {
      // Reads that overtake each other can split a run.
      long longest = history.longestRunSince(file.inode(), now() - READING_NANOS);
      if (longest > SURE_RUN_BYTES || isFromStart(file.size(), longest)) {
        history.onReadWhole(longest, now());
      }
    }
    cached.credit().earn(2 * weight(length, whole ? 0 : run));
    if (!whole) {
      admitRange(file, offset, length, run);
      readAhead(file, offset + length, run, false);
    }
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
      var unused = files.admit(PieceClaim.needed(file, piece, ticket));
    } else if (allOfPiece) {
      if (end > piece + 1 && !isAdmitted(file, piece)) {
        admit(file, piece, end, Reason.NEEDED);
      }
      admitRange(file, offset, length, 0); // that host reads ahead itself
    } else if (offset + length == 1) {
      admitStart(file);
    } else {
      long run = history.onRead(file.inode(), offset, length, now());
      cached.credit().earn(weight(length, run));
      admitRange(file, offset, length, run);
      readAhead(file, offset + length, run, files.peers().isSpread(file));
    }
  }

  /** A host fetches for the next one of a chain only what its own programs are likely to read. */
  private void relay(Attributes file, int piece, int end) {
    long run = history.longestRunSince(file.inode(), now() - READING_NANOS);
    if (run > 0 && !files.peers().isSpread(file) && !isAdmitted(file, piece)) {
      admit(file, piece, end, run >= PIECE_BYTES / 4 ? Reason.AHEAD : Reason.TOUCHED);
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
          file,
          piece,
          piece + 1,
          read == size ? Reason.NEEDED : earned ? Reason.EARNED : Reason.TOUCHED)) {
        history.onAdmitted(file.inode(), piece);
      }
    }
  }

  /**
   * The bytes to fetch behind a run: twice its own. A source with batches answers late, so there a
   * run from the start gets nothing until it is sure, and then a batch or more.
   */
  private static long window(long run, boolean batchesFromStart) {
    if (!batchesFromStart) {
      return 2 * run;
    }
    return run < SURE_START_BYTES ? 0 : Math.max(REQUEST_BYTES, SURE_LEAD * run);
  }

  /**
   * Admits the {@link #window} of a run that ends at an offset. A long one is admitted in whole
   * batches, so that requests do not shrink to one piece.
   *
   * @param inBatch whether this host sees only the run's batch, because others have other keepers
   */
  private void readAhead(Attributes file, long offset, long run, boolean inBatch) {
    int next = CachedReplica.pieceAt(offset + PIECE_BYTES - 1);
    int pieces = CachedReplica.piecesOf(file);
    if (next == pieces || 2 * run < PIECE_BYTES) {
      return;
    }
    FetchQueue queue = files.queueOf(file);
    long seen = inBatch ? offset - CachedReplica.startOf(queue.batchStart(next - 1)) : offset;
    long window = window(run, hasBatches(file) && isFromStart(seen, run));
    int last = inBatch ? Math.min(pieces, queue.batchEnd(next - 1)) : pieces;
    int end = (int) Math.min(last, next + Math.min(window, queue.mostBytesAhead()) / PIECE_BYTES);
    long room = run > PIECE_BYTES ? cached.roomBytes() / PIECE_BYTES : 0;
    int atOnce = (int) Math.min(queue.batchPieces(), room / BATCH_FRACTION);
    for (int from = next; from < end; from++) {
      int to = Math.min(queue.batchEnd(from), window < REQUEST_BYTES ? end : last);
      boolean near = from - next < room / AHEAD_FRACTION || (from == next && atOnce > 1);
      boolean fits = to - from <= atOnce;
      if (!isAdmitted(file, from)
          && !admit(file, from, to, near && fits ? Reason.AHEAD : Reason.TOUCHED)) {
        if (near && !fits) {
          admit(file, from, from + atOnce, Reason.AHEAD);
        }
        return;
      }
    }
  }

  private boolean isAdmitted(Attributes file, int piece) {
    CachedReplica replica = cached.find(file.inode());
    return replica != null && replica.isAdmitted(piece);
  }

  @CanIgnoreReturnValue
  private boolean admit(Attributes file, int first, int end, Reason reason) {
    return (end == first + 1 && isAdmitted(file, first))
        || files.admit(new PieceClaim(file, first, end, reason, 0)) != null;
  }
}
