package io.regionfs.fs.fuse.handlers;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.LongSupplier;

/**
 * Finds out which threads look up the files that they list, as {@code ls -l} and {@code grep -r} do
 * and {@code find} does not. Only for them is it worth sending attributes with a listing.
 *
 * <p>Thread-safe. Threads may displace each other, which costs a few requests.
 */
final class ListingThreads {
  private static final int SLOTS = 256;
  private static final int LOOKUPS = 4;

  /** A thread that has listed nothing for so long starts anew. */
  private static final long IDLE = Duration.ofSeconds(5).toNanos();

  private final AtomicReferenceArray<Lister> listers = new AtomicReferenceArray<>(SLOTS);
  private final LongSupplier clock;

  private record Lister(int thread, long listedAt, int lookups) {}

  /**
   * @param clock as {@link System#nanoTime}
   */
  ListingThreads(LongSupplier clock) {
    this.clock = clock;
  }

  /** The thread lists a directory. Returns whether it is likely to look up the files. */
  boolean lists(int thread) {
    long now = clock.getAsLong();
    Lister before = listers.get(thread & (SLOTS - 1));
    boolean active = before != null && before.thread == thread && now - before.listedAt < IDLE;
    int lookups = active ? before.lookups : 0;
    listers.set(thread & (SLOTS - 1), new Lister(thread, now, lookups));
    return lookups >= LOOKUPS;
  }

  /** The thread has looked up something that is no directory. */
  void lookedUpFile(int thread) {
    Lister lister = listers.get(thread & (SLOTS - 1));
    if (lister != null && lister.thread == thread && lister.lookups < LOOKUPS) {
      listers.set(thread & (SLOTS - 1), new Lister(thread, lister.listedAt, lister.lookups + 1));
    }
  }
}
