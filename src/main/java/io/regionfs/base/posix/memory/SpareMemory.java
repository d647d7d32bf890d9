package io.regionfs.base.posix.memory;

import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;

/**
 * The memory that nobody wants now, which is all that a cache may take. Each limit keeps a reserve,
 * from which programs grow until the cache has given way.
 *
 * @param bytes free beyond the reserve; negative: so much has to be freed
 * @param validFor until programs that take a reserve in each 50 ms would reach the limit
 */
public record SpareMemory(long bytes, Duration validFor) {
  private static final Duration SHORTEST = Duration.ofMillis(50);
  private static final Duration LONGEST = Duration.ofSeconds(1);
  private static final long SMALL_RESERVE = 256L << 20;
  private static final long LARGEST_RESERVE = 8L << 30;
  private static final SpareMemory UNLIMITED = new SpareMemory(Long.MAX_VALUE / 4, LONGEST);

  /** The reserve is a sixteenth of the limit, from 256 MiB to 8 GiB, but at most a quarter. */
  public static long reserve(long limitBytes) {
    return Math.min(
        Math.max(limitBytes / 16, SMALL_RESERVE), Math.min(limitBytes / 4, LARGEST_RESERVE));
  }

  public static SpareMemory within(long limitBytes, long freeBytes) {
    long reserve = reserve(limitBytes);
    if (reserve <= 0) {
      return UNLIMITED; // ramfs, or a tmpfs without a size
    }
    long periods = Math.max(1, Math.min(LONGEST.dividedBy(SHORTEST), freeBytes / reserve));
    return new SpareMemory(freeBytes - reserve, SHORTEST.multipliedBy(periods));
  }

  /**
   * Of the host, and of this process's memory cgroup and those above it. The page cache counts as
   * free.
   *
   * @param root the directory to use as /
   */
  public static SpareMemory ofProcess(Path root) throws IOException {
    Map<String, Long> host = MemoryInfo.read(root);
    SpareMemory least =
        within(host.getOrDefault("MemTotal", 0L), host.getOrDefault("MemAvailable", 0L));
    for (MemoryGroup group : MemoryGroup.withSoftLimits(root)) {
      least = least.and(within(group.limitBytes(), group.limitBytes() - group.usedBytes()));
    }
    return least;
  }

  public static SpareMemory in(FileStore tmpfs) throws IOException {
    return within(tmpfs.getTotalSpace(), tmpfs.getUsableSpace());
  }

  /** What is spare under both limits. */
  public SpareMemory and(SpareMemory other) {
    return new SpareMemory(
        Math.min(bytes, other.bytes), Collections.min(List.of(validFor, other.validFor)));
  }
}
