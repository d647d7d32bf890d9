package io.regionfs.memory.parts;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.Layout;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The parts of one file for which a {@link Growth} has just found no room. A write-back may consist
 * of thousands of requests, and each would ask all hosts again. The file has lost stores by then,
 * so only the time until its program hears of that matters. Thread-safe.
 */
final class FailedSearches {
  /** So much later, room that has appeared on another host is found. */
  static final Duration VALID = Duration.ofMillis(500);

  private final LongSupplier nanos;
  private final Map<Integer, Failed> byPart = new ConcurrentHashMap<>();

  private record Failed(Layout layout, long at) {}

  FailedSearches(LongSupplier nanos) {
    this.nanos = nanos;
  }

  /** Returns what {@link Growth#makeRoom} does, or throws the refusal of the full part. */
  @Nullable Layout searchUnlessFailed(
      Layout layout, PartFailure full, Supplier<@Nullable Layout> search) {
    Failed last = byPart.get(full.part());
    if (last != null
        && last.layout.equals(layout)
        && nanos.getAsLong() - last.at < VALID.toNanos()) {
      throw full.failure();
    }
    try {
      return search.get();
    } catch (FsException e) {
      if (e.errno() == Errno.ENOSPC) {
        byPart.put(full.part(), new Failed(layout, nanos.getAsLong()));
      }
      throw e;
    }
  }

  void forget() {
    byPart.clear();
  }
}
