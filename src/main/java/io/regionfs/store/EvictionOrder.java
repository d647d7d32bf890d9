package io.regionfs.store;

import java.util.LinkedHashSet;
import java.util.Set;

/**
 * The order in which cached replicas are given up: the least recently opened first. Guarded by the
 * monitor of {@link CachedReplicas}.
 */
final class EvictionOrder {
  private final Set<CachedReplica> oldestFirst = new LinkedHashSet<>();

  void added(CachedReplica replica) {
    oldestFirst.add(replica);
  }

  void used(CachedReplica replica) {
    if (oldestFirst.remove(replica)) {
      oldestFirst.add(replica);
    }
  }

  void removed(CachedReplica replica) {
    oldestFirst.remove(replica);
  }

  /** All replicas, the first to go first. Valid until the next change. */
  Iterable<CachedReplica> victims() {
    return oldestFirst;
  }
}
