package io.regionfs.metadata.server;

import io.regionfs.base.model.Errno;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.Trait;
import io.regionfs.metadata.MetadataProtocol;
import io.regionfs.metadata.server.log.LogFailureException;
import io.regionfs.metadata.server.log.LogFullException;
import io.regionfs.metadata.server.log.ReplicatedLog;
import io.regionfs.metadata.server.log.ReplicatedLog.Leadership;
import io.regionfs.metadata.server.log.ReplicatedLog.NotLeading;
import io.regionfs.metadata.server.members.ReadOnlyHosts;
import io.regionfs.metadata.server.members.ReplacedProcesses;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.ServiceMetrics;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.CacheList;
import io.regionfs.proto.Membership;
import io.regionfs.proto.Operation.OperationCase;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.ServiceReport;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks each call, refuses it or passes it to the part of the service that answers it. Also turns
 * failures into replies.
 */
final class RequestRouter {
  private static final Logger LOG = LoggerFactory.getLogger(RequestRouter.class);

  private final MetadataOptions options;
  private final ReplicatedLog log;
  private final Environment environment;
  private final ServiceMetrics metrics;
  private final long started;
  private long commands;
  private long queries;

  RequestRouter(
      MetadataOptions options, ReplicatedLog log, Environment environment, ServiceMetrics metrics) {

    this.options = options;
    this.log = log;
    this.environment = environment;
    this.metrics = metrics;
    this.started = environment.nanos();
  }

  /**
   * @param now the state of the leader; null: this replica does not lead
   */
  CompletableFuture<Reply> answer(@Nullable LeaderState now, Request request) {
    // Callers older than protocol versions send none, which reads as 0.
    if (request.getVersion() != MetadataProtocol.VERSION && request.getVersion() != 0) {
      return refuse(Errno.EPROTONOSUPPORT, MetadataProtocol.refusalOf(request.getVersion()));
    }
    if (now == null) {
      return CompletableFuture.completedFuture(askAnother("this replica does not lead"));
    }
    Namespace names = now.term.names();
    Reply refusal = new ReadOnlyHosts(names).refusal(request);
    if (refusal != null) {
      return CompletableFuture.completedFuture(refusal);
    }
    if (ReplacedProcesses.refusal(names, request) == null) {
      return route(now, request);
    }
    // A deposed leader may not know yet that the sender has joined.
    return now.proposals
        .barrier()
        .thenCompose(passed -> {
          Reply certain = ReplacedProcesses.refusal(names, request);
          return certain == null ? route(now, request) : CompletableFuture.completedFuture(certain);
        });
  }

  private CompletableFuture<Reply> route(LeaderState now, Request request) {
    Reply refusal = now.upgrade.refusal(request);
    if (refusal != null) {
      return CompletableFuture.completedFuture(refusal);
    }
    now.heard(request);
    return switch (request.getCallCase()) {
      case PING -> CompletableFuture.completedFuture(FixedReplies.DONE);
      case QUERY -> query(now, request);
      case OPERATION -> operation(now, request);
      case LOCKS -> now.locks.onCall(request.getNode(), request.getLocks());
      case MEMBERSHIP -> withVersion(now, membership(now, request, request.getMembership()));
      default -> refuse(Errno.EINVAL, "not a call for the metadata service");
    };
  }

  private static CompletableFuture<Reply> withVersion(
      LeaderState now, CompletableFuture<Reply> answer) {
    return answer.thenApply(
        reply -> reply.toBuilder().setClusterVersion(now.term.names().clusterVersion()).build());
  }

  private static CompletableFuture<Reply> refuse(Errno errno, String detail) {
    return CompletableFuture.completedFuture(FixedReplies.refusal(errno, detail));
  }

  private CompletableFuture<Reply> query(LeaderState now, Request request) {
    queries++;
    if (request.getLeaseTerm() == now.term.number()) {
      Reply atOnce = now.caches.answerHolder(request);
      if (atOnce != null) {
        return CompletableFuture.completedFuture(atOnce);
      }
    }
    CompletableFuture<Void> barrier =
        metrics
            .timeBarrier(now.proposals.barrier(), environment.nanos())
            .thenCompose(passed -> now.allowances.before(request.getQuery()));
    return switch (request.getQuery().getQueryCase()) {
      case SPACE ->
          barrier.thenCompose(passed -> now.members.space(request.getQuery().getSpaceAt()));
      case NODES -> barrier.thenApply(passed -> now.members.list());
      case IS_RELEASED ->
          barrier.thenApply(passed -> now.absent.answer(request.getQuery().getIsReleased()));
      case DEAD_INODES ->
          barrier.thenApply(passed -> now.members.dead(request.getQuery().getDeadInodes()));
      case EVICTING_DIRECTORIES -> barrier.thenApply(passed -> now.evictions.list());
      case SERVICE -> barrier.thenApply(passed -> report(now));
      case FILE_COUNTS ->
          barrier
              .thenCompose(passed -> now.caches.answer(request))
              .thenApply(now.absent::withTimes)
              .thenApply(counts ->
                  request.getQuery().getFileCounts().getWithCaches()
                      ? withCaches(now, counts)
                      : counts);
      case CONFLICTING_LOCK ->
          barrier
              .thenCompose(passed -> now.caches.answer(request))
              .thenCompose(
                  inLog -> now.locks.conflicting(request.getQuery().getConflictingLock(), inLog));
      case QUOTAS -> barrier.thenApply(passed -> now.members.quotas(request.getQuery()));
      default -> barrier.thenCompose(passed -> now.caches.answer(request));
    };
  }

  private CompletableFuture<Reply> operation(LeaderState now, Request request) {
    CommandDescription command = CommandDescription.of(request.getOperation());
    if (command.operation().getOperationCase() == OperationCase.OPERATION_NOT_SET
        || command.is(Trait.RETIRED)) {
      return refuse(Errno.EINVAL, "unknown operation");
    }
    if (command.is(Trait.LEADER_ONLY)) {
      return refuse(
          Errno.EINVAL, "only the service gives " + command.operation().getOperationCase());
    }
    if (request.getClientId() == 0 || request.getSequence() == 0) {
      return refuse(Errno.EINVAL, "a command needs the id of its client and a number");
    }
    commands++;
    CompletableFuture<Reply> answer = now.command(request, command);
    return command.operation().hasOpenSession() ? withVersion(now, answer) : answer;
  }

  private CompletableFuture<Reply> membership(
      LeaderState now, Request request, Membership membership) {
    return switch (membership.getMembershipCase()) {
      case JOIN -> now.members.join(request);
      // The barrier prevents a replica that was deposed before the call from renewing a lease.
      case RENEW ->
          now.proposals
              .barrier()
              .thenApply(passed -> now.members.renew(membership.getRenew(), now.evictions::covers))
              .thenApply(reply -> now.evictions.renewed(membership.getRenew(), reply));
      case RESTARTING ->
          CompletableFuture.completedFuture(now.members.onRestarting(membership.getRestarting()));
      case LEAVE -> now.members.leave(membership.getLeave(), membership.getStartFailed());
      case MEMBERSHIP_NOT_SET -> refuse(Errno.EINVAL, "unknown membership call");
    };
  }

  /** Saves each scrape of each host three calls. */
  private static Reply withCaches(LeaderState now, Reply counts) {
    CacheList caches = cachesAfter(now, 0);
    int count = caches.getCachesCount();
    if (!counts.hasFileGroups()
        || (count > 0
            && cachesAfter(now, caches.getCaches(count - 1).getDirectory()).getCachesCount() > 0)) {
      return counts;
    }
    Reply.Builder all = counts.toBuilder();
    all.getFileGroupsBuilder()
        .setCaches(caches)
        .setEvicting(now.evictions.list().getEvictingDirectories());
    Reply reply = all.build();
    return reply.getSerializedSize() <= RpcTransport.MAX_CALL_BYTES / 2 ? reply : counts;
  }

  private static CacheList cachesAfter(LeaderState now, long directory) {
    return now.term.names().query(Query.newBuilder().setCachesAfter(directory).build()).getCaches();
  }

  private Reply report(LeaderState now) {
    ServiceReport.Builder report =
        ServiceReport.newBuilder()
            .setClusterId(now.members.clusterId())
            .setLeader(options.name())
            .setInodes(now.term.names().inodes().count())
            .setLocks(now.locks.count())
            .setClusterVersion(now.term.names().clusterVersion())
            .addAllHeldBackBy(now.upgrade.heldBackBy())
            .setCommands(commands)
            .setQueries(queries)
            .setUptimeSeconds(Duration.ofNanos(environment.nanos() - started).toSeconds());
    return Reply.newBuilder().setService(report).build();
  }

  /**
   * The reply to a call that failed outside of the namespace: the leadership ended, the log is full
   * or failed, or there is a bug.
   */
  Reply failed(Request request, Throwable failure) {
    Throwable cause = Proposals.cause(failure);
    if (cause instanceof NotLeading) {
      return askAnother(String.valueOf(cause.getMessage()));
    }
    if (cause instanceof LogFullException) {
      return FixedReplies.refusal(Errno.ENOSPC, "no change is taken: " + cause.getMessage());
    }
    if (cause instanceof LogFailureException) {
      LOG.info("A client has to repeat a command: {}", cause.getMessage());
      return askAnother(String.valueOf(cause.getMessage()));
    }
    LOG.error("Could not answer {}", request.getCallCase(), cause);
    return FixedReplies.refusal(Errno.EIO, "the metadata service failed: " + cause);
  }

  private Reply askAnother(String detail) {
    Leadership known = log.leadership();
    return FixedReplies.refusal(Errno.EAGAIN, detail).toBuilder()
        .setLeadership(
            io.regionfs.proto.Leadership.newBuilder()
                .setTerm(known.term())
                .setLeader(known.leader()))
        .build();
  }
}
