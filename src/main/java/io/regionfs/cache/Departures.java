package io.regionfs.cache;

import io.regionfs.model.NodeId;
import io.regionfs.proto.CacheCall;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/**
 * Tells a host that was unmounted from one that has failed. The first keeps its files, perhaps on a
 * disk, and is probably back soon. A restore would have it drop them, and the new home might be the
 * next to be shut down. Safe for use by many threads.
 */
final class Departures {
  private static final long PATIENCE_NANOS = TimeUnit.MINUTES.toNanos(10);
  private static final long FAREWELL_MILLIS = 1_000;

  private final Peers peers;

  /** The hosts that have cached replicas of this host's files, or once had. */
  private final Set<NodeId> watchers = ConcurrentHashMap.newKeySet();

  private final Map<NodeId, Long> leftAt = new ConcurrentHashMap<>();

  Departures(Peers peers) {
    this.peers = peers;
  }

  /** Asks a host to say when it leaves. */
  void watch(NodeId host) {
    peers.regions().tellCache(host, CacheCall.newBuilder().setWatch(peers.self().value()));
  }

  void watchedBy(NodeId host) {
    watchers.add(host);
  }

  /** To be called while this host still has its lease. Waits a second at most. */
  void leave(ExecutorService threads) {
    List<Callable<Object>> farewells = new ArrayList<>();
    for (NodeId host : watchers) {
      CacheCall.Builder call = CacheCall.newBuilder().setLeave(peers.self().value());
      farewells.add(Executors.callable(() -> peers.regions().tellCache(host, call)));
    }
    try {
      var unused = threads.invokeAll(farewells, FAREWELL_MILLIS, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  void left(NodeId host) {
    leftAt.put(host, System.nanoTime());
  }

  void joined(NodeId host) {
    leftAt.remove(host);
  }

  boolean isExpectedBack(NodeId host) {
    Long since = leftAt.get(host);
    return since != null && System.nanoTime() - since < PATIENCE_NANOS;
  }
}
