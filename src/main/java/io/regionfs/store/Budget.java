package io.regionfs.store;

import java.util.concurrent.atomic.AtomicLong;

/** A number of bytes that may be in use at once. Lock-free. */
final class Budget {
  private final long limitBytes;
  private final AtomicLong used = new AtomicLong();

  Budget(long limitBytes) {
    this.limitBytes = limitBytes;
  }

  long limitBytes() {
    return limitBytes;
  }

  long usedBytes() {
    return used.get();
  }

  /** Takes the bytes, or none of them if they would go over the limit. */
  boolean tryReserve(long bytes) {
    long before = used.get();
    while (bytes <= limitBytes - before) {
      long seen = used.compareAndExchange(before, before + bytes);
      if (seen == before) {
        return true;
      }
      before = seen;
    }
    return false;
  }

  /**
   * Counts bytes that are in use already, such as those found after a restart. This may exceed the
   * limit. Nothing can be reserved then until enough is released.
   *
   * @param bytes negative if fewer bytes are in use than were counted before
   */
  void count(long bytes) {
    used.addAndGet(bytes);
  }

  void release(long bytes) {
    if (used.addAndGet(-bytes) < 0) {
      throw new IllegalStateException("more bytes released than reserved: " + bytes);
    }
  }
}
