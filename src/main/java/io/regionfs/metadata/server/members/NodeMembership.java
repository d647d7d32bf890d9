package io.regionfs.metadata.server.members;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.server.delegations.JournalRecalls;
import io.regionfs.metadata.server.leases.CacheLeases;
import io.regionfs.metadata.server.term.NodeCalls;
import io.regionfs.metadata.server.term.Proposals;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.QuotaSpace;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.metadata.state.records.Quotas;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Create;
import io.regionfs.proto.DeadInodesQuery;
import io.regionfs.proto.ExpireNode;
import io.regionfs.proto.InodeList;
import io.regionfs.proto.Membership;
import io.regionfs.proto.NodeInfo;
import io.regionfs.proto.NodeList;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Query;
import io.regionfs.proto.QuotaNotice;
import io.regionfs.proto.Renew;
import io.regionfs.proto.RenewReply;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.SpaceReport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets nodes join, renew their leases and leave. The leases are kept here, by the leader only.
 * Commands tell the namespace when a membership begins or ends.
 */
public final class NodeMembership {
  private static final Logger LOG = LoggerFactory.getLogger(NodeMembership.class);

  /** The largest number of dead inodes in the answer to a renewal. It fits into a message. */
  private static final int MAX_DEAD_INODES = 1000;

  /**
   * The largest size of the part of the list with the living nodes, none of which may be left out.
   */
  private static final int MAX_LIST_BYTES = RpcTransport.MAX_CALL_BYTES - 1024;

  private static final int MAX_LIST_BYTES_WITH_DEAD = RpcTransport.MAX_MESSAGE_BYTES - 1024;
  private static final int ENVELOPE_BYTES = 4;

  /** After much longer, {@code status} would call the service unreachable. */
  private static final Duration STATUS_WAIT = Duration.ofMillis(1500);

  private final String configuredId;
  private final long term;
  private final Namespace names;
  private final Proposals proposals;
  private final Leases leases;
  private final CacheLeases caches;

  private final SoleNode sole;
  private final NodeAdmission admission;
  private final FailedStarts failedStarts;
  private final LapseFence lapses;

  /** Runs after a node has joined or left. */
  private final Runnable changed;

  public NodeMembership(
      TermEventLoop term,
      String configuredId,
      Proposals proposals,
      Leases leases,
      CacheLeases caches,
      JournalRecalls journals,
      @Nullable NodeCalls nodes,
      Runnable changed) {
    this.admission = new NodeAdmission(term.names(), leases, caches.length(), nodes);
    this.failedStarts = new FailedStarts(term, proposals, journals, caches.length(), changed);
    this.lapses = new LapseFence(term.names(), proposals, nodes);
    this.changed = changed;
    this.caches = caches;

    this.sole = new SoleNode(term, journals);
    this.configuredId = configuredId;
    this.term = term.number();
    this.names = term.names();
    this.proposals = proposals;
    this.leases = leases;
    for (Nodes.Member member : names.nodes().all()) {
      if (member.isLiving()) {
        leases.grant(member.id());
        if (!member.identity().getProgram() && !member.identity().getReadOnly()) {
          leases.expectLoadOf(member.id());
        }
      }
    }
  }

  /**
   * Adds a node. The request's client id and sequence number make sure that a repeated join counts
   * once.
   */
  public CompletableFuture<Reply> join(Request request) {
    Membership call = request.getMembership();
    Duration waited = Duration.ofMillis(call.getWaitedMillis());
    return proposals
        .barrier()
        .thenCompose(passed ->
            admission.admit(
                call.getJoin(), request.getSequence(), waited, admitted -> add(request, admitted)));
  }

  private CompletableFuture<Reply> add(Request request, AddNode identity) {
    Operation operation = Operation.newBuilder().setAddNode(identity).build();
    boolean isNew = names.nodes().withKey(identity.getKey()) == null;
    return proposals
        .propose(request, operation)
        .thenCompose(reply -> {
          if (!reply.hasJoined()) {
            return CompletableFuture.completedFuture(reply);
          }
          int node = reply.getJoined().getNode();
          if (isNew) {
            failedStarts.onAdded(node);
          }
          return sole.makeWayFor(node).thenApply(made -> joined(reply));
        });
  }

  private Reply joined(Reply reply) {

    leases.grant(reply.getJoined().getNode());
    caches.joined(reply.getJoined().getNode());
    changed.run();
    Reply.Builder answer = reply.toBuilder();
    answer
        .getJoinedBuilder()
        .setClusterId(clusterId())
        .setLeaseMillis((int) leases.length().toMillis())
        .setCacheLeaseMillis((int) caches.length().toMillis())
        .setTerm(term);
    return answer.build();
  }

  /** The cluster's id from the replicated state, or the configured one if the state has none. */
  public String clusterId() {
    String founded = names.clusterId();
    return founded.isEmpty() ? configuredId : founded;
  }

  /** Answers a home that cannot wait for its next renewal. */
  public Reply dead(DeadInodesQuery query) {
    List<Long> dead = names.inodes().deadAfter(query.getHome(), query.getAfter(), MAX_DEAD_INODES);
    return Reply.newBuilder().setDeadInodes(InodeList.newBuilder().addAllInodes(dead)).build();
  }

  /**
   * Renews a node's leases. To be called after a barrier has passed. A node that has not answered a
   * recall for too long stays a member, but the reply is EAGAIN, because its cache lease is not
   * renewed.
   */
  public Reply renew(Renew renew, LongPredicate evictable) {
    int node = renew.getNode();
    boolean renewed = leases.renew(renew);
    if (renewed && !caches.renewed(node)) {
      return FixedReplies.refusal(Errno.EAGAIN, "the host has not answered a recall");
    }
    endLapsedWrites(renew);
    RenewReply.Builder answer =
        RenewReply.newBuilder()
            .setExpired(!renewed || !names.nodes().isLiving(node))
            .addAllDeadInodes(names.inodes().dead(node, MAX_DEAD_INODES))
            .setNodesVersion(names.nodes().version())
            .setTerm(term);
    answer
        .setAlone(hasOnlyOne())
        .setAllowsLeasedOpens(true)
        .addAllCountedOpens(caches.opens().toConfirm(node, evictable));
    if (answer.getAlone()) {
      sole.onToldAlone(node);
    }
    if (quotasVersion() != renew.getQuotasVersion()) {
      QuotaNotice quotas = notice(names.inodes().quotas());
      answer.setQuotas(quotas);
    }
    return Reply.newBuilder().setRenewed(answer).build();
  }

  /** This grants the node nothing, so it needs no barrier. */
  public Reply onRestarting(long key) {
    Nodes.Member member = names.nodes().withKey(key);
    if (member != null) {
      leases.extend(member.id());
    }
    return FixedReplies.DONE;
  }

  /** If the fence or the command fails, the next renewal repeats it. */
  private void endLapsedWrites(Renew renew) {
    int node = renew.getNode();
    Nodes.Member member = names.nodes().hasLapsedWrites(node) ? names.nodes().find(node) : null;
    if (member != null
        && member.isLiving()
        && member.identity().getLostLeases() == renew.getReopenedAfter()) {
      var _ = lapses.fenceAndEnd(member.endOfLapsedWrites());
    }
  }

  /** Nodes that are away count too. */
  public boolean hasOnlyOne() {
    return names.nodes().all().size() == 1;
  }

  private long quotasVersion() {
    return names.inodes().quotas().version();
  }

  private static QuotaNotice notice(Quotas quotas) {
    return QuotaNotice.newBuilder()
        .setVersion(quotas.version())
        .addAllUsers(quotas.users())
        .setLimitsBytes(quotas.limitBytes())
        .build();
  }

  /** Lists quotas, with the living nodes that do not know the present ones yet. */
  public Reply quotas(Query query) {
    Reply.Builder reply = names.query(query).toBuilder();
    long version = quotasVersion();
    for (NodeInfo.Builder member : describe(names)) {
      Renew load = leases.load(member.getNode());
      if (load != null && load.getQuotasVersion() != version) {
        reply.getQuotasBuilder().addUnaware(member.getName());
      }
    }
    return reply.build();
  }

  /**
   * EREMCHG if a node has chosen another host for a new file, and that host has been drained since;
   * otherwise null.
   */
  public @Nullable Reply refusalOfDrained(Request request, Operation operation) {
    Create create = operation.getCreate();
    if (!create.hasParentHome() || request.getRevision() < CommandRevision.AVOIDS_DRAINED_HOSTS) {
      return null;
    }
    List<NodeId> hosts =
        create.hasLayout()
            ? ProtoConversions.layout(create.getLayout()).hosts()
            : List.of(new NodeId(create.getHome()));
    for (NodeId host : hosts) {
      Renew load = leases.load(host.value());
      if (load != null && load.getDrained() && host.value() != request.getNode()) {
        return FixedReplies.refusal(Errno.EREMCHG, "host " + host + " is drained");
      }
    }
    return null;
  }

  /**
   * @param startFailed whether the node's process has never served its mount
   */
  public CompletableFuture<Reply> leave(int node, boolean startFailed) {
    leases.end(node);
    caches.left(node);
    if (startFailed) {
      return expire(node, true).whenComplete((reply, failure) -> failedStarts.onStartFailed(node));
    }
    failedStarts.onEnded(node);
    return expire(node, true);
  }

  /** Ends the membership of a node whose lease has expired. */
  public void expireSilent(int node) {
    LOG.warn(
        "Host {} ({}) was silent for {}: its opens end",
        node,
        names.nodes().nameOf(node),
        leases.length());
    failedStarts.onEnded(node);
    var _ = expire(node, false).whenComplete((reply, failure) -> reportFailure(node, failure));
  }

  private void reportFailure(int node, @Nullable Throwable failure) {
    if (failure != null) {
      LOG.warn("Could not end the membership of host {}; trying again", node, failure);
      leases.grant(node);
    }
  }

  private CompletableFuture<Reply> expire(int node, boolean left) {
    Operation operation =
        Operation.newBuilder()
            .setExpireNode(ExpireNode.newBuilder().setNode(node).setLeft(left))
            .build();
    CompletableFuture<Reply> expired =
        proposals
            .propose(operation, CommandRevision.LATEST)
            .whenComplete((reply, failure) -> changed.run());
    return isProgram(node) ? expired.thenCompose(reply -> forget(node)) : expired;
  }

  private boolean isProgram(int node) {
    Nodes.Member member = names.nodes().find(node);
    return member != null && member.identity().getProgram();
  }

  /**
   * Removes a program that has ended from the list of nodes. If this fails, it is removed a day
   * later, when any node joins. One that may still write is left to {@link OrphanReconciler}.
   */
  private CompletableFuture<Reply> forget(int program) {
    if (names.nodes().hasLapsedWrites(program)) {
      return CompletableFuture.completedFuture(FixedReplies.DONE);
    }
    return proposals
        .propose(Operation.newBuilder().setForgetNode(program).build())
        .exceptionally(failure -> FixedReplies.DONE);
  }

  /**
   * @param inode the space that its quota gives; 0: that of the cluster
   */
  public CompletableFuture<Reply> space(long inode) {
    return leases
        .awaitLoads(inode == 0 ? STATUS_WAIT : Leases.FIRST_REPORTS)
        .thenApply(known -> spaceNow(inode));
  }

  private Reply spaceNow(long inode) {
    SpaceReport.Builder space = SpaceReport.newBuilder();
    for (Renew load : leases.loads()) {
      space.setCapacityBytes(space.getCapacityBytes() + load.getCapacityBytes());
      space.setUsedBytes(space.getUsedBytes() + load.getUsedBytes());
    }
    space.setInodes(names.inodes().count());
    SpaceReport all = space.build();
    SpaceReport there = QuotaSpace.at(names.inodes(), inode, all);
    return Reply.newBuilder().setSpace(there).build();
  }

  /**
   * All nodes in the order of their numbers. If they do not fit into one message, the dead nodes
   * that joined first are left out.
   */
  public Reply list() {
    List<NodeInfo> infos = new ArrayList<>();
    for (NodeInfo.Builder member : describe(names)) {
      infos.add(withLoad(member));
    }
    infos.sort(
        Comparator.comparing(NodeInfo::getAlive).thenComparingInt(NodeInfo::getNode).reversed());
    NodeList.Builder list = NodeList.newBuilder();
    int bytes = 0;
    int count = 0;
    while (count < infos.size()) {
      NodeInfo next = infos.get(count);
      bytes += next.getSerializedSize() + ENVELOPE_BYTES;
      if (bytes > (next.getAlive() ? MAX_LIST_BYTES : MAX_LIST_BYTES_WITH_DEAD)) {
        break;
      }
      count++;
    }
    infos.subList(0, count).stream()
        .sorted(Comparator.comparingInt(NodeInfo::getNode))
        .forEach(list::addNodes);
    return Reply.newBuilder().setNodes(list).build();
  }

  private static List<NodeInfo.Builder> describe(Namespace namespace) {
    List<NodeInfo.Builder> members = new ArrayList<>();
    for (Nodes.Member member : namespace.nodes().all()) {
      AddNode identity = member.identity();
      members.add(
          NodeInfo.newBuilder()
              .setNode(member.id())
              .setName(identity.getName())
              .setRpcAddress(identity.getRpcAddress())
              .setDataAddress(identity.getDataAddress())
              .addAllFurtherIps(identity.getFurtherIpsList())
              .setAlive(member.isLiving())
              .setReadOnly(identity.getReadOnly())
              .setProgram(identity.getProgram())
              .setKnowsLayouts(identity.getKnowsLayouts())
              .setVersion(identity.getVersion()));
    }
    return members;
  }

  private NodeInfo withLoad(NodeInfo.Builder info) {
    Renew load = leases.load(info.getNode());
    if (load != null) {
      info.setCapacityBytes(load.getCapacityBytes())
          .setUsedBytes(load.getUsedBytes())
          .setRegions(load.getRegions())
          .setFabric(load.getFabric())
          .setDrained(load.getDrained());
    }
    return info.build();
  }

  public void checkInvariants() {
    leases.checkInvariants();
  }
}
