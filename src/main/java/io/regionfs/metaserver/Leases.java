package io.regionfs.metaserver;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.proto.Renew;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The leases of the living nodes, with the load that each node reported last. Only the leader keeps
 * them: a new leader gives every member a fresh lease.
 */
final class Leases {
  private final Duration term;
  private final InstantSource clock;

  @GuardedBy("this")
  private final Map<Integer, Lease> byNode = new HashMap<>();

  @GuardedBy("this")
  private Instant lastSweep;

  /**
   * @param renewed when the node itself asked for it last; null: not since this replica leads
   */
  private record Lease(Instant end, Renew load, @Nullable Instant renewed) {}

  /**
   * @param clock must not jump: a step forward would end every lease
   */
  Leases(Duration term, InstantSource clock) {
    this.term = term;
    this.clock = clock;
    this.lastSweep = clock.instant();
  }

  Duration term() {
    return term;
  }

  synchronized void grant(int node) {
    Lease known = byNode.get(node);
    Renew load = known == null ? Renew.getDefaultInstance() : known.load;
    byNode.put(node, new Lease(end(), load, null));
  }

  private Instant end() {
    return clock.instant().plus(term);
  }

  /** False if the node has no lease. */
  synchronized boolean renew(Renew renew) {
    return byNode.replace(renew.getNode(), new Lease(end(), renew, clock.instant())) != null;
  }

  /** The time since the node's lease was granted or renewed; null if it has none. */
  synchronized @Nullable Duration age(int node) {
    Lease lease = byNode.get(node);
    return lease == null ? null : Duration.between(lease.end.minus(term), clock.instant());
  }

  /** The time since the node itself renewed its lease; null if it has none, or has not yet. */
  synchronized @Nullable Duration sinceRenewal(int node) {
    Lease lease = byNode.get(node);
    return lease == null || lease.renewed == null
        ? null
        : Duration.between(lease.renewed, clock.instant());
  }

  synchronized void end(int node) {
    byNode.remove(node);
  }

  /** The load that the node reported last; null if it has no lease. */
  synchronized @Nullable Renew load(int node) {
    Lease lease = byNode.get(node);
    return lease == null ? null : lease.load;
  }

  /** The loads of all nodes with a lease. */
  synchronized Collection<Renew> loads() {
    return byNode.values().stream().map(Lease::load).toList();
  }

  /**
   * Removes the expired leases and returns their nodes. If this process was stopped for a while,
   * renewals may have arrived that it has not read yet, so every lease starts again.
   */
  synchronized List<Integer> sweep() {
    Instant now = clock.instant();
    boolean slept = Duration.between(lastSweep, now).compareTo(term.dividedBy(2)) > 0;
    lastSweep = now;
    if (slept) {
      byNode.replaceAll((node, lease) -> new Lease(now.plus(term), lease.load, lease.renewed));
      return List.of();
    }
    List<Integer> expired = new ArrayList<>();
    byNode.forEach(
        (node, lease) -> {
          if (lease.end.isBefore(now)) {
            expired.add(node);
          }
        });
    expired.sort(null);
    byNode.keySet().removeAll(expired);
    return expired;
  }
}
