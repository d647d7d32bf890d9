package io.regionfs.cache;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.CachedAt;
import io.regionfs.threads.Environment;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Knows which hosts have cached replicas of some files, in the order in which they began to fetch.
 * Each host fetches from the one before it. So the hosts form a chain, each sends the file once,
 * and no host waits for one that waits for it. Safe for use by many threads.
 */
final class Tracker {
  /** Hosts do not report evictions. They announce what they still have, more often than this. */
  static final Duration MEMORY = Duration.ofMinutes(5);

  private static final int MOST_NAMED = 64;

  /** For each of several files, so that the answer fits into one message. */
  private static final int FEW_NAMED = 4;

  private record Heard(CachedAt replica, long heardNanos) {}

  private final Environment environment;
  private final Map<Long, List<Heard>> chains = new ConcurrentHashMap<>();

  Tracker(Environment environment) {
    this.environment = environment;
  }

  /** As {@code CacheCall.join}. */
  synchronized List<CachedAt> join(CachedAt replica) {
    List<Heard> all = chains.getOrDefault(replica.getInode(), List.of());
    int earlier = replica.getNumber() == 0 ? all.size() : note(replica);
    List<CachedAt> named = new ArrayList<>();
    for (int i = earlier - 1; i >= 0 && named.size() < MOST_NAMED; i--) {
      named.add(all.get(i).replica);
    }
    return named;
  }

  /** As {@code CacheCall.join_all}. */
  List<CachedAt> joinAll(List<CachedAt> replicas) {
    List<CachedAt> named = new ArrayList<>();
    for (CachedAt replica : replicas) {
      List<CachedAt> earlier = join(replica);
      named.addAll(earlier.subList(0, Math.min(FEW_NAMED, earlier.size())));
    }
    return named;
  }

  /** Returns the replica's place in the order. */
  @CanIgnoreReturnValue
  synchronized int note(CachedAt replica) {
    List<Heard> all = chains.computeIfAbsent(replica.getInode(), inode -> new ArrayList<>(2));
    Heard heard = new Heard(replica, environment.nanos());
    for (int i = 0; i < all.size(); i++) {
      if (all.get(i).replica.equals(replica)) {
        all.set(i, heard);
        return i;
      }
    }
    all.removeIf(one -> one.replica.getNode() == replica.getNode());
    all.add(heard);
    return all.size() - 1;
  }

  /** Whether another host than this one may have a replica. */
  synchronized boolean knowsOther(InodeId file, NodeId host) {
    List<Heard> all = chains.get(file.value());
    return all != null && all.stream().anyMatch(one -> one.replica.getNode() != host.value());
  }

  boolean isEmpty() {
    return chains.isEmpty();
  }

  void forgetSilent() {
    for (long inode : chains.keySet()) {
      forgetSilent(inode);
    }
  }

  private synchronized void forgetSilent(long inode) {
    long now = environment.nanos();
    chains.computeIfPresent(
        inode,
        (key, all) -> {
          all.removeIf(one -> now - one.heardNanos > MEMORY.toNanos());
          return all.isEmpty() ? null : all;
        });
  }
}
