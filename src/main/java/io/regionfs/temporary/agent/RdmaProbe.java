package io.regionfs.temporary.agent;

import io.regionfs.admin.CommandException;
import io.regionfs.client.Lifetimes;
import io.regionfs.posix.Memory;
import io.regionfs.verbs.Access;
import io.regionfs.verbs.Batch;
import io.regionfs.verbs.Connection;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.FabricListener;
import io.regionfs.verbs.RegisteredMemory;
import io.regionfs.verbs.TransferException;
import io.regionfs.verbs.TransferException.Reason;
import io.regionfs.verbs.disni.FabricSelection;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Objects;

/**
 * Lends a token at an address, and reads those of other agents one-sided. TCP can work where RDMA
 * does not: a firewall drops RoCE's UDP port, or the hosts have different transports.
 */
final class ReadProbe implements AutoCloseable {
  private static final Duration DEADLINE = Duration.ofSeconds(5);

  /**
   * A host reads from so many of those that follow it, so the time does not grow with a cluster.
   */
  private static final int NEIGHBOURS = 3;

  private final Lifetimes lifetimes = new Lifetimes();
  private final String ip;
  private final ByteBuffer token;
  private final ByteBuffer fetched;
  private final Fabric fabric;
  private final RegisteredMemory target;
  private final AgentCall.LentToken lent;

  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  ReadProbe(FabricSelection device, int port, AgentCall.Listen request) throws IOException {
    byte[] bytes = request.token().getBytes(StandardCharsets.UTF_8);
    ip = request.ip();
    token = ByteBuffer.allocateDirect(bytes.length).put(0, bytes);
    fetched = ByteBuffer.allocateDirect(bytes.length);
    try {
      fabric = lifetimes.add("fabric", device.open());
      target =
          lifetimes.add(
              "target", fabric.register(Memory.addressOf(fetched), bytes.length, Access.LOCAL));
      RegisteredMemory source =
          lifetimes.add(
              "token", fabric.register(Memory.addressOf(token), bytes.length, Access.REMOTE_READ));
      FabricListener listener =
          lifetimes.add("listener", fabric.listen(new InetSocketAddress(device.address(), port)));
      lent =
          new AgentCall.LentToken(
              listener.address().getPort(), source.remoteAddress(), source.remoteKey());
    } catch (IOException e) {
      lifetimes.close();
      throw e;
    }
  }

  AgentCall.LentToken lent() {
    return lent;
  }

  /**
   * @throws CommandException naming the first peer whose token does not arrive
   */
  void read(List<AgentCall.Peer> peers) throws InterruptedException {
    int self = peers.stream().map(AgentCall.Peer::ip).toList().indexOf(ip);
    for (int step = 1; step <= NEIGHBOURS && step < peers.size(); step++) {
      AgentCall.Peer peer = peers.get((self + step) % peers.size());
      try {
        read(peer.ip(), Objects.requireNonNull(peer.token()));
      } catch (TransferException e) {
        throw new CommandException(
            "reaches %s at %s by TCP, but an RDMA read fails (%s): test with rping, and open UDP port 4791 for RoCE"
                .formatted(peer.host(), peer.ip(), e.getMessage()),
            e);
      }
    }
  }

  private void read(String peer, AgentCall.LentToken there)
      throws TransferException, InterruptedException {
    Memory.fill(target.address(), target.length(), (byte) 0);
    try (Connection connection =
        fabric.connect(new InetSocketAddress(peer, there.port()), DEADLINE)) {
      Batch batch = connection.newBatch();
      batch.read(
          target.address(), target.localKey(), there.address(), there.key(), fetched.capacity());
      connection.execute(batch, DEADLINE);
    }
    if (!fetched.equals(token)) {
      throw new TransferException(Reason.REMOTE_ACCESS, "other bytes have arrived");
    }
  }

  @Override
  public void close() {
    lifetimes.close();
  }
}
