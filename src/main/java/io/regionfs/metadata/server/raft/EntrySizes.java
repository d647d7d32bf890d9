package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.entity.LogEntry;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.TreeMap;

/**
 * How many bytes the entries of a log take. Neighbouring entries are counted together, so a sum may
 * be wrong by one such run. Safe for use by many threads.
 */
final class EntrySizes {
  private static final long RUN_BYTES = 256 << 10;

  /** About what the engine and RocksDB add to the commands of an entry. */
  private static final int HEADER_BYTES = 64;

  /** The bytes of each complete run, by the index of its last entry. */
  @GuardedBy("this")
  private final TreeMap<Long, Long> runs = new TreeMap<>();

  @GuardedBy("this")
  private long openRunBytes;

  synchronized void add(LogEntry entry) {
    openRunBytes += HEADER_BYTES + (entry.getData() == null ? 0 : entry.getData().remaining());
    if (openRunBytes >= RUN_BYTES) {
      runs.put(entry.getId().getIndex(), openRunBytes);
      openRunBytes = 0;
    }
  }

  synchronized void dropBefore(long index) {
    runs.headMap(index, false).clear();
  }

  synchronized void dropAfter(long index) {
    runs.tailMap(index, false).clear();
  }

  /** The bytes of the stored entries after the first index, up to and including the second. */
  synchronized long bytesBetween(long after, long last) {
    return runs.subMap(after, false, Math.max(after, last), true).values().stream()
        .mapToLong(Long::longValue)
        .sum();
  }
}
