package io.regionfs.fuse.cache.pages;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.posix.Processes;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.function.IntFunction;
import java.util.stream.Collectors;

/**
 * Tells whether a cached descriptor serves a mapping. FUSE reports neither mmap(2) nor a
 * sendfile(2) that finds its pages, so any other descriptor may be one that sends. Thread-safe.
 */
final class MappingEvidence {
  /** Smaller files are not worth a look at the process. */
  private static final long LEAST_BYTES = 1 << 20;

  /** The answer to a recall must still have the time to wait for a drop. */
  private static final long MOST_NANOS = Duration.ofMillis(100).toNanos();

  private final int opener;

  @GuardedBy("this")
  private long readBytes;

  @GuardedBy("this")
  private OptionalLong mappedAtFirstRead = OptionalLong.empty();

  MappingEvidence(int opener) {
    this.opener = opener;
  }

  /** Called before the kernel gets pages through the descriptor. */
  synchronized void onRead(int bytes, long fileBytes) {
    if (fileBytes >= LEAST_BYTES) {
      if (readBytes == 0) {
        mappedAtFirstRead = Processes.mappedFileBytes(opener);
      }
      readBytes = Math.min(fileBytes, readBytes + bytes);
    }
  }

  /**
   * Whether each of a file's descriptors has a mapping of its own. False in case of doubt.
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
    return !descriptors.isEmpty();
  }

  /** A process that hides its mappings still shows how many pages they hold. */
  private synchronized boolean hasGrownWithReads() {
    return mappedAtFirstRead.isPresent()
        && Processes.mappedFileBytes(opener).orElse(0) - mappedAtFirstRead.getAsLong()
            >= Math.max(LEAST_BYTES, readBytes / 2);
  }
}
