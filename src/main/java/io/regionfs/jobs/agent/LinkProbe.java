package io.regionfs.jobs.agent;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.net.rpc.Pings;
import io.regionfs.net.verbs.disni.FabricSelection;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Answers other agents at one address of a host, and tries theirs on the same link. An answer is
 * the token, and then enough zeros to fill a frame. Each host both gives and gets answers, so both
 * directions of its link are tested. {@link PortProbe} opens and closes it under its lock.
 */
final class LinkProbe {
  private static final int BACKLOG = 256;
  private static final int TIMEOUT_MILLIS = 5000;

  /** Holds a whole answer, so a link that drops it does not block the next one. */
  private static final int SEND_BUFFER_BYTES = 64 << 10;

  private final InetAddress address;
  private final String token;
  private final List<ServerSocket> sockets = new ArrayList<>();
  private final List<Thread> threads = new ArrayList<>();
  private volatile @Nullable RdmaProbe rdma;

  LinkProbe(InetAddress address, String token) {
    this.address = address;
    this.token = token;
  }

  /**
   * Listens at the first port of both pairs, and with an RDMA device also at their second ports.
   *
   * @return what peers need to try the device; null without one
   */
  AgentCall.@Nullable LentToken listen(int node, int replica, @Nullable FabricSelection device)
      throws IOException {
    for (int port : List.of(node, replica)) {
      ServerSocket socket = new ServerSocket(port, BACKLOG, address);
      sockets.add(socket);
      threads.add(DaemonThreads.start(() -> answer(socket), "port-probe"));
    }
    if (device == null) {
      return null;
    }
    RdmaProbe probe = new RdmaProbe(device, replica + 1, node + 1, token);
    rdma = probe;
    return probe.lent();
  }

  private void answer(ServerSocket socket) {
    while (true) {
      try (Socket peer = socket.accept()) {
        peer.setTcpNoDelay(true);
        peer.setSendBufferSize(SEND_BUFFER_BYTES);
        peer.getOutputStream().write(token.getBytes(StandardCharsets.UTF_8));
        peer.getOutputStream().write(new byte[Pings.FULL_FRAME_BYTES]);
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
  void reach(List<AgentCall.Peer> peers) throws InterruptedException {
    peers.forEach(this::connect);
    RdmaProbe probe = rdma;
    if (probe != null) {
      probe.reach(peers);
    }
  }

  private void connect(AgentCall.Peer peer) {
    byte[] expected = token.getBytes(StandardCharsets.UTF_8);
    try (Socket socket = new Socket()) {
      socket.connect(new InetSocketAddress(peer.ip(), peer.port()), TIMEOUT_MILLIS);
      socket.setSoTimeout(TIMEOUT_MILLIS);
      if (!Arrays.equals(expected, socket.getInputStream().readNBytes(expected.length))) {
        throw new IOException("another program answers");
      }
      requireFullFrames(socket, peer);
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

  private static void requireFullFrames(Socket socket, AgentCall.Peer peer) throws IOException {
    try {
      var _ = socket.getInputStream().readNBytes(Pings.FULL_FRAME_BYTES); // 0.10.0 sends none
    } catch (SocketTimeoutException e) {
      throw new CommandException(
          "gets small packets from %s at %s, but no large ones: give the hosts and switches the same MTU, or choose another --network"
              .formatted(peer.host(), peer.ip()),
          e);
    }
  }

  /** A port is free only when the thread that accepts at it has noticed. */
  void close() throws IOException, InterruptedException {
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
  }
}
