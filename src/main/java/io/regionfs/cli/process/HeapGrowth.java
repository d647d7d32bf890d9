package io.regionfs.cli.process;

import io.regionfs.base.threads.DaemonThreads;
import java.lang.ref.Reference;
import java.lang.ref.ReferenceQueue;
import java.lang.ref.WeakReference;
import java.util.function.LongSupplier;

/**
 * Keeps the heap near the size of its live objects. The serial collector enlarges the old
 * generation up to a quarter of the host's memory before it collects it, and has no option against
 * that. For one thread.
 */
public final class HeapGrowth {
  private static final long SLACK_BYTES = 48 << 20;

  /** For a weak reference that has reached the old generation itself. */
  private static final long LONGEST_WAIT_MILLIS = 5_000;

  private final LongSupplier usedBytes;
  private final Runnable collect;
  private long liveBytes;

  HeapGrowth(LongSupplier usedBytes, Runnable collect) {
    this.usedBytes = usedBytes;
    this.collect = collect;
    this.liveBytes = usedBytes.getAsLong();
  }

  public static void limitInThisProcess() {
    DaemonThreads.start(new HeapGrowth(HeapGrowth::usedNow, System::gc)::watch, "regionfs-heap");
  }

  private static long usedNow() {
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }

  /** Each young collection clears the reference. What is used then is in the old generation. */
  private void watch() {
    ReferenceQueue<Object> cleared = new ReferenceQueue<>();
    try {
      while (true) {
        Reference<Object> young = new WeakReference<>(new Object(), cleared);
        try {
          if (cleared.remove(LONGEST_WAIT_MILLIS) != null) {
            check();
          }
        } finally {
          Reference.reachabilityFence(young);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Allows as much garbage as the launcher's MinHeapFreeRatio leaves room for. */
  void check() {
    if (usedBytes.getAsLong() > liveBytes + Math.max(SLACK_BYTES, liveBytes * 2 / 3)) {
      collect.run();
      liveBytes = usedBytes.getAsLong();
    }
  }
}
