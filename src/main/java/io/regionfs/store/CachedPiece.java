package io.regionfs.store;

/**
 * A piece of a {@link CachedReplica} that counts as borrowed memory. Its state changes under the
 * monitor of the replica, everything else under that of {@link CachedReplicas}.
 */
final class CachedPiece {
  enum State {
    /** It has been admitted, and its bytes are to be fetched. */
    AWAITED,
    PRESENT,
    /** It cannot be admitted again until its memory is free. */
    EVICTED
  }

  /** Names a piece also after its eviction. */
  record Key(long inode, int index) {}

  final CachedReplica replica;
  final int index;
  volatile State state = State.AWAITED;

  /** Whether the file has an origin, and another host keeps this piece for the cluster. */
  boolean duplicate;

  /** Its length less all that was read of it: what an eviction now would waste. */
  int unreadBytes;

  /** Until then a reader is expected for its unread bytes. */
  long expectedUntilNanos;

  private int pagedBytes;

  CachedPiece(CachedReplica replica, int index) {
    this.replica = replica;
    this.index = index;
  }

  Key key() {
    return new Key(replica.inode().value(), index);
  }

  long bytes() {
    return Pages.up(replica.lengthOf(index));
  }

  /**
   * The kernel has read bytes into its page cache. Returns true each time they add up to the piece.
   */
  boolean countPaged(int length) {
    pagedBytes += length;
    boolean whole = pagedBytes >= replica.lengthOf(index);
    pagedBytes = whole ? 0 : pagedBytes;
    return whole;
  }

  /** Whether it is this host's share of a cache that may be larger than any host. */
  boolean isKeptForCluster() {
    return replica.cache() != null && !duplicate && !replica.isOfWholePrefetch();
  }

  boolean isAwaited() {
    return state == State.AWAITED;
  }

  boolean isExpected(long nowNanos) {
    return state == State.AWAITED || (unreadBytes > 0 && expectedUntilNanos - nowNanos > 0);
  }
}
