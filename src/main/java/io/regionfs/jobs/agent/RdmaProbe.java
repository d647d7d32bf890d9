package io.regionfs.jobs.agent;

import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.client.ResourceCloser;
import io.regionfs.client.RpcTransports;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import io.regionfs.net.verbs.disni.FabricSelection;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/**
 * Tries all that a node needs of an RDMA device: it registers shared memory, listens, reads,
 * writes, uses atomics and makes a call. TCP can work where RDMA does not: a firewall drops RoCE's
 * UDP port, or the hosts have different transports.
 *
 * <pre>
 * 0            the token
 * WORDS        a word for each agent that tries this one, by this agent's place in its list
 * up to BYTES  zeros. A read has many packets of the full size, which a wrong MTU drops
 * </pre>
 */
final class RdmaProbe implements AutoCloseable {
  private static final Duration DEADLINE = Duration.ofSeconds(5);
  private static final int BYTES = Math.max(64 << 10, KernelPage.BYTES);
  private static final int WORDS = 256;
  private static final long WRITTEN = 0x0102030405060708L;
  private static final long SWAPPED = 0x1112131415161718L;
  private static final Request PING =
      Request.newBuilder().setPing(Ping.getDefaultInstance()).build();

  private final ResourceCloser closer = new ResourceCloser();
  private final byte[] token;
  private final Fabric fabric;
  private final RpcTransport calls;
  private final RegisteredMemory local;
  private final AgentCall.LentToken lent;

  /**
   * @param port for one-sided access; 0 takes a free one, as for {@code callPort}
   */
  @SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
  RdmaProbe(FabricSelection device, int port, int callPort, String token) throws IOException {
    this.token = token.getBytes(StandardCharsets.UTF_8);
    try {
      long own = map();
      long shared = map();
      RawMemory.put(shared, this.token, 0, this.token.length);
      fabric = closer.add("fabric", device.open());
      local = closer.add("buffer", fabric.register(own, BYTES, Access.LOCAL));
      RegisteredMemory memory =
          closer.add("token", fabric.registerFile(shared, BYTES, Access.REMOTE_WRITE));
      FabricListener listener =
          closer.add("listener", fabric.listen(new InetSocketAddress(device.address(), port)));
      calls = closer.add("calls", RpcTransports.over(device, ClusterSecret.none()));
      RpcServer server =
          calls.serve(
              new InetSocketAddress(device.address(), callPort),
              (request, responder) -> responder.reply(Reply.getDefaultInstance()));
      lent =
          new AgentCall.LentToken(
              listener.address().getPort(),
              server.address().getPort(),
              memory.remoteAddress(),
              memory.remoteKey(),
              fabric.limits().atomics() != AtomicCapability.NONE);
    } catch (IOException e) {
      closer.close();
      throw e;
    }
  }

  /** The kernel keeps such memory in a tmpfs, as it does a node's. */
  private long map() throws IOException {
    int flags = LibC.MAP_SHARED | LibC.MAP_ANONYMOUS;
    long address = LibC.INSTANCE.mmap(0, BYTES, LibC.PROT_READ | LibC.PROT_WRITE, flags, -1, 0);
    if (address == -1) {
      throw new IOException("cannot map memory for the probe (errno " + LibC.errno() + ")");
    }
    AutoCloseable mapping = () -> LibC.INSTANCE.munmap(address, BYTES);
    var _ = closer.add("mapping", mapping);
    RawMemory.fill(address, BYTES, (byte) 0);
    return address;
  }

  AgentCall.LentToken lent() {
    return lent;
  }

  /**
   * @throws CommandException naming the first peer and operation that fail
   */
  void reach(List<AgentCall.Peer> peers) throws InterruptedException {
    for (int place = 0; place < peers.size(); place++) {
      reach(peers.get(place), WORDS + place * Long.BYTES);
    }
  }

  private void reach(AgentCall.Peer peer, int word) throws InterruptedException {
    AgentCall.LentToken there = Objects.requireNonNull(peer.token());
    String step = "connection";
    try (Connection connection =
            fabric.connect(new InetSocketAddress(peer.ip(), there.port()), DEADLINE);
        RpcClient client = calls.client(new InetSocketAddress(peer.ip(), there.callPort()))) {
      step = "read";
      read(connection, there);
      step = "write";
      write(connection, there.address() + word, there.key());
      if (lent.atomics() && there.atomics()) {
        step = "atomic operation";
        swapAndAdd(connection, there.address() + word, there.key());
      }
      step = "send";
      var _ = client.call(PING, DEADLINE);
    } catch (TransferException | RpcException e) {
      throw new CommandException(
          "reaches %s at %s by TCP, but an RDMA %s fails (%s): test with rping; RoCE needs UDP port 4791 and the same MTU everywhere"
              .formatted(peer.host(), peer.ip(), step, e.getMessage()),
          e);
    }
  }

  private void read(Connection connection, AgentCall.LentToken there)
      throws TransferException, InterruptedException {
    RawMemory.fill(local.address(), BYTES, (byte) 0);
    Batch batch = connection.newBatch();
    batch.read(local.address(), local.localKey(), there.address(), there.key(), BYTES);
    connection.execute(batch, DEADLINE);
    byte[] fetched = new byte[token.length];
    RawMemory.get(local.address(), fetched, 0, fetched.length);
    require(Arrays.equals(fetched, token));
  }

  private void write(Connection connection, long word, int key)
      throws TransferException, InterruptedException {
    RawMemory.putLong(cell(0), WRITTEN);
    Batch batch = connection.newBatch();
    batch.write(cell(0), local.localKey(), word, key, Long.BYTES);
    batch.read(cell(1), local.localKey(), word, key, Long.BYTES);
    connection.execute(batch, DEADLINE);
    require(RawMemory.getLong(cell(1)) == WRITTEN);
  }

  /** Some cards return the old value in the other byte order. */
  private void swapAndAdd(Connection connection, long word, int key)
      throws TransferException, InterruptedException {
    Batch batch = connection.newBatch();
    batch.compareAndSwap(cell(2), local.localKey(), word, key, WRITTEN, SWAPPED);
    batch.fetchAndAdd(cell(3), local.localKey(), word, key, 1);
    connection.execute(batch, DEADLINE);
    require(RawMemory.getLong(cell(2)) == WRITTEN && RawMemory.getLong(cell(3)) == SWAPPED);
  }

  private long cell(int number) {
    return local.address() + (long) number * Long.BYTES;
  }

  private static void require(boolean areRight) throws TransferException {
    if (!areRight) {
      throw new TransferException(Reason.REMOTE_ACCESS, "other bytes have arrived");
    }
  }

  @Override
  public void close() {
    closer.close();
  }
}
