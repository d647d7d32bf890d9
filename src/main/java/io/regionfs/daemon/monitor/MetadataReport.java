package io.regionfs.daemon.monitor;

import io.regionfs.base.model.FsException;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.MetaReplicaClient;
import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.Metadata;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.AdministrationReply;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Describes the metadata service and the cluster, for a node's status. If the service does not
 * answer soon, the report says so.
 */
public final class MetadataReport {
  private final RpcTransport transport;
  private final Supplier<List<InetSocketAddress>> addresses;
  private final Metadata impatient;

  /**
   * @param addresses the addresses of replicas
   * @param impatient a client that fails soon instead of waiting until the service answers
   */
  public MetadataReport(
      RpcTransport transport, Supplier<List<InetSocketAddress>> addresses, Metadata impatient) {
    this.transport = transport;
    this.addresses = addresses;
    this.impatient = impatient;
  }

  /**
   * What the service answers.
   *
   * @param space null if it does not answer; there are no nodes then
   */
  public record Answer(
      NodeStatus.Service service, List<HostMessages.Host> nodes, Metadata.@Nullable Space space) {}

  /** The parameters are those of {@link NodeStatus.Service}. */
  public Answer ask(@Nullable String clusterId, @Nullable Boolean embedded) {
    return ask(clusterId, embedded, true);
  }

  NodeStatus.Service askService() {
    return ask(null, null, false).service();
  }

  private Answer ask(@Nullable String clusterId, @Nullable Boolean embedded, boolean withHosts) {
    try {
      Metadata.ServiceReport counts = impatient.service();
      Metadata.Space space = withHosts ? impatient.space() : null;
      List<HostMessages.Host> nodes =
          withHosts ? impatient.nodes().stream().map(HostMessages.Host::of).toList() : List.of();
      ReplicaStates all = replicas();
      return new Answer(
          new NodeStatus.Service(
              clusterId,
              embedded,
              true,
              counts.leader(),
              counts.inodes(),
              counts.commands(),
              counts.queries(),
              counts.locks(),
              counts.uptimeSeconds(),
              null,
              all.term,
              all.list,
              all.trouble,
              version(counts)),
          nodes,
          space);
    } catch (FsException e) {
      ReplicaStates all = replicas();
      return new Answer(
          new NodeStatus.Service(
              clusterId,
              embedded,
              false,
              null,
              null,
              null,
              null,
              null,
              null,
              e.getMessage(),
              all.term,
              all.list,
              all.trouble,
              null),
          List.of(),
          null);
    }
  }

  /** A leader of the previous release names nobody, and it holds the version back itself. */
  private static NodeStatus.Version version(Metadata.ServiceReport report) {
    String release = ClusterVersion.name(report.clusterVersion());
    boolean isLeaderOlder =
        report.clusterVersion() < ClusterVersion.LATEST && report.heldBackBy().isEmpty();
    return new NodeStatus.Version(
        release,
        isLeaderOlder
            ? List.of("the leader at " + report.leader() + " (" + release + ")")
            : report.heldBackBy());
  }

  private record ReplicaStates(long term, List<NodeStatus.Replica> list, String trouble) {}

  private ReplicaStates replicas() {
    List<MetaReplicaClient.Answer> answers;
    try (MetaReplicaClient replicas = new MetaReplicaClient(transport, addresses.get())) {
      answers = replicas.status();
    }
    List<NodeStatus.Replica> list = new ArrayList<>();
    List<String> trouble = new ArrayList<>();
    long term = 0;
    for (MetaReplicaClient.Answer answer : answers) {
      AdministrationReply reply = answer.reply();
      list.add(
          new NodeStatus.Replica(
              answer.id(), Addresses.text(answer.address()), reply != null, answer.leads()));
      String wrong = reply == null ? "does not answer" : reply.getTrouble();
      if (!wrong.isEmpty()) {
        trouble.add("replica " + answer.id() + " " + wrong);
      }
      term = Math.max(term, reply == null ? 0 : reply.getTerm());
    }
    return new ReplicaStates(term, list, String.join("; ", trouble));
  }
}
