package io.regionfs.metadata.server.term;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.server.log.MetaReplicaGroup;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.proto.AdministrationReply;
import io.regionfs.proto.Membership.MembershipCase;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Operation.OperationCase;
import io.regionfs.proto.Query.QueryCase;
import io.regionfs.proto.Request;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.Nullable;

/**
 * The metrics of a replica, {@code regionfs_meta_…}. The meters of calls are created in advance, so
 * that a call only reads the clock twice.
 */
public final class ServiceMetrics {
  private static final String PREFIX = "regionfs.meta.";

  private final Map<QueryCase, Timer> queries = new EnumMap<>(QueryCase.class);
  private final Map<OperationCase, Timer> operations = new EnumMap<>(OperationCase.class);
  private final Map<MembershipCase, Timer> memberships = new EnumMap<>(MembershipCase.class);
  private final Environment environment;
  private final Timer others;
  private final Timer commits;
  private final Timer barriers;
  private final Timer recalls;
  private final Counter grants;
  private final Counter holds;
  private final Counter leaderChanges;

  public ServiceMetrics(MeterRegistry registry, Environment environment) {
    this.environment = environment;
    for (QueryCase kind : QueryCase.values()) {
      queries.put(kind, calls(registry, kind.name()));
    }
    for (OperationCase kind : OperationCase.values()) {
      operations.put(kind, calls(registry, kind.name()));
    }
    for (MembershipCase kind : MembershipCase.values()) {
      memberships.put(kind, calls(registry, kind.name()));
    }
    others = calls(registry, "other");
    commits = timer(registry, "commits", "From proposing a command until it is applied");
    barriers = timer(registry, "barriers", "Read barriers, as their callers wait for them");
    recalls = timer(registry, "recalls", "Recalls of leases that were answered");
    grants = counter(registry, "leases.granted", "Leases on inodes granted to hosts");
    holds = counter(registry, "holds", "Updates that had to wait for caches");
    leaderChanges =
        counter(registry, "leader.changes", "Leader changes that this replica has seen");
  }

  private static Timer calls(MeterRegistry registry, String kind) {
    return Timer.builder(PREFIX + "calls")
        .description("RPCs by kind, from arrival to reply")
        .tag("kind", kind.toLowerCase(Locale.ROOT))
        .register(registry);
  }

  private static Timer timer(MeterRegistry registry, String name, String description) {
    return Timer.builder(PREFIX + name).description(description).register(registry);
  }

  private static Counter counter(MeterRegistry registry, String name, String description) {
    return Counter.builder(PREFIX + name).description(description).register(registry);
  }

  /** Adds metrics of the replica's state, which do not depend on who leads. */
  public static void observe(MeterRegistry registry, MetaReplicaState replicaState) {
    gauge(
        registry, "inodes", "Inodes", replicaState, r -> r.read(n -> (double) n.inodes().count()));
    gauge(
        registry,
        "nodes",
        "Hosts that are up",
        replicaState,
        r -> r.read(ServiceMetrics::livingNodes));
    gauge(
        registry,
        "sessions",
        "Clients whose replies are kept",
        replicaState,
        r -> r.read(n -> (double) n.clients().size()));
  }

  private static double livingNodes(Namespace namespace) {
    return namespace.nodes().all().stream().filter(Nodes.Member::isLiving).count();
  }

  /** Adds metrics of the log. */
  public static void observe(MeterRegistry registry, MetaReplicaGroup group) {
    statusGauge(
        registry,
        group,
        "log.applied",
        "Index of the last Raft log entry that was applied",
        AdministrationReply::getAppliedIndex);
    statusGauge(
        registry,
        group,
        "log.last",
        "Index of the last entry in the Raft log",
        AdministrationReply::getLastLogIndex);
    statusGauge(
        registry,
        group,
        "log.snapshot",
        "Index of the last Raft log entry in the snapshot",
        AdministrationReply::getSnapshotIndex);
    statusGauge(
        registry, group, "log.bytes", "Size of the Raft log", AdministrationReply::getLogBytes);
    statusGauge(
        registry, group, "voters", "Replicas that vote", AdministrationReply::getVotersCount);
    statusGauge(
        registry,
        group,
        "trouble",
        "1 if this replica has a problem",
        status -> status.getTrouble().isEmpty() ? 0 : 1);
  }

  private static void statusGauge(
      MeterRegistry registry,
      MetaReplicaGroup group,
      String name,
      String help,
      ToDoubleFunction<AdministrationReply> value) {
    gauge(registry, name, help, group, g -> value.applyAsDouble(g.status()));
  }

  public static <T> void gauge(
      MeterRegistry registry, String name, String description, T of, ToDoubleFunction<T> value) {
    Gauge.builder(PREFIX + name, of, value)
        .description(description)
        .strongReference(true)
        .register(registry);
  }

  /** A call was answered. */
  public void answered(Request request, long startNanos) {
    @Nullable Timer timer =
        switch (request.getCallCase()) {
          case QUERY -> queries.get(request.getQuery().getQueryCase());
          case OPERATION -> operations.get(request.getOperation().getOperationCase());
          case LOCKS -> operations.get(Operation.OperationCase.LOCK);
          case MEMBERSHIP -> memberships.get(request.getMembership().getMembershipCase());
          default -> others;
        };
    record(timer == null ? others : timer, startNanos);
  }

  private void record(Timer timer, long startNanos) {
    timer.record(environment.nanos() - startNanos, TimeUnit.NANOSECONDS);
  }

  void committed(long startNanos) {
    record(commits, startNanos);
  }

  public CompletableFuture<Void> timeBarrier(CompletableFuture<Void> barrier, long startNanos) {
    if (barrier.isDone()) {
      return barrier; // no barrier was needed
    }
    return barrier.whenComplete((passed, failure) -> record(barriers, startNanos));
  }

  public void recalled(long startNanos) {
    record(recalls, startNanos);
  }

  public void granted(int inodes) {
    grants.increment(inodes);
  }

  public void held() {
    holds.increment();
  }

  public void leaderChanged() {
    leaderChanges.increment();
  }
}
