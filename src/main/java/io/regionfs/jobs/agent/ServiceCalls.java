package io.regionfs.jobs.agent;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.client.Addresses;
import io.regionfs.client.RpcTransports;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.MetaReplicaClient;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.client.KnownMetaReplicas;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.client.MetadataClientOptions;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.disni.FabricRequest;
import io.regionfs.net.verbs.disni.FabricSelection;
import io.regionfs.proto.Administration;
import io.regionfs.proto.AdministrationReply;
import io.regionfs.proto.ReplicaAddress;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * An agent's calls to the metadata service, which the host of the command may be unable to reach.
 */
record ServiceCalls(ClusterPlan plan, Path secretFile) {
  /** A new replica has to receive the whole state in this time. */
  static final Duration LONGEST_CHANGE = Duration.ofMinutes(10);

  private static final Duration PATIENCE = Duration.ofSeconds(30);
  private static final Duration ATTEMPT = Duration.ofSeconds(5);
  private static final Duration ELECTION = Duration.ofSeconds(10);
  private static final long PAUSE_MILLIS = 100;

  AgentCall.Service state() throws IOException, InterruptedException {
    try (RpcTransport transport = open();
        MetaReplicaClient calls = new MetaReplicaClient(transport, addresses())) {
      List<MetaReplicaClient.Answer> answers = committedStatus(calls);
      MetaReplicaClient.Answer leader = MetaReplicaClient.needLeader(answers);
      List<ClusterNode> nodes = livingNodes(transport, leader.address());
      List<String> up = hostsOf(nodes);
      return new AgentCall.Service(
          leader.id(),
          MetaReplicaClient.voters(answers).stream().map(ReplicaAddress::getId).toList(),
          answers.stream()
              .filter(answer -> answer.reply() != null)
              .map(MetaReplicaClient.Answer::id)
              .toList(),
          up,
          hostsOf(nodes.stream().filter(ClusterNode::drained).toList()),
          nodes.size() > up.size());
    } catch (FsException e) {
      throw new CommandException(String.valueOf(e.getMessage()), e);
    }
  }

  boolean hasLeader() throws IOException, InterruptedException {
    try (RpcTransport transport = open();
        MetaReplicaClient calls = new MetaReplicaClient(transport, addresses())) {
      return HostProcesses.await(
          () -> MetaReplicaClient.leader(calls.status()).isPresent(), ELECTION, PAUSE_MILLIS);
    }
  }

  /**
   * A leader shows new voters as soon as it has appended the joint configuration, while it still
   * needs the old ones. It appends the final configuration when it applies the joint one. So the
   * voters are committed when the leader has twice applied all that its log had.
   */
  private static List<MetaReplicaClient.Answer> committedStatus(MetaReplicaClient calls)
      throws InterruptedException {
    long end = System.nanoTime() + PATIENCE.toNanos();
    AdministrationReply mark = null;
    int passed = 0;
    while (true) {
      List<MetaReplicaClient.Answer> answers = calls.status();
      AdministrationReply now =
          MetaReplicaClient.leader(answers)
              .map(MetaReplicaClient.Answer::reply)
              .filter(reply -> reply.getVotersCount() > 0)
              .orElse(null);
      if (now == null
          || mark == null
          || now.getTerm() != mark.getTerm()
          || !now.getVotersList().equals(mark.getVotersList())) {
        mark = now;
        passed = 0;
      } else if (now.getAppliedIndex() >= mark.getLastLogIndex()) {
        mark = now;
        if (++passed == 2) {
          return answers;
        }
      }
      if (System.nanoTime() - end > 0) {
        throw new CommandException(
            "metadata replica %d leads, but commits nothing"
                .formatted(MetaReplicaClient.needLeader(answers).id()));
      }
      TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
    }
  }

  /** A new leader does not know whether a host is drained until the host has renewed its lease. */
  private static List<ClusterNode> livingNodes(RpcTransport transport, InetSocketAddress leader)
      throws InterruptedException {
    try (KnownMetaReplicas replicas = KnownMetaReplicas.at(List.of(leader), transport);
        MetadataClient client =
            new MetadataClient(
                SystemEnvironment.ofProcess(),
                replicas,
                new MetadataClientOptions(ATTEMPT, PATIENCE))) {
      long end = System.nanoTime() + PATIENCE.toNanos();
      while (true) {
        List<ClusterNode> nodes = client.nodes().stream().filter(ClusterNode::alive).toList();
        Optional<ClusterNode> silent =
            nodes.stream().filter(node -> !node.program() && node.fabric().isEmpty()).findFirst();
        if (silent.isEmpty()) {
          return nodes;
        }
        if (System.nanoTime() - end > 0) {
          throw new CommandException(silent.get().name() + " does not reach the metadata service");
        }
        TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
      }
    }
  }

  private List<String> hostsOf(List<ClusterNode> nodes) {
    Set<InetSocketAddress> addresses =
        nodes.stream().map(ClusterNode::rpc).collect(Collectors.toSet());
    return plan.members().stream()
        .filter(member -> addresses.contains(new InetSocketAddress(member.ip(), member.port())))
        .map(ClusterPlan.Member::host)
        .toList();
  }

  /** Returns why the change may not be done, or an empty text. */
  String change(AgentCall.Role role, ClusterPlan.Replica replica)
      throws IOException, InterruptedException {
    Administration.Builder what =
        switch (role) {
          case VOTER ->
              Administration.newBuilder()
                  .setAdd(
                      ReplicaAddress.newBuilder().setId(replica.id()).setAddress(replica.listen()));
          case LEADER -> Administration.newBuilder().setTransfer(replica.id());
          case REMOVED -> Administration.newBuilder().setRemove(replica.id());
        };
    try (RpcTransport transport = open();
        MetaReplicaClient calls = new MetaReplicaClient(transport, addresses())) {
      Optional<MetaReplicaClient.Answer> leader = MetaReplicaClient.leader(calls.status());
      String refusal =
          leader.isEmpty() ? null : calls.command(leader.get().address(), what, LONGEST_CHANGE);
      return refusal == null ? "the leader has changed, or does not answer" : refusal;
    }
  }

  private List<InetSocketAddress> addresses() {
    return plan.replicas().stream().map(replica -> Addresses.service(replica.listen())).toList();
  }

  @MustBeClosed
  private RpcTransport open() throws IOException {
    ClusterSecret secret = ClusterSecret.in(secretFile);
    FabricRequest.Wish wish =
        plan.network().rdma() ? FabricRequest.Wish.VERBS : FabricRequest.Wish.SOFT;
    FabricRequest request = RdmaOptions.of(plan).request(wish).encrypted(plan.network().encrypts());
    return RpcTransports.over(
        FabricSelection.choose(request, Addresses.towards(addresses()), request.softDevice(secret)),
        secret);
  }
}
