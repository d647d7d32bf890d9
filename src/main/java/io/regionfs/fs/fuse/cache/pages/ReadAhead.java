package io.regionfs.fs.fuse.cache.pages;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * Fetches large pieces of one file ahead of each {@link ReadRun}, and answers READs from them. A
 * user's kernel asks for 128 KiB at a time, two at once, which leaves a link with latency idle.
 *
 * <p><b>A piece has what a read of the home would return while the READ holds its pages.</b> Its
 * fetch has begun under the {@linkplain KernelFile#bytesStamp stamp} that the READ finds, and no
 * write-back has reached its range since. The kernel never reads a page that it is writing back.
 *
 * <p>Thread-safe. The monitor comes before those of the pieces, and is not held during a wait.
 */
final class ReadAhead {
  /** The pieces of a reader that pauses for so long go to others, after twice that at most. */
  static final Duration IDLE = Duration.ofSeconds(3);

  /** After this time a READ asks the home itself, and a close interrupts the fetch. */
  static final Duration PATIENCE = Duration.ofSeconds(2);

  private static final int MOST_READERS = 64;

  /** A thread can return to so many runs. */
  private static final int MOST_LEFT_RUNS = 8;

  private final Fetchers fetchers;

  /** The latest one is last. */
  @GuardedBy("this")
  private final List<Reader> readers = new ArrayList<>(0);

  /** Includes the pieces that were given up while they are fetched. */
  @GuardedBy("this")
  private final List<FetchedPiece> fetching = new ArrayList<>(0);

  @GuardedBy("this")
  private long stamp = KernelFile.NO_STAMP;

  @GuardedBy("this")
  private long lastRunBytes;

  @GuardedBy("this")
  private boolean watching;

  /** A piece that READs may still ask for. */
  private static final class Held {
    final FetchedPiece piece;
    long askedBytes;

    Held(FetchedPiece piece) {
      this.piece = piece;
    }
  }

  /** A run and its pieces, in the order of their offsets. Guarded by the file's monitor. */
  private static final class Reader {
    final ReadRun run;
    final List<Held> pieces = new ArrayList<>(0);

    /** Whether a READ has come since the last look for idle readers. */
    boolean active;

    Reader(ReadRun run) {
      this.run = run;
    }

    /** False if only the place of its end is remembered. */
    boolean goesOn() {
      return !run.isLeft() || run.isStream();
    }

    boolean fitsBetterThan(Reader other) {
      return goesOn() == other.goesOn() ? run.length() > other.run.length() : goesOn();
    }

    void drop(Predicate<Held> unwanted) {
      for (int i = pieces.size() - 1; i >= 0; i--) {
        if (unwanted.test(pieces.get(i))) {
          pieces.remove(i).piece.release();
        }
      }
    }
  }

  /**
   * What is known of the file, at some moment during a READ.
   *
   * @param stamp {@link KernelFile#NO_STAMP} without a lease
   * @param size nothing is fetched beyond it
   */
  record Source(Region region, long stamp, long size) {}

  /**
   * @param needed the pieces with the READ's bytes, which it has to release; empty if some lack
   * @param due the pieces that it has to start
   */
  private record Plan(Reader reader, List<FetchedPiece> needed, List<FetchedPiece> due) {}

  ReadAhead(Fetchers fetchers) {
    this.fetchers = fetchers;
  }

  /** As {@link io.regionfs.fs.pages.FetchedBytes#tryRead}. */
  boolean tryRead(PageRequest read, Source file, TransferBuffer bounceBuffer, ReadSink sink) {
    if (file.stamp == KernelFile.NO_STAMP) {
      end(reader -> true);
      return false;
    }
    Plan plan = plan(read, file);
    try {
      boolean arrived = tryStart(plan.due, file.region) && tryAwait(plan.needed);
      if (!arrived) {
        end(plan.reader::equals);
      } else if (!plan.needed.isEmpty()) {
        fetchers.answeredReads.increment();
        give(read, plan.needed, bounceBuffer, sink);
        return true;
      }
      return false;
    } finally {
      plan.needed.forEach(FetchedPiece::release);
    }
  }

  private synchronized Plan plan(PageRequest read, Source file) {
    if (stamp != file.stamp) {
      end(reader -> true);
      stamp = file.stamp;
    }
    Reader reader = readerOf(read);
    reader.active = true;
    reader.run.add(read);
    List<FetchedPiece> needed = claim(reader, read);
    reader.drop(held ->
        held.askedBytes >= fetchers.buffers.pieceBytes() || reader.run.hasPassed(held.piece.end()));
    return new Plan(reader, needed, extend(reader, file.size));
  }

  @GuardedBy("this")
  private Reader readerOf(PageRequest read) {
    Reader found = null;
    for (Reader reader : readers) {
      if (reader.run.isContinuedBy(read) && (found == null || reader.fitsBetterThan(found))) {
        found = reader;
      }
    }
    if (found != null) {
      readers.remove(found);
    }
    if (found == null || found.run.isLeft()) {
      leaveRunsOf(read.thread(), found == null);
    }
    if (found == null || !found.goesOn()) {
      ReadRun run = new ReadRun(read.offset(), lastRunBytes, fetchers.buffers.pieceBytes());
      if (found != null) {
        run.onReturnTo(found.run);
      }
      found = new Reader(run);
    }
    if (readers.size() == MOST_READERS) {
      Reader oldest =
          readers.stream().filter(one -> !one.goesOn()).findFirst().orElse(readers.getFirst());
      end(oldest::equals);
    }
    readers.add(found);
    return found;
  }

  /**
   * The thread reads elsewhere. Only its streams keep their pieces.
   *
   * @param isNewPlace whether it has not returned to an earlier run
   */
  @GuardedBy("this")
  private void leaveRunsOf(int thread, boolean isNewPlace) {
    boolean readsRecords = false;
    int left = 0;
    for (int i = readers.size() - 1; i >= 0; i--) {
      Reader reader = readers.get(i);
      if (!reader.run.isOf(thread)) {
        continue;
      }
      if (!reader.run.isStream()) {
        readsRecords |= tryExpectLengthOf(reader) && isNewPlace;
        reader.drop(held -> true);
        if (readsRecords) {
          reader.run.forgetReturns();
        }
      }
      reader.run.onLeft();
      if (++left > MOST_LEFT_RUNS) {
        readers.remove(i).drop(held -> true);
      }
    }
  }

  /** The run is over. Returns false if it was a look at an index, or was left before. */
  @GuardedBy("this")
  private boolean tryExpectLengthOf(Reader reader) {
    boolean counts = reader.goesOn() && reader.run.length() >= fetchers.buffers.pieceBytes();
    if (counts) {
      lastRunBytes = reader.run.length();
    }
    return counts;
  }

  @GuardedBy("this")
  private List<FetchedPiece> claim(Reader reader, PageRequest read) {
    List<FetchedPiece> found = new ArrayList<>(0);
    long covered = read.offset();
    for (Held held : reader.pieces) {
      FetchedPiece piece = held.piece;
      if (piece.overlaps(read.offset(), read.end())) {
        if (held.askedBytes == 0 && !piece.fetched.isDone()) {
          reader.run.onLatePiece(fetchers.mostDepth);
        }
        held.askedBytes +=
            Math.min(piece.end(), read.end()) - Math.max(piece.offset, read.offset());
        covered = piece.offset <= covered ? piece.end() : covered;
        found.add(piece);
      }
    }
    if (covered < read.end()) {
      return List.of();
    }
    found.forEach(FetchedPiece::retain);
    return List.copyOf(found);
  }

  /** Returns the new pieces. */
  @GuardedBy("this")
  private List<FetchedPiece> extend(Reader reader, long size) {
    List<FetchedPiece> due = new ArrayList<>(0);
    for (long offset = reader.run.nextPiece(size);
        offset != ReadRun.NO_PIECE && fetchers.buffers.tryReserve();
        offset = reader.run.nextPiece(size)) {
      FetchedPiece piece = new FetchedPiece(offset, fetchers.buffers);
      reader.run.onFetching(offset);
      reader.pieces.add(new Held(piece));
      due.add(piece);
    }
    if (!due.isEmpty()) {
      fetching.removeIf(piece -> piece.fetched.isDone());
      fetching.addAll(due);
      watch();
    }
    return due;
  }

  private boolean tryStart(List<FetchedPiece> pieces, Region region) {
    for (FetchedPiece piece : pieces) {
      if (!fetchers.tryStart(piece, region)) {
        return false;
      }
    }
    return true;
  }

  private boolean tryAwait(List<FetchedPiece> pieces) {
    try {
      for (FetchedPiece piece : pieces) {
        if (!(piece.fetched.isDone() || fetchers.environment.await(piece.fetched, PATIENCE))
            || piece.count() == FetchedPiece.FAILED) {
          return false;
        }
      }
      return true;
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted during read-ahead", e);
    }
  }

  private static void give(
      PageRequest read, List<FetchedPiece> pieces, TransferBuffer bounceBuffer, ReadSink sink) {
    int count = 0;
    for (FetchedPiece piece : pieces) {
      long from = read.offset() + count;
      int part = (int) Math.max(0, Math.min(read.end(), piece.offset + piece.count()) - from);
      if (pieces.size() == 1) {
        sink.accept(piece.addressOf(from), part);
        return;
      }
      if (from >= piece.offset) { // else the file ends in an earlier piece
        RawMemory.copy(piece.addressOf(from), bounceBuffer.address() + count, part);
        count += part;
      }
    }
    sink.accept(bounceBuffer.address(), count);
  }

  /** Called when a write-back has reached the home or failed, before its answer. */
  synchronized void onWrittenBack(long from, long to) {
    readers.forEach(reader -> reader.drop(held -> held.piece.overlaps(from, to)));
  }

  private synchronized void end(Predicate<Reader> ended) {
    for (int i = readers.size() - 1; i >= 0; i--) {
      if (ended.test(readers.get(i))) {
        Reader reader = readers.remove(i);
        reader.drop(held -> true);
        var _ = tryExpectLengthOf(reader);
      }
    }
  }

  @GuardedBy("this")
  private void watch() {
    if (!watching) {
      watching = true;
      var _ = fetchers.environment.schedule(IDLE, this::endIdleReaders);
    }
  }

  private synchronized void endIdleReaders() {
    watching = false;
    end(reader -> !reader.active && !reader.pieces.isEmpty());
    readers.forEach(reader -> reader.active = false);
    if (readers.stream().anyMatch(reader -> !reader.pieces.isEmpty())) {
      watch();
    }
  }

  /** The file's region is about to be closed. Returns when no fetch uses it. */
  void onLastClose() {
    List<FetchedPiece> left;
    synchronized (this) {
      end(reader -> true);
      left = List.copyOf(fetching);
      fetching.clear();
    }
    CompletableFuture<Void> all =
        CompletableFuture.allOf(
            left.stream().map(piece -> piece.fetched).toArray(CompletableFuture<?>[]::new));
    while (!all.isDone() && !fetchers.environment.awaitUninterruptibly(all, PATIENCE.toNanos())) {
      left.forEach(FetchedPiece::interrupt);
    }
  }
}
