package io.regionfs.caching;

import static io.regionfs.base.threads.FlightWindow.REQUEST_BYTES;
import static io.regionfs.caching.copies.CachedCopy.PIECE_BYTES;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Attributes;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.caching.copies.PieceClaim;
import io.regionfs.caching.copies.PieceClaim.Reason;
import io.regionfs.memory.OriginReader.Range;
import io.regionfs.memory.store.files.TmpfsPages;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides from the reads which pieces ask for memory. These are guesses; {@link
 * io.regionfs.caching.copies.FetchCredit} bounds what wrong ones cost. Safe for use by many
 * threads.
 *
 * <p>A read may cost four times its bytes, counted as at least 64 KiB: once for itself, twice as
 * credit of the reader's host, and once as credit of the file's keeper.
 */
final class PieceAdmission {
  private static final int LEAST_READ_BYTES = 64 << 10;

  /** Any read pays for a piece of this size. */
  private static final int PAID_BYTES = 4 * LEAST_READ_BYTES;

  /** The kernel asks for at least so much at once when a program streams a file. */
  static final int STREAMED_BYTES = 128 << 10;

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

  private final FetchContext context;
  private final Fetches fetches;
  private final CachedCopies cached;
  private final ReadHistory history = new ReadHistory();

  PieceAdmission(FetchContext context, Fetches fetches) {
    this.context = context;
    this.fetches = fetches;
    this.cached = context.cached();
  }

  /**
   * Whether a read brings all of the file as a {@code LoosePiece}. A keeper loads its own files
   * into their copies instead.
   */
  boolean isLoose(Attributes file, Range read) {
    return file.isSmall()
        && (read.offset() == 0 || file.size() <= 4L * Math.max(LEAST_READ_BYTES, read.length()))
        && !file.layout().hasSeveralParts()
        && cached.find(file) == null
        && !context.peers().keeps(file, 0);
  }

  /**
   * A program opens a file that has an origin. Of a large one that loads nothing, except that the
   * window of a file just read whole goes on here.
   */
  void onOpen(Attributes file) {
    if (hasBatches(file)) {
      readAhead(file, 0, history.takeReadWholeSince(now() - READING_NANOS), false);
    }
    admitIfSmall(file);
  }

  /**
   * A program of any host opens a small file whose pages its kernel has, and so may not read it. If
   * the file has just got this keeper, each such open would ask the origin until it is loaded.
   * Returns the copy that is to get it; null if this host has no reason to load it.
   */
  @Nullable CachedCopy onPagedOpen(Attributes file) {
    return context.peers().keeps(file, 0) && !cached.hasEvicted(file.inode(), 0)
        ? fetches.admit(new PieceClaim(file, 0, 1, Reason.TOUCHED, 0))
        : null;
  }

  private long now() {
    return context.environment().nanos();
  }

  /** Whether one request to the source brings several pieces of the file. */
  boolean hasBatches(Attributes file) {
    return file.size() > PIECE_BYTES && context.pool().queueOf(file).batchPieces() > 1;
  }

  private void admitIfSmall(Attributes file) {
    if (file.isSmall()) {
      admit(file, 0, 1, Reason.NEEDED);
    }
  }

  /** Whether it is the first read of a cache's large file, and may be all: a header or a footer. */
  private boolean isPeek(Attributes file, int length) {
    return file.hasOrigin()
        && !file.isSmall()
        && length < STREAMED_BYTES
        && !history.knows(file.inode());
  }

  /** A program of this host is about to read the range. Returns whether it only peeks. */
  boolean onRead(Attributes file, long offset, int length) {
    CachedCopy copy = cached.find(file);
    boolean whole = copy != null && copy.isWhole();
    boolean batches = hasBatches(file);
    boolean peek = !whole && isPeek(file, length);
    boolean follows =
        !whole || batches || (file.size() > PIECE_BYTES && history.knows(file.inode()));
    long run = follows ? history.onRead(file.inode(), offset, length, now()) : 0;
    if (batches && offset + length == file.size()) {
      // Reads that overtake each other can split a run.
      long longest = history.longestRunSince(file.inode(), now() - READING_NANOS);
      if (longest > SURE_RUN_BYTES || isFromStart(file.size(), longest)) {
        history.onReadWhole(longest, now());
      }
    }
    cached.credit().earn(2 * weight(length, whole ? 0 : run));
    if (!whole && !peek) {
      admitRange(file, offset, length, run);
      readAhead(file, offset + length, run, false);
    }
    expectReader(file, offset, run);
    return peek;
  }

  /** The piece of a run's last read and those of its window stay for that run. */
  private void expectReader(Attributes file, long offset, long run) {
    CachedCopy copy = run < PIECE_BYTES / 4 ? null : cached.find(file);
    if (copy != null) {
      FetchQueue queue = context.pool().queueOf(file);
      long last = Math.min(file.size() - 1, offset + PIECE_BYTES + queue.mostBytesAhead());
      cached.expect(copy, CachedCopy.pieceAt(offset), CachedCopy.pieceAt(last) + 1);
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
    int piece = CachedCopy.pieceAt(offset);
    boolean allOfPiece = length == CachedCopy.lengthOf(file, piece);
    long until = Math.max(offset + 1, Math.min(range.until(), file.size()));
    int end =
        Math.min(CachedCopy.pieceAt(until - 1) + 1, context.pool().queueOf(file).batchEnd(piece));
    if (!context.peers().keeps(file, piece)) {
      if (allOfPiece) {
        relay(file, piece, end);
      }
    } else if (ticket != 0) {
      var _ = fetches.admit(PieceClaim.needed(file, piece, ticket));
    } else if (allOfPiece) {
      if (end > piece + 1 && !isAdmitted(file, piece)) {
        admit(file, piece, end, Reason.NEEDED);
      }
      admitRange(file, offset, length, 0); // that host reads ahead itself
    } else if (offset + length == 1) {
      admitIfSmall(file);
    } else {
      boolean peek = isPeek(file, length);
      long run = history.onRead(file.inode(), offset, length, now());
      cached.credit().earn(weight(length, run));
      if (!peek) {
        admitRange(file, offset, length, run);
        readAhead(file, offset + length, run, context.peers().isSpread(file));
        expectReader(file, offset, run);
      }
    }
  }

  /** A host fetches for the next one of a chain only what its own programs are likely to read. */
  private void relay(Attributes file, int piece, int end) {
    long run = history.longestRunSince(file.inode(), now() - READING_NANOS);
    if (run > 0 && !context.peers().isSpread(file) && !isAdmitted(file, piece)) {
      admit(file, piece, end, run >= PIECE_BYTES / 4 ? Reason.AHEAD : Reason.TOUCHED);
    }
  }

  private static long weight(int length, long run) {
    return Math.max(LEAST_READ_BYTES, run > SURE_RUN_BYTES ? length : 0);
  }

  private void admitRange(Attributes file, long offset, int length, long run) {
    long end = offset + length;
    for (int piece = CachedCopy.pieceAt(offset); CachedCopy.startOf(piece) < end; piece++) {
      if (isAdmitted(file, piece)) {
        continue;
      }
      long start = CachedCopy.startOf(piece);
      int size = CachedCopy.lengthOf(file, piece);
      long read = Math.min(end, start + size) - Math.max(offset, start);
      boolean earned =
          size <= PAID_BYTES
              || (end - run <= start && run >= size / 4)
              || history.onMiss(file.inode(), piece, TmpfsPages.up(read)) > TmpfsPages.up(size);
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
    int next = CachedCopy.pieceAt(offset + PIECE_BYTES - 1);
    int pieces = CachedCopy.piecesOf(file);
    if (next == pieces || 2 * run < PIECE_BYTES) {
      return;
    }
    FetchQueue queue = context.pool().queueOf(file);
    long seen = inBatch ? offset - CachedCopy.startOf(queue.batchStart(next - 1)) : offset;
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

  /** A hole needs no memory, so it counts as admitted. */
  private boolean isAdmitted(Attributes file, int piece) {
    CachedCopy copy = cached.find(file);
    return (copy != null && copy.isAdmitted(piece))
        || context
            .origins()
            .holesOf(file)
            .cover(CachedCopy.startOf(piece), CachedCopy.lengthOf(file, piece));
  }

  @CanIgnoreReturnValue
  private boolean admit(Attributes file, int first, int end, Reason reason) {
    return (end == first + 1 && isAdmitted(file, first))
        || fetches.admit(new PieceClaim(file, first, end, reason, 0)) != null;
  }
}
