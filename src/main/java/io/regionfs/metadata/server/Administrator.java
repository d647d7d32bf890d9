package io.regionfs.metadata.server;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.MetadataProtocol;
import io.regionfs.metadata.server.log.MetaReplicaGroup;
import io.regionfs.metadata.server.log.ReplicatedLog;
import io.regionfs.metadata.server.log.ReplicatedLog.Leadership;
import io.regionfs.metadata.server.log.ReplicatedLog.NotLeading;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.proto.Administration;
import io.regionfs.proto.AdministrationReply;
import io.regionfs.proto.Hello;
import io.regionfs.proto.Rejoin;
import io.regionfs.proto.ReplicaAddress;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Answers administration calls. Any replica answers what it knows about itself; only the leader
 * changes the group. A request that cannot be carried out gets EINVAL and the reason.
 */
public final class Administrator implements RpcHandler {
  private static final Logger LOG = LoggerFactory.getLogger(Administrator.class);

  private final MetaReplicaState replicaState;
  private final ReplicatedLog log;
  private final MetaReplicaGroup group;

  public Administrator(MetaReplicaState replicaState, ReplicatedLog log, MetaReplicaGroup group) {
    this.replicaState = replicaState;
    this.log = log;
    this.group = group;
  }

  @Override
  @SuppressWarnings("FutureReturnValueIgnored") // a responder never throws
  public void handle(Request request, RpcResponder responder) {
    CompletableFuture<Reply> reply;
    try {
      reply = answer(request);
    } catch (RuntimeException e) {
      responder.reply(failed(e));
      return;
    }
    reply.whenComplete(
        (done, failure) -> responder.reply(failure == null ? done : failed(failure)));
  }

  private CompletableFuture<Reply> answer(Request request) {
    if (request.getVersion() != MetadataProtocol.VERSION) {
      return CompletableFuture.completedFuture(
          FixedReplies.refusal(
              Errno.EPROTONOSUPPORT, MetadataProtocol.refusalOf(request.getVersion())));
    }
    Administration asked = request.getAdministration();
    if (request.getReadOnly() && !asked.hasStatus()) {
      return CompletableFuture.completedFuture(
          FixedReplies.refusal(Errno.EROFS, "this host is a read-only host of the cluster"));
    }
    return switch (asked.getAdministrationCase()) {
      case STATUS -> CompletableFuture.completedFuture(reply(group.status()));
      case HELLO -> hello(asked.getHello());
      case VERIFY -> verify();
      case ADD -> add(asked.getAdd());
      case REJOIN -> rejoin(asked.getRejoin());
      case REMOVE -> done(group.remove(asked.getRemove()));
      case TRANSFER -> done(group.transfer(asked.getTransfer()));
      case ADMINISTRATION_NOT_SET ->
          CompletableFuture.completedFuture(
              FixedReplies.refusal(Errno.EINVAL, "unknown administration call"));
    };
  }

  private static Reply reply(AdministrationReply answer) {
    return Reply.newBuilder().setAdministration(answer).build();
  }

  /**
   * A leader answers from its current state, after a barrier. Another replica answers from the
   * state that it has.
   */
  private CompletableFuture<Reply> hello(Hello hello) {
    CompletableFuture<Void> heard =
        log.leadership().leads() ? log.barrier() : CompletableFuture.completedFuture(null);
    return heard.thenApply(passed ->
        reply(
            group.status().toBuilder()
                .setKnownDisk(replicaState.read(namespace -> namespace.knownDisk(hello.getId())))
                .build()));
  }

  private CompletableFuture<Reply> verify() {
    return group
        .verify()
        .thenApply(verified ->
            reply(
                group.status().toBuilder()
                    .setFingerprint(verified.fingerprint())
                    .setFingerprintIndex(verified.index())
                    .build()));
  }

  private CompletableFuture<Reply> add(ReplicaAddress added) {
    if (replicaState.read(namespace -> namespace.knownDisk(added.getId())) != 0) {
      return CompletableFuture.completedFuture(
          FixedReplies.refusal(
              Errno.EINVAL,
              "replica "
                  + added.getId()
                  + " is or was a member: give the new one a number that was never used"));
    }
    return done(group.add(added.getId(), added.getAddress()));
  }

  private CompletableFuture<Reply> rejoin(Rejoin asked) {
    if (!log.leadership().leads()) {
      throw new NotLeading("does not lead: " + log.leadership());
    }
    int id = asked.getReplica().getId();
    long known = replicaState.read(namespace -> namespace.knownDisk(id));
    if (known == 0 || known != asked.getDisk()) {
      return CompletableFuture.completedFuture(
          FixedReplies.refusal(
              Errno.EINVAL, "replica " + id + " is not registered with this disk"));
    }
    return done(group.replace(id, asked.getReplica().getAddress()));
  }

  private CompletableFuture<Reply> done(CompletableFuture<Void> change) {
    return change.thenApply(passed -> reply(group.status()));
  }

  private Reply failed(Throwable failure) {
    Throwable cause = Proposals.cause(failure);
    String detail = cause.getMessage() == null ? cause.toString() : cause.getMessage();
    if (cause instanceof NotLeading) {
      Leadership known = log.leadership();
      return FixedReplies.refusal(Errno.EAGAIN, detail).toBuilder()
          .setLeadership(
              io.regionfs.proto.Leadership.newBuilder()
                  .setTerm(known.term())
                  .setLeader(known.leader()))
          .build();
    }
    LOG.warn("Refused", cause);
    return FixedReplies.refusal(Errno.EINVAL, detail);
  }
}
