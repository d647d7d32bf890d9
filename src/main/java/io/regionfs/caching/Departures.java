package io.regionfs.caching;

import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.proto.CacheCall;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Tells a host that was unmounted from one that has failed. The first keeps its files, perhaps on a
 * disk, and is probably back soon. A restore would have it drop them, and the new home might be the
 * next to be shut down. Safe for use by many threads.
 *
 * <p>A host is <i>expected back</i> from its farewell until it joins again, or for ten minutes.
 */
final class Departures {
  private static final long PATIENCE_NANOS = TimeUnit.MINUTES.toNanos(10);
  private static final Duration FAREWELL = Duration.ofSeconds(1);

  private final Environment environment;
  private final Peers peers;

  /** The hosts that have cached copies of this host's files, or once had. */
  private final Set<NodeId> watchers = ConcurrentHashMap.newKeySet();

  private final Map<NodeId, Long> leftAt = new ConcurrentHashMap<>();

  Departures(Environment environment, Peers peers) {
    this.environment = environment;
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
  void leave() {
    try (Workers farewells = new Workers(environment, "cache-leave", Integer.MAX_VALUE)) {
      CacheCall call = CacheCall.newBuilder().setLeave(peers.self().value()).build();
      CompletableFuture<Void> told =
          FetchPool.forEach(
              watchers, host -> peers.regions().tellCache(host, call.toBuilder()), farewells);
      var _ = environment.await(told, FAREWELL);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  void left(NodeId host) {
    leftAt.put(host, environment.nanos());
  }

  void joined(NodeId host) {
    leftAt.remove(host);
  }

  boolean isExpectedBack(NodeId host) {
    Long since = leftAt.get(host);
    return since != null && environment.nanos() - since < PATIENCE_NANOS;
  }
}
