package io.regionfs.metadata.server.members;

import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.proto.Renew;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The leases of the living nodes, with the load that each node reported last. Only the leader keeps
 * them: a new leader gives every member a fresh lease.
 */
public final class Leases {
  /** For so many leases after its own last sign of life, others wait for a restarting node. */
  private static final int LEASES_PER_RESTART = 6;

  /**
   * A host that runs has found a new leader within this time. It is shorter than a call's deadline.
   */
  public static final Duration FIRST_REPORTS = Duration.ofSeconds(4);

  private final Duration length;
  private final TermEventLoop term;
  private final Map<Integer, Lease> byNode = new HashMap<>();
  private final LeaseAlarm alarm;
  private final IntConsumer expired;

  /** The hosts that lend memory, and have reported their loads only to former leaders. */
  private final Set<Integer> unreported = new HashSet<>();

  private final CompletableFuture<Void> reported = new CompletableFuture<>();
  private final long start;

  /**
   * Times are those of {@link TermEventLoop#now}.
   *
   * @param renewed when the node itself asked for it last; null: not since this replica leads
   * @param extended when it was last said to be restarting; otherwise the start
   */
  private record Lease(long start, Renew load, @Nullable Long renewed, long extended) {
    Lease(long start, Renew load, @Nullable Long renewed) {
      this(start, load, renewed, start);
    }
  }

  /**
   * @param expired is told of each node whose lease has ended by time
   */
  public Leases(Duration length, TermEventLoop term, IntConsumer expired) {
    this.length = length;
    this.term = term;
    this.expired = expired;
    this.start = term.now();
    this.alarm = new LeaseAlarm(term, length, this::sweep);
  }

  Duration length() {
    return length;
  }

  void grant(int node) {
    Lease known = byNode.get(node);
    Renew load = known == null ? Renew.getDefaultInstance() : known.load;
    byNode.put(node, new Lease(term.now(), load, null));
    alarm.watch(term.now());
  }

  void expectLoadOf(int node) {
    unreported.add(node);
  }

  /**
   * Completes when a new leader has the loads of all hosts, or after this time, or {@link
   * #FIRST_REPORTS} after its election.
   */
  public CompletableFuture<Void> awaitLoads(Duration most) {
    long left = Math.min(most.toNanos(), start + FIRST_REPORTS.toNanos() - term.now());
    return unreported.isEmpty() || left <= 0
        ? TermEventLoop.NOW
        : term.pause(Duration.ofNanos(left)).runAfterEither(reported, () -> {});
  }

  private void stopExpecting(int node) {
    if (unreported.remove(node) && unreported.isEmpty()) {
      term.execute(() -> reported.complete(null));
    }
  }

  /** False if the node has no lease. */
  boolean renew(Renew renew) {
    stopExpecting(renew.getNode());
    long now = term.now();
    return byNode.replace(renew.getNode(), new Lease(now, renew, now)) != null;
  }

  /** For a node whose successor is starting. A lease that has ended stays so. */
  void extend(int node) {
    Lease lease = byNode.get(node);
    if (lease != null) {
      long latest = lease.start + (LEASES_PER_RESTART - 1) * length.toNanos();
      byNode.put(
          node, new Lease(lease.start, lease.load, lease.renewed, Math.min(term.now(), latest)));
    }
  }

  /** The time since the node's lease was granted or renewed; null if it has none. */
  public @Nullable Duration age(int node) {
    Lease lease = byNode.get(node);
    return lease == null ? null : Duration.ofNanos(term.now() - lease.start);
  }

  /** The time since the node itself renewed its lease; null if it has none, or has not yet. */
  public @Nullable Duration sinceRenewal(int node) {
    Lease lease = byNode.get(node);
    return lease == null || lease.renewed == null
        ? null
        : Duration.ofNanos(term.now() - lease.renewed);
  }

  void end(int node) {
    byNode.remove(node);
    stopExpecting(node);
  }

  /** The load that the node reported last; null if it has no lease. */
  public @Nullable Renew load(int node) {
    Lease lease = byNode.get(node);
    return lease == null ? null : lease.load;
  }

  /** The loads of all nodes with a lease. */
  public Collection<Renew> loads() {
    return byNode.values().stream().map(Lease::load).toList();
  }

  private void sweep() {
    long now = term.now();
    if (alarm.wasStopped()) {
      byNode.replaceAll((node, lease) -> new Lease(now, lease.load, lease.renewed));
    }
    List<Integer> over =
        byNode.entrySet().stream()
            .filter(lease -> now - lease.getValue().extended > length.toNanos())
            .map(Map.Entry::getKey)
            .sorted()
            .toList();
    over.forEach(this::end);
    byNode.values().stream().mapToLong(Lease::extended).min().ifPresent(alarm::watch);
    over.forEach(expired::accept);
  }

  void checkInvariants() {
    assert byNode.isEmpty() || alarm.isSet() : "nothing would end the leases of " + byNode.keySet();
  }
}
