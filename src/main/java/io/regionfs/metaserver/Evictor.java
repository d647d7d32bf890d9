package io.regionfs.metaserver;

import io.regionfs.metaserver.state.EvictionIndex;
import io.regionfs.metaserver.state.Namespace;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.NodeId;
import io.regionfs.proto.Evict;
import io.regionfs.proto.EvictReason;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.Victim;
import io.regionfs.threads.DaemonThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Removes chosen files: it has their leases recalled, commits the command, and tells their hosts to
 * free the memory. Its methods wait, so only threads of {@link Evictions} call them.
 */
final class Evictor implements AutoCloseable {
  /** The victims of one command, and their size in it. */
  private static final int MOST_VICTIMS = 1_000;

  private static final int MOST_BYTES = 256 << 10;

  private static final long COMMIT_SECONDS = 60;
  private static final Duration DROP_ATTEMPT = Duration.ofSeconds(1);

  private final Replica replica;
  private final Proposals proposals;
  private final CacheLeases caches;
  private final EvictionIndex index;
  private final @Nullable NodeCalls nodes;
  private final ExecutorService drops =
      Executors.newCachedThreadPool(DaemonThreads.numbered("eviction-drop"));

  Evictor(
      Replica replica,
      Proposals proposals,
      CacheLeases caches,
      EvictionIndex index,
      @Nullable NodeCalls nodes) {
    this.replica = replica;
    this.proposals = proposals;
    this.caches = caches;
    this.index = index;
    this.nodes = nodes;
  }

  /**
   * Returns the files that have lost names.
   *
   * @param awaited the host whose memory is free when this method returns; 0: none
   */
  List<Long> evict(EvictReason reason, List<Victim> victims, int awaited)
      throws InterruptedException {
    List<Long> evicted = new ArrayList<>();
    for (int from = 0; from < victims.size(); ) {
      int to = from;
      for (int bytes = 0;
          to < victims.size() && to - from < MOST_VICTIMS && bytes < MOST_BYTES;
          to++) {
        bytes += victims.get(to).getSerializedSize();
      }
      List<Victim> some = victims.subList(from, to);
      Map<Integer, List<Long>> byHost = replica.read(names -> byHost(names, some));
      evicted.addAll(await(commit(reason, some)).getEvicted().getInodesList());
      drop(byHost, awaited);
      from = to;
    }
    return evicted;
  }

  /** The answers to the recalls tell of the latest opens. Such a file is no longer the oldest. */
  private CompletableFuture<Reply> commit(EvictReason reason, List<Victim> victims) {
    Map<Long, Long> used = new HashMap<>();
    victims.forEach(victim -> used.put(victim.getInode(), lastUse(reason, victim)));
    Predicate<Victim> stillDue =
        victim -> used.getOrDefault(victim.getInode(), 0L) == lastUse(reason, victim);
    return caches.guard(
        Request.getDefaultInstance(),
        operation(reason, victims),
        () -> proposals.propose(operation(reason, victims.stream().filter(stillDue).toList())));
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

  private void drop(Map<Integer, List<Long>> byHost, int awaited) throws InterruptedException {
    byHost.forEach(
        (host, files) -> {
          if (host != awaited) {
            var unused = drops.submit(() -> drop(host, files));
          }
        });
    boolean unused = drop(awaited, byHost.getOrDefault(awaited, List.of()));
  }

  /** Returns false if the host is silent. It then hears of the files with its next renewal. */
  private boolean drop(int host, List<Long> files) throws InterruptedException {
    for (long file :
        replica.<List<Long>>read(names -> files.stream().filter(names::isGone).toList())) {
      HomeCall.Builder call =
          HomeCall.newBuilder().setInode(file).setDrop(Ping.getDefaultInstance());
      if (nodes == null
          || nodes.call(host, Request.newBuilder().setHome(call), DROP_ATTEMPT) == null) {
        return false;
      }
    }
    return true;
  }

  private static <T> T await(CompletableFuture<T> result) throws InterruptedException {
    try {
      return result.get(COMMIT_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      throw new CompletionException(e.getCause());
    } catch (TimeoutException e) {
      throw new LogFailureException(e);
    }
  }

  @Override
  public void close() {
    drops.shutdownNow();
  }
}
