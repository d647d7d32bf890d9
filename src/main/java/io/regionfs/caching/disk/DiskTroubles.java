package io.regionfs.caching.disk;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.Environment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** What has lately been wrong with a disk. Each kind is told once. Safe for use by many threads. */
final class DiskTroubles {
  private static final Logger LOG = LoggerFactory.getLogger(DiskTroubles.class);
  private static final long SHOWN_NANOS = Duration.ofMinutes(10).toNanos();
  private static final Set<Kind> FOR_OTHER_FILES =
      Set.of(Kind.NO_SPACE, Kind.NO_INODES, Kind.NO_QUOTA);

  enum Kind {
    FULL("is full", "raise --disk-cache-size, or free space on that disk"),
    NO_SPACE("is full, because its disk is short of space", "remove other files from that disk"),
    NO_INODES(
        "is full, because its disk is short of inodes",
        "pack small files into shards, or remove other files from that disk"),
    NO_QUOTA(
        "is full, because your quota on its disk is nearly used up",
        "remove other files of yours from that disk, or ask for a larger quota"),
    SLOW("is too slow or hangs", "check the disk's load and health"),
    CLEANED(
        "has lost pieces",
        "keep cleaners away from it, and give the caches that share it more room"),
    DAMAGED("had damaged pieces", "check the disk, unless the host has lost power"),
    FAILED("fails", "check the directory and its disk");

    private final String text;
    private final String cure;

    Kind(String text, String cure) {
      this.text = text;
      this.cure = cure;
    }

    static Kind of(Shortage shortage) {
      return switch (shortage) {
        case SIZE -> FULL;
        case SPACE -> NO_SPACE;
        case INODES -> NO_INODES;
        case QUOTA -> NO_QUOTA;
        case NONE -> throw new IllegalArgumentException("nothing is short");
      };
    }
  }

  private record Last(String text, long nanos) {}

  private final Environment environment;
  private final Path directory;

  @GuardedBy("this")
  private final Map<Kind, Last> lasts = new EnumMap<>(Kind.class);

  DiskTroubles(Environment environment, Path directory) {
    this.environment = environment;
    this.directory = directory;
  }

  /**
   * @param detail may be empty
   */
  synchronized void on(Kind kind, String detail) {
    String text = kind.text + (detail.isEmpty() ? "" : " (" + detail + ")");
    Last before = lasts.put(kind, new Last(text, environment.nanos()));
    if (before == null || isOld(before)) {
      LOG.warn("The disk cache {} {}: {}", directory, text, kind.cure);
    }
  }

  /** Whether the cache may have removed pieces lately, for the sake of other files. */
  synchronized boolean isGivingWay() {
    return lasts.entrySet().stream()
        .anyMatch(last -> FOR_OTHER_FILES.contains(last.getKey()) && !isOld(last.getValue()));
  }

  private boolean isOld(Last last) {
    return environment.nanos() - last.nanos > SHOWN_NANOS;
  }

  /** A clause for each kind, separated by semicolons. Empty if there is nothing to tell. */
  synchronized String text() {
    lasts.values().removeIf(this::isOld);
    return lasts.entrySet().stream()
        .map(last ->
            "the disk cache %s %s, so more is read from the origin: %s"
                .formatted(directory, last.getValue().text, last.getKey().cure))
        .collect(Collectors.joining("; "));
  }
}
