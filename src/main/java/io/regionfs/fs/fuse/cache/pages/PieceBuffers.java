package io.regionfs.fs.fuse.cache.pages;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.memory.TransferBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.IntFunction;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The budget of a node for {@link FetchedPiece pieces}. A READ only reserves a place, and never
 * waits for one. The thread that fetches makes the buffer. A node that fetches nothing ahead has no
 * buffers. Thread-safe.
 */
final class PieceBuffers implements AutoCloseable {
  /** So many places exist however short memory is. READs would need as many buffers themselves. */
  static final int LEAST = 4;

  static final Duration REVIEW_INTERVAL = Duration.ofSeconds(1);

  private final Workers reviews;
  private final Limits limits;
  private final IntFunction<TransferBuffer> maker;

  @GuardedBy("this")
  private final Deque<TransferBuffer> idle = new ArrayDeque<>();

  @GuardedBy("this")
  private int allowed = LEAST;

  @GuardedBy("this")
  private int reserved;

  /** The most places that were reserved at a time since the last review. */
  @GuardedBy("this")
  private int needed;

  @GuardedBy("this")
  private boolean reviewing;

  /**
   * @param spareBytes the memory that the node may take beyond what it has; negative if it has to
   *     free some. It may read files
   */
  record Limits(int pieceBytes, int mostPieces, LongSupplier spareBytes) {}

  PieceBuffers(Environment environment, Limits limits, IntFunction<TransferBuffer> maker) {
    this.reviews = new Workers(environment, "fuse-ahead-memory", 1);
    this.limits = limits;
    this.maker = maker;
  }

  int pieceBytes() {
    return limits.pieceBytes;
  }

  /** If this succeeds, {@link #giveBack} follows. */
  synchronized boolean tryReserve() {
    if (reserved >= allowed || reviews.isClosed()) {
      return false;
    }
    if (!reviewing) {
      reviewing = true;
      reviews.schedule(Duration.ZERO, this::review);
    }
    needed = Math.max(needed, ++reserved);
    return true;
  }

  /** The buffer of a reserved place. ENOMEM. */
  TransferBuffer take() {
    TransferBuffer found;
    synchronized (this) {
      found = idle.poll();
    }
    return found != null ? found : maker.apply(pieceBytes());
  }

  /**
   * @param buffer null if the place has got none
   */
  synchronized void giveBack(@Nullable TransferBuffer buffer) {
    reserved--;
    if (buffer != null && reviews.isClosed()) {
      buffer.close();
    } else if (buffer != null) {
      idle.push(buffer);
    }
  }

  private void review() {
    adapt(limits.spareBytes.getAsLong() / pieceBytes()).forEach(TransferBuffer::close);
  }

  /** Returns the buffers that are not needed or not allowed any more. */
  private synchronized List<TransferBuffer> adapt(long sparePieces) {
    long room = reserved + idle.size() + sparePieces;
    allowed = (int) Math.max(LEAST, Math.min(limits.mostPieces, room));
    List<TransferBuffer> surplus = new ArrayList<>();
    while (!idle.isEmpty() && reserved + idle.size() > Math.min(allowed, needed)) {
      surplus.add(idle.removeLast());
    }
    needed = reserved;
    reviewing = reserved + idle.size() > 0;
    if (reviewing) {
      reviews.schedule(REVIEW_INTERVAL, this::review);
    } else {
      allowed = LEAST;
    }
    return surplus;
  }

  /** Buffers that are in use are freed when they come back. */
  @Override
  public synchronized void close() {
    reviews.close();
    idle.forEach(TransferBuffer::close);
    idle.clear();
  }
}
