package io.regionfs.caching;

import io.regionfs.base.model.BoundedMap;
import io.regionfs.base.model.InodeId;
import java.util.Map;
import java.util.Optional;

/**
 * When the origins of recently opened files still had their versions, by this host's clock. An open
 * that began earlier need not ask again. Safe for use by many threads.
 */
final class ConfirmedVersions {
  private static final int MOST_FILES = 1024;

  private final Map<InodeId, Long> oldestFirst = BoundedMap.fifo(MOST_FILES);

  /** The origin had the file's version at this time or later. */
  synchronized void onConfirmed(InodeId file, long nanos) {
    oldestFirst.merge(file, nanos, (known, given) -> given - known > 0 ? given : known);
  }

  synchronized Optional<Long> lastNanos(InodeId file) {
    return Optional.ofNullable(oldestFirst.get(file));
  }

  boolean isConfirmedAfter(InodeId file, long nanos) {
    return lastNanos(file).filter(last -> last - nanos > 0).isPresent();
  }
}
