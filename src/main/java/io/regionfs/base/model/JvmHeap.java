package io.regionfs.base.model;

import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryType;

/** The heap of this process, with any garbage collector. */
final class JvmHeap implements HeapLimit.Heap {
  private final Runtime runtime = Runtime.getRuntime();

  @Override
  public long max() {
    return runtime.maxMemory();
  }

  @Override
  public long used() {
    return runtime.totalMemory() - runtime.freeMemory();
  }

  /** Pools for young objects support no usage threshold. */
  @Override
  public long old() {
    return ManagementFactory.getMemoryPoolMXBeans().stream()
        .filter(pool -> pool.getType() == MemoryType.HEAP && pool.isUsageThresholdSupported())
        .mapToLong(pool -> pool.getUsage().getUsed())
        .sum();
  }

  @Override
  public long collections() {
    return ManagementFactory.getGarbageCollectorMXBeans().stream()
        .mapToLong(GarbageCollectorMXBean::getCollectionCount)
        .sum();
  }

  @Override
  public void collect() {
    runtime.gc();
  }
}
