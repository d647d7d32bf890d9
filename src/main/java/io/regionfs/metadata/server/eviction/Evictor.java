package io.regionfs.metadata.server.eviction;

import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.server.delegations.DelegationRecalls;
import io.regionfs.metadata.server.leases.CacheLeases;
import io.regionfs.metadata.server.term.NodeCalls;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.EvictionIndex;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.proto.Evict;
import io.regionfs.proto.EvictReason;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.Victim;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Removes chosen files: it has their delegations and leases recalled, commits the command, and
 * tells their hosts to free the memory.
 */
final class Evictor {
  /** The victims of one command, and their size in it. */
  private static final int MOST_VICTIMS = 1_000;

  private static final int MOST_BYTES = 256 << 10;

  private static final Duration DROP_ATTEMPT = Duration.ofSeconds(1);

  private final TermEventLoop term;
  private final Proposals proposals;
  private final CacheLeases caches;
  private final EvictionIndex index;
  private final DelegationRecalls delegations;
  private final @Nullable NodeCalls nodes;

  /** What was recalled for each command in progress. */
  private final List<Set<Long>> recalled = new ArrayList<>();

  Evictor(
      TermEventLoop term, Evictions.Parts parts, EvictionIndex index, @Nullable NodeCalls nodes) {
    this.term = term;
    this.proposals = parts.proposals();
    this.caches = parts.caches();
    this.delegations = parts.delegations();
    this.index = index;
    this.nodes = nodes;
  }

  /**
   * Yields the files that have lost names.
   *
   * @param awaited the host whose memory is free by then; 0: none
   */
  CompletableFuture<List<Long>> evict(EvictReason reason, List<Victim> victims, int awaited) {
    List<Long> evicted = new ArrayList<>();
    return term.forEach(
            batches(victims),
            some -> {
              Map<Integer, List<Long>> byHost = byHost(term.names(), some);
              return commit(reason, some)
                  .thenAccept(reply -> evicted.addAll(reply.getEvicted().getInodesList()))
                  .thenCompose(committed -> drop(byHost, awaited));
            })
        .thenApply(done -> evicted);
  }

  private static List<List<Victim>> batches(List<Victim> victims) {
    List<List<Victim>> batches = new ArrayList<>();
    for (int from = 0; from < victims.size(); ) {
      int to = from;
      for (int bytes = 0;
          to < victims.size() && to - from < MOST_VICTIMS && bytes < MOST_BYTES;
          to++) {
        bytes += victims.get(to).getSerializedSize();
      }
      batches.add(victims.subList(from, to));
      from = to;
    }
    return batches;
  }

  /** The answers to the recalls tell of the latest opens. Such a file is no longer the oldest. */
  private CompletableFuture<Reply> commit(EvictReason reason, List<Victim> victims) {
    Map<Long, Long> used = new HashMap<>();
    victims.forEach(victim -> used.put(victim.getInode(), lastUse(reason, victim)));
    Predicate<Victim> stillDue =
        victim -> used.getOrDefault(victim.getInode(), 0L) == lastUse(reason, victim);
    List<Long> held = term.names().held().neededFor(victims);
    Set<Long> needed = Set.copyOf(held);
    recalled.add(needed);
    Supplier<CompletableFuture<Reply>> proposal =
        () -> proposals.propose(operation(reason, victims.stream().filter(stillDue).toList()));
    return delegations
        .recall(held)
        .thenCompose(returned -> caches.opens().guard(operation(reason, victims), proposal))
        .whenComplete((reply, failure) -> recalled.remove(needed));
  }

  /** Whether the inode must not be delegated again yet. */
  boolean needs(long inode) {
    return recalled.stream().anyMatch(inodes -> inodes.contains(inode));
  }

  private long lastUse(EvictReason reason, Victim victim) {
    return switch (reason) {
      case EVICT_REASON_ROOM -> index.openedAt(victim.getInode());
      case EVICT_REASON_AGE -> index.writtenAt(victim.getInode());
      default -> 0;
    };
  }

  private static Operation operation(EvictReason reason, List<Victim> victims) {
    return Operation.newBuilder()
        .setEvict(Evict.newBuilder().setReason(reason).addAllVictims(victims))
        .build();
  }

  private static Map<Integer, List<Long>> byHost(Namespace names, List<Victim> victims) {
    Map<Integer, List<Long>> byHost = new HashMap<>();
    for (Victim victim : victims) {
      for (NodeId host : names.layoutOf(victim.getInode()).hosts()) {
        if (names.nodes().isLiving(host.value())) {
          byHost.computeIfAbsent(host.value(), key -> new ArrayList<>()).add(victim.getInode());
        }
      }
    }
    return byHost;
  }

  private CompletableFuture<Void> drop(Map<Integer, List<Long>> byHost, int awaited) {
    byHost.forEach((host, files) -> {
      if (host != awaited) {
        var _ = drop(host, files);
      }
    });
    return drop(awaited, byHost.getOrDefault(awaited, List.of()));
  }

  /** Ends if the host is silent. It then hears of the files with its next renewal. */
  private CompletableFuture<Void> drop(int host, List<Long> files) {
    List<Long> gone = files.stream().filter(term.names()::isGone).toList();
    if (nodes == null || gone.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    List<Long> further = gone.subList(1, gone.size());
    HomeCall.Builder call =
        HomeCall.newBuilder()
            .setInode(gone.get(0))
            .setDrop(Ping.getDefaultInstance())
            .addAllDropFurther(further);
    return nodes
        .call(host, Request.newBuilder().setHome(call), DROP_ATTEMPT)
        .thenApply(
            reply -> reply.map(one -> one.getHome().getDroppedFurther()).orElse(further.size()))
        .thenCompose(done -> drop(host, further.stream().skip(done).toList()));
  }
}
