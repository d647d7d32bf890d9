package io.regionfs.client;

import io.regionfs.meta.ClusterVersion;
import io.regionfs.meta.Messages;
import io.regionfs.meta.MetadataProtocol;
import io.regionfs.proto.Administration;
import io.regionfs.proto.AdministrationReply;
import io.regionfs.proto.NodeInfo;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.ReplicaAddress;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the running processes that are too old for this one to start beside them. A leader that
 * knows the {@link ClusterVersion} refuses a process by itself, but one of 0.9.0 or older takes
 * any. Each method returns the reason not to start; empty: there is none.
 */
public final class OlderProcesses {
  private static final Logger LOG = LoggerFactory.getLogger(OlderProcesses.class);
  private static final Duration DEADLINE = Duration.ofSeconds(5);
  private static final Duration FOLLOWER_DEADLINE = Duration.ofSeconds(2);
  private static final Ping PING = Ping.getDefaultInstance();

  private OlderProcesses() {}

  public static String refusalOf(AdministrationReply replica) {
    return refusalOf("metadata replica " + replica.getId(), ClusterVersion.releaseOf(replica));
  }

  private static String refusalOf(String process, int release) {
    return release < ClusterVersion.PREVIOUS ? ClusterVersion.tooOld(process, release) : "";
  }

  /** Leaves out followers that do not answer. */
  static String refusalOfReplicas(RpcClient leader, Function<InetSocketAddress, RpcClient> replicas)
      throws RpcException, InterruptedException {
    AdministrationReply ofLeader = status(leader, DEADLINE);
    String refusal = refusalOf(ofLeader);
    for (ReplicaAddress voter : ofLeader.getVotersList()) {
      if (refusal.isEmpty() && voter.getId() != ofLeader.getId()) {
        try {
          RpcClient follower = replicas.apply(Messages.replicaAddress(voter.getAddress()));
          refusal = refusalOf(status(follower, FOLLOWER_DEADLINE));
        } catch (RpcException e) {
          LOG.debug("Replica {} does not answer: {}", voter.getId(), e.getMessage());
        }
      }
    }
    return refusal;
  }

  private static AdministrationReply status(RpcClient replica, Duration deadline)
      throws RpcException, InterruptedException {
    Request.Builder status =
        request().setAdministration(Administration.newBuilder().setStatus(PING));
    return replica.call(status.build(), deadline).getAdministration();
  }

  /** Leaves out programs, whose version may be that of their own jar. */
  public static String refusalOfHosts(RpcClient leader) throws RpcException, InterruptedException {
    Request nodes = request().setQuery(Query.newBuilder().setNodes(PING)).build();
    for (NodeInfo node : leader.call(nodes, DEADLINE).getNodes().getNodesList()) {
      String refusal =
          refusalOf("host " + node.getName(), ClusterVersion.releaseOf(node.getVersion()));
      if (node.getAlive() && !node.getProgram() && !refusal.isEmpty()) {
        return refusal;
      }
    }
    return "";
  }

  private static Request.Builder request() {
    return MetadataProtocol.stamp(Request.newBuilder()).setClientId(1);
  }
}
