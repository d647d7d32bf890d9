package io.regionfs.caching;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/**
 * Keeps a new keeper from loading a file that another host has. Hosts announce their copies only a
 * moment after the keepers have changed. So the first load after such a change has them do that
 * now. Safe for use by many threads.
 */
final class Census {
  /** A host that is silent, or has millions of copies, delays the loads only so long. */
  private static final Duration PATIENCE = RangeWaits.LONGEST_WAIT.multipliedBy(2);

  private final CacheHost host;
  private final Executor threads;
  private final Consumer<NodeId> ask;

  @GuardedBy("this")
  private Map<NodeId, Long> lenders = Map.of();

  @GuardedBy("this")
  private CompletableFuture<?> taken = CompletableFuture.completedFuture(null);

  /**
   * @param ask returns when a host has announced its copies, or has failed
   */
  Census(CacheHost host, Executor threads, Consumer<NodeId> ask) {
    this.host = host;
    this.threads = threads;
    this.ask = ask;
  }

  /** Completes when this host's tracker has heard from the present hosts. */
  CompletableFuture<?> take() {
    Map<NodeId, Long> now = host.lenders();
    synchronized (this) {
      if (!now.equals(lenders)) {
        List<NodeId> others =
            now.keySet().stream().filter(one -> !one.equals(host.self())).toList();
        CompletableFuture<Boolean> all =
            CompletableFuture.completedFuture(others)
                .thenCompose(hosts -> FetchPool.forEach(hosts, ask, threads))
                .handle((done, e) -> true);
        taken = host.environment().completeAfter(all, PATIENCE, false);
        lenders = now;
      }
      return taken;
    }
  }
}
