package io.regionfs.net.verbs.soft;

import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;

/**
 * A lock that is held while received bytes are written to memory. A connection that fails waits for
 * this lock before it reports the failure, so that no bytes are written afterwards. The lock is
 * taken within the queue pair's transmit lock, or alone.
 */
final class PlacementGuard {
  private final BooleanSupplier alive;
  private final ReentrantLock lock = new ReentrantLock();

  /**
   * @param alive whether bytes may still be written
   */
  PlacementGuard(BooleanSupplier alive) {
    this.alive = alive;
  }

  /**
   * Begins to write to memory, until {@link #end}. Returns false if the memory is no longer
   * registered or the connection has failed.
   */
  @SuppressWarnings("LockNotBeforeTry") // held on return
  boolean begin(ScatterGatherList into, int from, int to) {
    lock.lock();
    if (alive.getAsBoolean()) {
      int entered = from;
      while (entered < to) {
        SoftMemoryRegion region = into.region[entered];
        if (region != null && !region.enter()) {
          break;
        }
        entered++;
      }
      if (entered == to) {
        return true;
      }
      leave(into, from, entered);
    }
    lock.unlock();
    return false;
  }

  void end(ScatterGatherList into, int from, int to) {
    leave(into, from, to);
    lock.unlock();
  }

  private static void leave(ScatterGatherList into, int from, int to) {
    for (int i = from; i < to; i++) {
      SoftMemoryRegion region = into.region[i];
      if (region != null) {
        region.exit();
      }
    }
  }

  /**
   * Waits until no bytes are being written. The caller has marked the connection as failed before,
   * so none will follow.
   */
  void awaitEnd() {
    lock.lock();
    try {
      // The next thread to take the lock sees the new state.
    } finally {
      lock.unlock();
    }
  }
}
