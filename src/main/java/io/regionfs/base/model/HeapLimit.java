package io.regionfs.base.model;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Says whether the Java heap has room for more metadata. Whoever is about to keep something for a
 * file asks first, and refuses with ENOSPC. The rest of the heap is for requests in progress,
 * snapshots and the garbage collector, so that files can still be read and removed.
 *
 * <p>The heap is measured, because many parts of a process keep something for a file. Only a full
 * garbage collection tells live objects from garbage, so one is started when the old generation may
 * be beyond the limit. Safe for use by many threads.
 */
public final class HeapLimit {
  private static final Logger LOG = LoggerFactory.getLogger(HeapLimit.class);

  /** The old generation is two thirds of the heap. Beyond that, every collection is a full one. */
  private static final int LIVE_PERCENT = 60;

  /** The heap is looked at whenever callers have added so many bytes. */
  private static final long STEP_BYTES = 128 << 10;

  /** Near the limit, this part of the heap may be added between two collections. */
  private static final int SLACK = 32;

  /** While the heap is full, collections take at most this part of the time. */
  private static final int SHARE_OF_TIME = 20;

  private static final long SHORTEST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

  private static final HeapLimit OF_PROCESS = new HeapLimit(new JvmHeap(), System::nanoTime);

  /** A heap with a garbage collector. All sizes are bytes. */
  public interface Heap {
    long max();

    /** With garbage. */
    long used();

    /** What the old generation holds, with garbage. */
    long old();

    /** Grows with every collection. */
    long collections();

    /** Frees all garbage. */
    void collect();
  }

  private final Heap heap;
  private final LongSupplier clock;
  private final long limit;
  private final AtomicLong added = new AtomicLong();
  private volatile boolean full;

  /** What was added since the last collection, and so is not in the old generation yet. */
  @GuardedBy("this")
  private long young;

  @GuardedBy("this")
  private long collections;

  /** What the last full collection has left. */
  @GuardedBy("this")
  private long live;

  /** While the heap is full, no collection is started before this time. */
  private volatile long notBefore;

  /**
   * @param clock in nanoseconds; must not jump
   */
  public HeapLimit(Heap heap, LongSupplier clock) {
    this.heap = heap;
    this.clock = clock;
    this.limit = heap.max() / 100 * LIVE_PERCENT;
  }

  /** The limit of this process, which a node shares with its embedded metadata service. */
  public static HeapLimit ofProcess() {
    return OF_PROCESS;
  }

  /** Whether the caller may keep about so many bytes more. */
  public boolean admits(long bytes) {
    return (!full && added.addAndGet(bytes) < STEP_BYTES) || look();
  }

  /** Whether the heap was full when it was last measured. */
  public boolean isFull() {
    return full;
  }

  /** The caller has dropped a lot. The next question is answered from a new measurement. */
  public void freed() {
    notBefore = clock.getAsLong();
  }

  /** Why nothing is admitted, and the cure. */
  public String refusal() {
    return "the Java heap of "
        + (heap.max() >> 20)
        + " MiB is full: remove files, or start the process with a larger heap, as by"
        + " REGIONFS_JAVA_OPTS=-Xmx"
        + 2 * (heap.max() >> 20)
        + "m";
  }

  /** Why so many further bytes would not fit, and the heap that they need; empty if they fit. */
  public synchronized String refusalOf(long bytes) {
    if (heap.used() + bytes <= limit) {
      return "";
    }
    measure();
    // The collector withholds a part of what -Xmx says.
    long needed = (live + bytes) / (LIVE_PERCENT - 5) * 100;
    return live + bytes <= limit ? "" : tooSmall(heap.max(), needed);
  }

  /** The refusal of a heap that would have to be so large. */
  public static String tooSmall(long bytes, long neededBytes) {
    return "the Java heap of %d MiB is too small for that: start the process with REGIONFS_JAVA_OPTS=-Xmx%dm"
        .formatted(bytes >> 20, (neededBytes >> 20) + 1);
  }

  /** What status shows; empty if there is room. A full heap is measured again from time to time. */
  public String trouble() {
    return full && !look() ? "takes no new files, as " + refusal() : "";
  }

  private synchronized boolean look() {
    if (full ? clock.getAsLong() - notBefore >= 0 : mayBeFull()) {
      measure();
    }
    return !full;
  }

  @GuardedBy("this")
  private boolean mayBeFull() {
    long more = added.getAndSet(0);
    if (heap.used() <= limit / 2) {
      young = 0;
      return false; // most processes never ask the collector anything
    }
    long now = heap.collections();
    young = more + (now == collections ? young : 0);
    collections = now;
    return heap.old() + young > Math.max(limit, live + heap.max() / SLACK);
  }

  @GuardedBy("this")
  private void measure() {
    long start = clock.getAsLong();
    heap.collect();
    live = heap.used();
    young = 0;
    long end = clock.getAsLong();
    notBefore = end + Math.max(SHORTEST_PAUSE_NANOS, SHARE_OF_TIME * (end - start));
    boolean beyond = live > limit;
    if (full != beyond) {
      full = beyond;
      LOG.warn("{}", full ? "No new files: " + refusal() : "The Java heap has room again");
    }
  }
}
