package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.base.posix.processes.Processes;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntFunction;
import java.util.stream.Collectors;

/**
 * Tells whether a descriptor serves a mapping. FUSE reports neither mmap(2) nor a sendfile(2) that
 * finds its pages, so any other descriptor may be one that sends. Thread-safe, without locks.
 */
final class MappingEvidence {
  /** Smaller files are not worth a look at the process. */
  private static final long LEAST_BYTES = 1 << 20;

  /** The answer to a recall must still have the time to wait for a drop. */
  private static final long MOST_NANOS = Duration.ofMillis(100).toNanos();

  /** A program that maps a file may first read its header, or seek to its end. */
  private static final int READS_BEFORE_A_MAPPING = 16;

  private final int opener;
  private volatile boolean seen;

  /** While this is positive, the descriptor is expected to map the file as an earlier one did. */
  private final AtomicInteger expectedFor = new AtomicInteger();

  private final AtomicLong readBytes = new AtomicLong();
  private volatile OptionalLong mappedAtFirstRead = OptionalLong.empty();

  MappingEvidence(int opener) {
    this.opener = opener;
  }

  /** Whether a mapping was seen, or is expected. Does not wait. */
  boolean isMapped() {
    return seen || expectedFor.get() > 0;
  }

  void onSeen() {
    seen = true;
  }

  void expect() {
    expectedFor.set(READS_BEFORE_A_MAPPING);
  }

  /** The program has called read(2) or the like. */
  void onReadCall() {
    if (expectedFor.get() > 0) {
      expectedFor.decrementAndGet();
    }
  }

  /** Called before the kernel gets pages through a cached descriptor. */
  void onRead(int bytes, long fileBytes) {
    if (fileBytes >= LEAST_BYTES) {
      long before = readBytes.getAndUpdate(read -> Math.min(fileBytes, read + bytes));
      long after = Math.min(fileBytes, before + bytes);
      if (before == 0) {
        mappedAtFirstRead = Processes.mappedFileBytes(opener);
      }
      if (!seen
          && before >= LEAST_BYTES
          && Long.highestOneBit(after) > before
          && hasGrownWithReads()) {
        seen = true;
      }
    }
  }

  /**
   * Whether each of a file's cached descriptors has a mapping of its own. False in case of doubt.
   *
   * @param mappingsBy counts the file's mappings in a thread's process; empty if they are hidden
   */
  static boolean areAllMapped(
      List<MappingEvidence> descriptors, IntFunction<OptionalLong> mappingsBy) {
    long start = System.nanoTime();
    var byProcess =
        descriptors.stream().collect(Collectors.groupingBy(one -> Processes.processOf(one.opener)));
    int left = byProcess.size();
    for (List<MappingEvidence> own : byProcess.values()) {
      OptionalLong listed = mappingsBy.apply(own.get(0).opener);
      boolean mapped =
          listed.isPresent()
              ? listed.getAsLong() >= own.size()
              : own.stream().allMatch(MappingEvidence::hasGrownWithReads);
      if (!mapped || (--left > 0 && System.nanoTime() - start > MOST_NANOS)) {
        return false;
      }
    }
    descriptors.forEach(MappingEvidence::onSeen);
    return !descriptors.isEmpty();
  }

  /** A process that hides its mappings still shows how many pages they hold. */
  private boolean hasGrownWithReads() {
    OptionalLong first = mappedAtFirstRead;
    return first.isPresent()
        && Processes.mappedFileBytes(opener).orElse(0) - first.getAsLong()
            >= Math.max(LEAST_BYTES, readBytes.get() / 2);
  }
}
