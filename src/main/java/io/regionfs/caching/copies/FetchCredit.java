package io.regionfs.caching.copies;

import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Bounds what a host fetches in vain, whatever is read and evicted. Lock-free.
 *
 * <p>Each fetched byte has been read, or lies unread in memory, or was evicted unread. Bytes of the
 * second kind are at most the data set. Those of the third kind are paid from this credit, which
 * only reads earn. An eviction for an ordinary file can leave a debt; until it is paid, the host
 * fetches only what is read. So it never fetches more than the data set, the bytes read, and the
 * credit earned.
 */
public final class FetchCredit {
  /** So that yesterday's reads do not pay for much waste today. */
  private static final long MOST_BYTES = 64 << 20;

  private final AtomicLong bytes = new AtomicLong();

  public void earn(long more) {
    if (bytes.get() < MOST_BYTES) {
      bytes.addAndGet(more);
    }
  }

  boolean covers(List<CachedPiece> victims) {
    return victims.stream().mapToLong(victim -> victim.unreadBytes).sum() <= bytes.get();
  }

  void payFor(CachedPiece victim) {
    bytes.addAndGet(-victim.unreadBytes);
  }
}
