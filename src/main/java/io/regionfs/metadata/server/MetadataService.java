package io.regionfs.metadata.server;

import io.micrometer.core.instrument.MeterRegistry;
import io.regionfs.base.model.HeapLimit;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.EventLoop;
import io.regionfs.metadata.server.log.MetaReplicaGroup;
import io.regionfs.metadata.server.log.ReplicatedLog;
import io.regionfs.metadata.server.log.ReplicatedLog.Leadership;
import io.regionfs.metadata.server.log.ReplicatedLog.NotLeading;
import io.regionfs.metadata.server.term.NodeClients;
import io.regionfs.metadata.server.term.ServiceMetrics;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.metadata.state.records.ChangedInodes;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.Command;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers metadata calls while its replica leads: queries from the replica's state, everything else
 * through the log. A replica that does not lead answers EAGAIN and names the leader if it knows it.
 *
 * <p>The service is one {@link EventLoop}. Its events are calls, commands that the log applies,
 * changes of the leadership, and what a {@link TermEventLoop} has waited for.
 *
 * <pre>
 * following → leading    the log says so: a new {@link LeaderState}
 * leading   → following  the log says so: the term ends, and its unanswered calls get EAGAIN
 * either    → closed     as following, for good
 * </pre>
 *
 * <p>The caller closes the log, the replica, the group, the transport and the registry, after this
 * service.
 */
public final class MetadataService implements RpcHandler, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MetadataService.class);

  private final MetadataOptions options;
  private final Environment environment;
  private final EventLoop loop;
  private final MetaReplicaState replicaState;
  private final ReplicatedLog log;
  private final @Nullable MetaReplicaGroup group;
  private final HeapLimit heap;
  private final @Nullable NodeClients nodes;
  private final ServiceMetrics metrics;
  private final RequestRouter router;
  private final Set<Call> unanswered = new LinkedHashSet<>();
  private boolean closed;

  /** Null while this replica does not lead. */
  private @Nullable LeaderState leading;

  /** A call from its arrival, which is an event, to its outcome. */
  private final class Call implements Runnable, BiConsumer<Reply, @Nullable Throwable> {
    final Request request;
    final RpcResponder responder;
    final long arrived;

    Call(Request request, RpcResponder responder, long arrived) {
      this.request = request;
      this.responder = responder;
      this.arrived = arrived;
    }

    @Override
    public void run() {
      unanswered.add(this);
      try {
        var _ = router.answer(leading, request).whenComplete(this);
      } catch (RuntimeException | LinkageError | AssertionError | VirtualMachineError e) {
        answer(this, router.failed(request, e));
      }
    }

    @Override
    public void accept(Reply reply, @Nullable Throwable failure) {
      answer(this, failure == null ? reply : router.failed(request, failure));
    }
  }

  /**
   * @param group the replicas that keep the log; null: this is the only one
   * @param transport for calls to nodes; null: nodes get no cache leases
   */
  public MetadataService(
      Environment environment,
      MetadataOptions options,
      MetaReplicaState replicaState,
      ReplicatedLog log,
      @Nullable MetaReplicaGroup group,
      @Nullable RpcTransport transport,
      MeterRegistry registry) {
    this(
        environment, options, replicaState, log, group, transport, registry, HeapLimit.ofProcess());
  }

  MetadataService(
      Environment environment,
      MetadataOptions options,
      MetaReplicaState replicaState,
      ReplicatedLog log,
      @Nullable MetaReplicaGroup group,
      @Nullable RpcTransport transport,
      MeterRegistry registry,
      HeapLimit heap) {
    this.environment = environment;
    this.loop = new EventLoop(environment);
    this.options = options;
    this.replicaState = replicaState;
    this.log = log;
    this.group = group;
    this.heap = heap;
    this.nodes = transport == null ? null : new NodeClients(transport);
    this.metrics = new ServiceMetrics(registry, environment);
    this.router = new RequestRouter(options, log, environment, metrics);
    observe(group, registry);
    environment.checkAfterEachEvent(this::checkInvariants);
    // One event, so that changes which the log reports meanwhile follow its present state.
    loop.run(() -> {
      replicaState.listen(loop, this::onApplied);
      log.listen(now -> loop.execute(() -> onLeadership(now)));
      onLeadership(log.leadership());
    });
  }

  private void observe(@Nullable MetaReplicaGroup group, MeterRegistry registry) {
    ServiceMetrics.observe(registry, replicaState);
    if (group != null) {
      ServiceMetrics.observe(registry, group);
    }
    ServiceMetrics.gauge(
        registry, "leads", "1 on the replica that leads", this, s -> s.ofLeader(leader -> 1));
    ServiceMetrics.gauge(
        registry, "term", "Grows with every election", this, s -> s.log.leadership().term());
    ServiceMetrics.gauge(
        registry,
        "leases.held",
        "Leases on inodes",
        this,
        s -> s.ofLeader(leader -> leader.caches.leases()));
    ServiceMetrics.gauge(
        registry,
        "locks",
        "Locked ranges of files, and requests that wait for theirs",
        this,
        s -> s.ofLeader(leader -> leader.locks.count()));
  }

  /** 0 if this replica does not lead. */
  private int ofLeader(ToIntFunction<LeaderState> figure) {
    return loop.call(() -> leading == null ? 0 : figure.applyAsInt(leading));
  }

  private void onApplied(Command command, Reply reply, ChangedInodes changedInodes) {
    if (leading != null) {
      leading.applied(command, reply, changedInodes);
    }
  }

  private void onLeadership(Leadership now) {
    metrics.leaderChanged();
    if (leading != null && now.leads() && leading.term.number() == now.term()) {
      return;
    }
    endTerm();
    if (now.leads() && !closed) {
      TermEventLoop term =
          new TermEventLoop(now.term(), replicaState.read(names -> names), loop, environment);
      leading = new LeaderState(options, term, log, group, nodes, heap, metrics);
      LOG.info("Leads in term {}", now.term());
      leading.upgrade.start();
    }
  }

  /** Commands may still be applied. Only the next leader knows when they can be answered. */
  private void endTerm() {
    if (leading != null) {
      LOG.info("No longer leads in term {}", leading.term.number());
      leading.term.end();
      leading = null;
      NotLeading ended = new NotLeading("this replica led before");
      List.copyOf(unanswered).forEach(call -> answer(call, router.failed(call.request, ended)));
    }
  }

  @Override
  public void handle(Request request, RpcResponder responder) {
    loop.execute(new Call(request, responder, environment.nanos()));
  }

  private void answer(Call call, Reply reply) {
    unanswered.remove(call);
    metrics.answered(call.request, call.arrived);
    loop.afterEvent(() -> call.responder.reply(reply));
  }

  @Override
  public void close() {
    loop.run(() -> {
      closed = true;
      endTerm();
    });
    if (nodes != null) {
      nodes.close();
    }
  }

  private void checkInvariants() {
    if (leading != null) {
      leading.checkInvariants();
    }
  }
}
