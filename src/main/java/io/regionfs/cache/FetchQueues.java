package io.regionfs.cache;

import io.regionfs.model.Attributes;
import io.regionfs.model.InodeId;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Has a {@link FetchQueue} for each cache, and one for all other files. Thread-safe. */
final class FetchQueues {
  /** Stands for the files that are in no cache. */
  private static final InodeId HOMES = InodeId.ROOT;

  private final CacheHost host;

  /** By the top directories of caches, and {@link #HOMES}. */
  private final Map<InodeId, FetchQueue> queues = new ConcurrentHashMap<>();

  FetchQueues(CacheHost host, int threadsForHomes) {
    this.host = host;
    queues.put(HOMES, FetchQueue.ofHomes(host.environment(), threadsForHomes));
  }

  /** May wait for the metadata service. */
  FetchQueue of(Attributes file) {
    InodeId top = file.hasOrigin() ? host.cacheOf(file.inode()) : HOMES;
    FetchQueue known = queues.get(top);
    if (known != null) {
      return known;
    }
    boolean bucket = host.origins().isBucket(top);
    return queues.computeIfAbsent(top, key -> FetchQueue.ofCache(host.environment(), bucket));
  }

  /** Interrupts the streams, and does not wait for them. */
  void stop() {
    queues.values().forEach(queue -> queue.threads().close());
  }

  void awaitStopped() {
    queues.values().forEach(queue -> queue.threads().closeAndAwait(FetchPool.CLOSING));
  }
}
