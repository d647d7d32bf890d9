package io.regionfs.memory.store.files;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** A number of bytes that may be in use at once. Lock-free. */
public final class Budget {
  private final long limitBytes;
  private final AtomicLong used = new AtomicLong();

  /** Null: nothing else uses the bytes that are not reserved. */
  private volatile @Nullable BooleanSupplier reclaim;

  private volatile LongConsumer spareCheck = bytes -> {};
  private final AtomicInteger directRegions = new AtomicInteger();
  private final AtomicInteger freeing = new AtomicInteger();
  private final List<Runnable> watchers = new CopyOnWriteArrayList<>();

  public Budget(long limitBytes) {
    this.limitBytes = limitBytes;
  }

  /**
   * @param now is called after each reservation. It frees what others have borrowed of the reserved
   *     bytes, and returns false if it cannot
   */
  public void reclaimBy(BooleanSupplier now) {
    reclaim = now;
  }

  /**
   * @param watcher is called when regions get memory or become direct. It runs under the locks of
   *     regions, and must not wait
   */
  public void watchBy(Runnable watcher) {
    watchers.add(watcher);
  }

  public void checkSpareBy(LongConsumer now) {
    spareCheck = now;
  }

  /** As {@link io.regionfs.memory.store.SpareRegions#require}. */
  public void requireSpare(long bytes) {
    spareCheck.accept(bytes);
  }

  private void tellWatchers() {
    for (int i = 0; i < watchers.size(); i++) {
      watchers.get(i).run();
    }
  }

  /** A region has become direct, or has ceased to be. */
  public void onDirect(boolean direct) {
    directRegions.addAndGet(direct ? 1 : -1);
    tellWatchers();
  }

  /** Whether the kernel may allocate and free memory of a region, which it tells nobody. */
  public boolean hasDirectRegions() {
    return directRegions.get() > 0;
  }

  public long limitBytes() {
    return limitBytes;
  }

  public long usedBytes() {
    return used.get();
  }

  /** Takes the bytes, or none of them if they would go over the limit. */
  public boolean tryReserve(long bytes) {
    if (!take(bytes)) {
      return false;
    }
    tellWatchers();
    BooleanSupplier borrowers = reclaim;
    if (bytes == 0 || borrowers == null || borrowers.getAsBoolean()) {
      return true;
    }
    release(bytes);
    return false;
  }

  private boolean take(long bytes) {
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
  public void count(long bytes) {
    used.addAndGet(bytes);
    tellWatchers();
  }

  /** Releases bytes after the kernel has freed them, which takes a second for a few GiB. */
  public void releaseAfter(Runnable free, long bytes) {
    freeing.incrementAndGet();
    try {
      free.run();
      release(bytes);
    } finally {
      freeing.decrementAndGet();
    }
  }

  public boolean isFreeing() {
    return freeing.get() > 0;
  }

  public void release(long bytes) {
    if (used.addAndGet(-bytes) < 0) {
      throw new IllegalStateException("more bytes released than reserved: " + bytes);
    }
  }
}
