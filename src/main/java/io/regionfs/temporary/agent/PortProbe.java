package io.regionfs.temporary.agent;

import io.regionfs.admin.CommandException;
import io.regionfs.client.Addresses;
import io.regionfs.client.PortClaim;
import io.regionfs.threads.DaemonThreads;
import io.regionfs.verbs.disni.FabricRequest;
import io.regionfs.verbs.disni.FabricSelection;
import io.regionfs.verbs.soft.SoftDeviceOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Claims the ports of a host while the agent lives, and listens there until its processes start.
 * Other agents connect to them, so a firewall or a wrong network is found before anything runs.
 */
final class PortProbe {

  private static final int BACKLOG = 256;
  private static final int TIMEOUT_MILLIS = 5000;

  private final List<ServerSocket> sockets = new ArrayList<>();
  private final List<PortClaim> claims = new ArrayList<>();
  private final List<Thread> threads = new ArrayList<>();
  private volatile @Nullable RdmaProbe rdma;

  /** Gives up the ports of an earlier call. */
  synchronized AgentCall.Ports listen(AgentCall.Listen request)
      throws IOException, InterruptedException {
    release();
    dropClaims();
    InetAddress address = InetAddress.getByName(request.ip());
    int node = claim(address, Addresses.DEFAULT_PORT);
    int replica = claim(address, node + 2);
    for (int port : List.of(node, replica)) {
      ServerSocket socket = new ServerSocket(port, BACKLOG, address);
      sockets.add(socket);
      threads.add(DaemonThreads.start(() -> answer(socket, request.token()), "port-probe"));
    }
    RdmaOptions options = request.rdma();
    if (options == null) {
      return new AgentCall.Ports(node, replica, null);
    }
    FabricSelection device =
        FabricSelection.choose(
            options.request(FabricRequest.Wish.VERBS), address, SoftDeviceOptions.defaults());
    device.requireLockedMemoryFor(request.hosts());
    RdmaProbe probe = new RdmaProbe(device, replica + 1, node + 1, request.token());
    rdma = probe;
    return new AgentCall.Ports(node, replica, probe.lent());
  }

  private int claim(InetAddress address, int first) {
    PortClaim claim =
        PortClaim.from(address, first)
            .orElseThrow(
                () ->
                    new CommandException(
                        "no free ports at %s from %d on: choose another --network"
                            .formatted(address.getHostAddress(), first)));
    claims.add(claim);
    return claim.port();
  }

  synchronized void dropClaims() {
    claims.forEach(PortClaim::close);
    claims.clear();
  }

  /** For a replica on a member. The node's ports are left out, because it may be restarting. */
  synchronized String freeAddress(ClusterPlan.Member member) throws IOException {
    dropClaims(); // the processes that needed them have started
    InetAddress address = InetAddress.getByName(member.ip());
    int port = claim(address, Addresses.DEFAULT_PORT);
    return ClusterPlan.socket(member.ip(), port == member.port() ? claim(address, port + 2) : port);
  }

  private static void answer(ServerSocket socket, String token) {
    while (true) {
      try (Socket peer = socket.accept()) {
        peer.getOutputStream().write(token.getBytes(StandardCharsets.UTF_8));
      } catch (IOException e) {
        if (socket.isClosed()) { // other failures are reported by the peer
          return;
        }
      }
    }
  }

  /**
   * @throws CommandException naming the first peer that does not answer
   */
  void reach(AgentCall.Reach request) throws InterruptedException {
    connect(request);
    RdmaProbe probe = rdma;
    if (probe != null) {
      probe.reach(request.peers());
    }
  }

  private static void connect(AgentCall.Reach request) {
    byte[] token = request.token().getBytes(StandardCharsets.UTF_8);
    for (AgentCall.Peer peer : request.peers()) {
      try (Socket socket = new Socket()) {
        socket.connect(new InetSocketAddress(peer.ip(), peer.port()), TIMEOUT_MILLIS);
        socket.setSoTimeout(TIMEOUT_MILLIS);
        if (!Arrays.equals(token, socket.getInputStream().readNBytes(token.length))) {
          throw new IOException("another program answers");
        }
      } catch (IOException e) {
        throw new CommandException(
            "cannot reach %s at %s (%s): open the ports from %d on in the firewall, or choose another --network"
                .formatted(
                    peer.host(),
                    ClusterPlan.socket(peer.ip(), peer.port()),
                    e.getMessage(),
                    Addresses.DEFAULT_PORT),
            e);
      }
    }
  }

  /** A port is free only when the thread that accepts at it has noticed. */
  synchronized void release() throws IOException, InterruptedException {
    RdmaProbe probe = rdma;
    rdma = null;
    if (probe != null) {
      probe.close();
    }
    for (ServerSocket socket : sockets) {
      socket.close();
    }
    for (Thread thread : threads) {
      thread.join(TIMEOUT_MILLIS);
    }
    sockets.clear();
    threads.clear();
  }
}
