package io.regionfs.caching.copies;

import io.regionfs.base.model.Attributes;
import io.regionfs.memory.store.SpareRegion;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A piece of a {@link CachedCopy}. Its state changes under the monitor of the copy, and only in
 * these ways. Everything else changes under the monitor of {@link CopyTable}.
 *
 * <pre>
 * absent    -> ADMITTED   a {@link PieceClaim} gets room for it
 * ADMITTED  -> UNDER_WAY  one thread claims it, and asks its sources; others wait for that thread
 * UNDER_WAY -> PRESENT    its bytes are stored
 * UNDER_WAY -> ADMITTED   the thread gives it back without them
 * any other -> EVICTED    its room is needed, and its copy is not held
 * EVICTED   -> absent     its memory is free, and no thread can still write there
 * </pre>
 *
 * <p>It takes room until it is evicted. Only a present piece is read, here or by a peer.
 */
final class CachedPiece implements SpareRegion.Piece {
  /** How long a piece waits for the next read of its sequential reader. */
  static final long EXPECTED_NANOS = Duration.ofSeconds(5).toNanos();

  enum State {
    ADMITTED,
    UNDER_WAY,
    PRESENT,
    EVICTED
  }

  /** Names a piece also after its eviction. */
  record Key(long inode, int index) {}

  final CachedCopy copy;
  final int index;
  private volatile State state = State.ADMITTED;

  /** Null unless a thread has claimed the piece, and has not given it back. */
  @Nullable CompletableFuture<Void> arrival;

  /** Whether it is evicted, and its memory is free. */
  boolean freed;

  /** Whether the file has an origin, and another host keeps this piece for the cluster. */
  boolean duplicate;

  /** Whether this host was its keeper when it was admitted. */
  boolean atKeeper;

  /** Its data less all that was read of it: what an eviction now would waste. */
  int unreadBytes;

  /** Until then a reader is expected for its unread bytes. */
  long expectedUntilNanos;

  private int pagedBytes;

  /** The memory that it takes. Changes under both monitors. */
  private volatile int bytes;

  CachedPiece(CachedCopy copy, int index, long bytes) {
    this.bytes = (int) bytes;
    this.copy = copy;
    this.index = index;
  }

  static long bytesOf(List<CachedPiece> some) {
    return some.isEmpty() ? 0 : some.stream().mapToLong(CachedPiece::bytes).sum();
  }

  boolean is(State wanted) {
    return state == wanted;
  }

  void moveTo(State next) {
    assert switch (next) {
          case ADMITTED, PRESENT -> state == State.UNDER_WAY;
          case UNDER_WAY -> state == State.ADMITTED;
          case EVICTED -> state != State.EVICTED;
        }
        : key() + " goes from " + state + " to " + next;
    state = next;
  }

  Key key() {
    return new Key(copy.inode().value(), index);
  }

  long bytes() {
    return bytes;
  }

  void resize(long taken) {
    bytes = (int) taken;
    unreadBytes = Math.min(unreadBytes, bytes);
  }

  /**
   * The kernel has read bytes into its page cache. Returns true each time they add up to the piece.
   */
  boolean countPaged(int length) {
    pagedBytes += length;
    boolean whole = pagedBytes >= copy.lengthOf(index);
    pagedBytes = whole ? 0 : pagedBytes;
    return whole;
  }

  /** Whether the cluster has it elsewhere too, and would not look for it here first. */
  boolean isDispensable() {
    return duplicate && !atKeeper;
  }

  /** Whether it is this host's share of a cache that may be larger than any host. */
  boolean isKeptForCluster() {
    return copy.cache() != null && !duplicate && !copy.isOfWholePrefetch();
  }

  @Override
  public long offset() {
    return CachedCopy.startOf(index);
  }

  @Override
  public int length() {
    return copy.lengthOf(index);
  }

  @Override
  public boolean isMapped() {
    return copy.isMapped();
  }

  @Override
  public boolean mayHaveHoles() {
    Attributes file = copy.file();
    return file.hasOrigin() && (file.allocatedBytes() < file.size() || bytes < length());
  }

  @Override
  public boolean isAwaited() {
    State now = state;
    return now == State.ADMITTED || now == State.UNDER_WAY;
  }

  boolean isExpected(long nowNanos) {
    return isAwaited() || (unreadBytes > 0 && expectedUntilNanos - nowNanos > 0);
  }
}
