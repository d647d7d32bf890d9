package io.regionfs.memory.remote;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Environment;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This host's writes to a region of which other hosts have copies. The home carries them out, until
 * this host has made several. Then it asks for a {@link WriteLease}. If others write too, so that
 * the home recalls leases or gives none, this host asks less often. Safe for use by many threads.
 */
final class LeasedWrites {
  private static final Logger LOG = LoggerFactory.getLogger(LeasedWrites.class);
  private static final int FIRST_WRITES = 4;
  private static final int MOST_WRITES = 256;

  private final RemoteRegion region;
  private final WriteLeases leases;

  /** Held to take a lease or to drop one. */
  private final Lock changing;

  private volatile @Nullable WriteLease lease;

  /** Writes since this host had a lease, or has asked for one. */
  private final AtomicInteger writes = new AtomicInteger();

  /** After so many writes, this host asks for a lease. Changes while {@link #changing} is held. */
  private volatile int enough = FIRST_WRITES;

  LeasedWrites(Environment environment, RemoteRegion region, WriteLeases leases) {
    this.changing = environment.newLock();
    this.region = region;
    this.leases = leases;
  }

  /** As {@link WriteLease#write}. Returns false if there is no lease. */
  boolean write(long offset, int length, LeasedWrite change) {
    WriteLease held = lease;
    if (held == null && writes.incrementAndGet() > enough) {
      held = take();
    }
    if (held == null) {
      return false;
    }
    boolean written = held.write(offset, length, change);
    if (held.hasEnded()) {
      drop(held);
    }
    return written;
  }

  private @Nullable WriteLease take() {
    if (!changing.tryLock()) {
      return null; // another thread asks
    }
    try {
      if (lease == null) {
        writes.set(0);
        enough = Math.min(MOST_WRITES, 4 * enough);
        lease = leases.take(region, this);
      }
      return lease;
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      enough = Integer.MAX_VALUE; // the home has ended
      return null;
    } finally {
      changing.unlock();
    }
  }

  private void drop(WriteLease ended) {
    changing.lock();
    try {
      if (ended.equals(lease)) {
        if (ended.leavesHomeAhead(0, Long.MAX_VALUE)) {
          leases.giveUp(ended, region);
        }
        leases.forget(region, this);
        lease = null;
        writes.set(0);
        ended.close();
      }
    } finally {
      changing.unlock();
    }
  }

  /** As {@link WriteLeases#settle}. */
  void settle(long from, long to) {
    WriteLease held = lease;
    if (held != null && held.leavesHomeAhead(from, to)) {
      drop(held);
    }
  }

  /** Returns the lease, if there is one. Later writes may take another. */
  void giveBack() {
    changing.lock();
    try {
      WriteLease held = lease;
      if (held != null && held.leavesHomeAhead(0, Long.MAX_VALUE)) {
        drop(held);
      } else if (held != null) {
        lease = null;
        leases.forget(region, this);
        leases.giveBack(held, region);
      }
    } catch (FsException e) {
      LOG.debug("readers of this host return the lease: {}", e.getMessage());
    } finally {
      changing.unlock();
    }
  }
}
