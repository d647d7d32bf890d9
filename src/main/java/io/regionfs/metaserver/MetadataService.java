package io.regionfs.metaserver;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.regionfs.metaserver.LeaderState.Clocks;
import io.regionfs.metaserver.ReplicatedLog.Leadership;
import io.regionfs.metaserver.state.Changes;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.HeapLimit;
import io.regionfs.proto.Command;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcHandler;
import io.regionfs.rpc.RpcResponder;
import io.regionfs.rpc.RpcTransport;
import io.regionfs.threads.DaemonThreads;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers metadata calls while its replica leads: queries from the replica's state, everything else
 * through the log. A replica that does not lead answers EAGAIN and names the leader if it knows it.
 * Answers are sent from threads of the transport or the log, which never wait here. The caller
 * closes the log, the replica, the group, the transport and the registry, after this service.
 */
public final class MetadataService implements RpcHandler, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MetadataService.class);

  /** How often expired leases are looked for, per duration of a lease. */
  private static final int SWEEPS_PER_LEASE = 10;

  private static final long TICK_MILLIS = 50;

  private final MetadataOptions options;
  private final Replica replica;
  private final ReplicatedLog log;
  private final Clocks clocks;
  private final HeapLimit heap;
  private final @Nullable NodeCalls nodes;
  private final ServiceMetrics metrics;
  private final RequestRouter answering;
  private final ScheduledExecutorService sweeper;

  @GuardedBy("this")
  private boolean closed;

  /** Null while this replica does not lead. */
  private volatile @Nullable LeaderState leading;

  /** A service that cannot call nodes, and so grants no cache leases. */
  public MetadataService(MetadataOptions options, Replica replica, ReplicatedLog log) {
    this(options, replica, log, null, null, new CompositeMeterRegistry());
  }

  /**
   * A service that uses the system's clocks and looks for expired leases in a thread of its own.
   *
   * @param group the replicas that keep the log, for the metrics; null: this is the only one
   * @param transport for calls to nodes; null: nodes get no cache leases
   */
  @SuppressWarnings("FutureReturnValueIgnored") // the task reports its own failures
  public MetadataService(
      MetadataOptions options,
      Replica replica,
      ReplicatedLog log,
      @Nullable ReplicaGroup group,
      @Nullable RpcTransport transport,
      MeterRegistry registry) {
    this(
        options,
        replica,
        log,
        group,
        transport,
        registry,
        new Clocks(InstantSource.system(), MetadataService::sinceBoot),
        HeapLimit.ofProcess());
    sweeper.scheduleWithFixedDelay(this::tick, TICK_MILLIS, TICK_MILLIS, TimeUnit.MILLISECONDS);
    long period = Math.max(1, options.lease().toMillis() / SWEEPS_PER_LEASE);
    sweeper.scheduleWithFixedDelay(this::expireLeases, period, period, TimeUnit.MILLISECONDS);
  }

  /**
   * A service that uses the given clocks. Leases expire only when {@link #expireLeases} or {@link
   * #tick} is called.
   */
  MetadataService(
      MetadataOptions options,
      Replica replica,
      ReplicatedLog log,
      @Nullable ReplicaGroup group,
      @Nullable RpcTransport transport,
      MeterRegistry registry,
      Clocks clocks,
      HeapLimit heap) {
    this.options = options;
    this.replica = replica;
    this.log = log;
    this.clocks = clocks;
    this.heap = heap;
    this.nodes = transport == null ? null : new NodeCalls(transport, replica);
    this.metrics = new ServiceMetrics(registry);
    this.answering = new RequestRouter(options, replica, log, clocks.lease(), metrics);
    this.sweeper =
        Executors.newSingleThreadScheduledExecutor(DaemonThreads.named("metadata-leases"));
    observe(group, registry);
    follow();
  }

  private void observe(@Nullable ReplicaGroup group, MeterRegistry registry) {
    ServiceMetrics.observe(registry, replica);
    if (group != null) {
      ServiceMetrics.observe(registry, group);
    }
    ServiceMetrics.gauge(
        registry, "leads", "1 on the replica that leads", this, s -> s.leading == null ? 0 : 1);
    ServiceMetrics.gauge(
        registry, "term", "Grows with every election", this, s -> s.log.leadership().term());
    ServiceMetrics.gauge(
        registry, "leases.held", "Leases on inodes", this, MetadataService::leases);
  }

  private double leases() {
    LeaderState now = leading;
    return now == null ? 0 : now.caches().leases();
  }

  /** Unlike the time of day, this clock is never set back or forward. */
  private static Instant sinceBoot() {
    return Instant.EPOCH.plusNanos(System.nanoTime());
  }

  /**
   * Starts to follow the log. The lock delays changes that the log reports meanwhile until its
   * present state has been handled.
   */
  private synchronized void follow() {
    replica.listen(this::applied);
    log.listen(this::changed);
    changed(log.leadership());
  }

  private void applied(Command command, Reply reply, Changes changes) {
    LeaderState now = leading;
    if (now != null) {
      now.applied(command, reply, changes);
    }
  }

  private synchronized void changed(Leadership now) {
    metrics.leaderChanged();
    LeaderState before = leading;
    if (before != null && now.leads() && before.term() == now.term()) {
      return;
    }
    if (before != null) {
      // Close it first: once the field is null, it does not hear of applied commands, and their
      // replies could be sent without waiting for caches.
      before.close();
      leading = null;
      LOG.info("No longer leads in term {}", before.term());
    }
    if (now.leads() && !closed) {
      LeaderState next =
          new LeaderState(options, now.term(), replica, log, nodes, clocks, heap, metrics);
      leading = next;
      LOG.info("Leads in term {}", now.term());
      next.lookForUnsettled();
      next.evictions().start();
    }
  }

  @Override
  @SuppressWarnings("FutureReturnValueIgnored") // a responder never throws
  public void handle(Request request, RpcResponder responder) {
    long start = System.nanoTime();
    CompletableFuture<Reply> reply;
    try {
      reply = answering.answer(leading, request);
    } catch (RuntimeException e) {
      responder.reply(answering.failed(request, e));
      return;
    }
    reply.whenComplete(
        (done, failure) -> {
          metrics.answered(request, start);
          responder.reply(failure == null ? done : answering.failed(request, failure));
        });
  }

  /** Ends the memberships of nodes and the sessions of clients whose lease has expired. */
  void expireLeases() {
    try {
      LeaderState now = leading;
      if (now != null) {
        now.sweep();
      }
    } catch (RuntimeException e) {
      // An exception would stop the timer, and no lease would expire any more.
      LOG.error("Could not look after the leases; trying again", e);
    }
  }

  /**
   * Continues the replies that wait for a cache whose lease has expired, and recalls delegations if
   * room is short.
   */
  void tick() {
    try {
      LeaderState now = leading;
      if (now != null) {
        now.tick();
      }
    } catch (RuntimeException e) {
      // An exception would stop the timer.
      LOG.error("Could not look after the leases of caches; trying again", e);
    }
  }

  @Override
  public void close() {
    synchronized (this) {
      closed = true;
      LeaderState last = leading;
      if (last != null) {
        last.close();
      }
      leading = null;
    }
    sweeper.shutdownNow();
    if (nodes != null) {
      nodes.close();
    }
  }
}
