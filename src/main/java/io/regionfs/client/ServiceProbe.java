package io.regionfs.client;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.MetadataProtocol;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.net.auth.RefusedException;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.ServiceReport;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Checks at the start whether a metadata service answers, and whether this release may take part.
 * Later, a node waits for the service without a time limit. But at the start the address may be
 * wrong, and the user must be told.
 */
public final class ServiceProbe {
  /** How long a host waits that starts together with the service, or while a leader is elected. */
  public static final Duration PATIENCE = Duration.ofSeconds(15);

  private static final Duration ATTEMPT = Duration.ofSeconds(5);
  private static final long PAUSE_MILLIS = 200;

  /** More than one, because a proof may also come too late. */
  private static final int MOST_REFUSALS = 3;

  private ServiceProbe() {}

  /**
   * @throws IOException if no replica answers, or the cluster is too many releases away
   */
  public static void awaitService(RpcTransport transport, List<InetSocketAddress> addresses)
      throws IOException, InterruptedException {
    awaitService(transport, addresses, PATIENCE);
  }

  /**
   * @param silence after this time without any answer, the address is taken for a wrong one
   * @throws IOException if no replica answers, or the cluster is too many releases away
   */
  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  public static void awaitService(
      RpcTransport transport, List<InetSocketAddress> addresses, Duration silence)
      throws IOException, InterruptedException {
    ResourceCloser clients = new ResourceCloser();
    try (clients) {
      Map<InetSocketAddress, RpcClient> known = new HashMap<>();
      awaitLeader(
          address ->
              known.computeIfAbsent(address, at -> clients.add("probe", transport.client(at))),
          addresses,
          silence);
    }
  }

  private static void awaitLeader(
      Function<InetSocketAddress, RpcClient> replicas,
      List<InetSocketAddress> addresses,
      Duration silence)
      throws IOException, InterruptedException {
    long start = System.nanoTime();
    Duration patience = silence;
    String last = "";
    int refusals = 0;
    do {
      for (InetSocketAddress address : addresses) {
        try {
          Reply reply = replicas.apply(address).call(question(), ATTEMPT);
          patience = silence.compareTo(PATIENCE) > 0 ? silence : PATIENCE;
          InetSocketAddress leader = leaderIn(reply);
          if (leader != null && !addresses.contains(leader)) {
            reply = replicas.apply(leader).call(question(), ATTEMPT);
          }
          if (reply.getErrno() == 0) {
            String refusal = refusalBy(reply.getService());
            if (!refusal.isEmpty()) {
              throw new IOException(refusal);
            }
            return;
          }
          last = reply.getDetail();
          if (reply.getErrno() == Errno.ENXIO.code()) {
            throw new IOException(noService(addresses, last));
          }
        } catch (RpcException e) {
          last = String.valueOf(e.getMessage());
          refusals += e.getCause() instanceof RefusedException ? 1 : 0;
        }
      }
      if (refusals >= MOST_REFUSALS * addresses.size()) {
        throw new RefusedException("no metadata service takes this host: " + last);
      }
      TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
    } while (System.nanoTime() - start < patience.toNanos());
    throw new IOException(noService(addresses, last));
  }

  /**
   * Why the cluster of this leader rules this release out; empty if it does not, or if the replica
   * does not lead.
   */
  public static String refusalBy(RpcClient leader) throws RpcException, InterruptedException {
    Reply reply = leader.call(question(), ATTEMPT);
    return reply.getErrno() == 0 ? refusalBy(reply.getService()) : "";
  }

  private static String refusalBy(ServiceReport service) {
    int version = service.getClusterVersion();
    if (version == ClusterVersion.UNNUMBERED) {
      return ClusterVersion.tooOld("the metadata service", version);
    }
    return ClusterVersion.admits(version, ClusterVersion.LATEST)
        ? ""
        : ClusterVersion.refusal(version, ClusterVersion.LATEST);
  }

  /** Null unless a follower names its leader. */
  private static @Nullable InetSocketAddress leaderIn(Reply reply) {
    String leader = reply.getLeadership().getLeader();
    return leader.isEmpty() ? null : ProtoConversions.replicaAddress(leader);
  }

  private static Request question() {
    return MetadataProtocol.stamp(Request.newBuilder())
        .setClientId(1)
        .setQuery(Query.newBuilder().setService(Ping.getDefaultInstance()))
        .build();
  }

  private static String noService(List<InetSocketAddress> addresses, String why) {
    return "no metadata service answers at "
        + addresses.stream().map(Addresses::text).collect(Collectors.joining(","))
        + " ("
        + why
        + "): check the address, and that it runs";
  }
}
