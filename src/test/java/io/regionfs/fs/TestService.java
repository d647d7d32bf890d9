package io.regionfs.fs;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.client.Membership;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.client.MetadataClientOptions;
import io.regionfs.metadata.server.LocalLog;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.metadata.server.MetadataService;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.rpc.local.LocalTransport;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A metadata service with the clients "node1" and "node2", for unit tests that build filesystems
 * from fakes and call them from real threads. No lease expires here, and nothing is delegated.
 * Tests of whole nodes use {@code SimulatedCluster}.
 */
@SuppressWarnings("MustBeClosedChecker") // closed in close()
public final class TestService implements AutoCloseable {
  private static final Membership.Load LOAD = new Membership.Load(1000, 400, 1, "none");
  private static final MetadataOptions OPTIONS =
      new MetadataOptions("test", "here", Duration.ofHours(1));

  private final RpcTransport transport;
  private final MetadataService service;
  private final RpcServer server;
  private final Host one;
  private final Host two;

  /** Nodes that neither answer calls nor lend memory. */
  public TestService() throws IOException {
    this(
        new LocalTransport(),
        identity(1, loopback(1), loopback(1)),
        identity(2, loopback(2), loopback(2)));
  }

  /** Closes the transport with itself. */
  TestService(RpcTransport transport, Membership.Identity one, Membership.Identity two)
      throws IOException {
    this.transport = transport;
    MetaReplicaState replicaState = new MetaReplicaState();
    service = LocalLog.service(SystemEnvironment.ofProcess(), OPTIONS, replicaState);
    server = transport.serve(loopback(0), service);
    this.one = new Host(one);
    this.two = new Host(two);
  }

  static Membership.Identity identity(int node, InetSocketAddress rpc, InetSocketAddress data) {
    return new Membership.Identity("node" + node, node, rpc, data, false, false);
  }

  public static InetSocketAddress loopback(int port) {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
  }

  public Metadata metadata(int node) {
    return host(node).metadata;
  }

  public NodeId id(int node) {
    return host(node).membership.node();
  }

  /** Ends the node's membership, and with it all it has open, and lets it join again. */
  void rejoin(int node) {
    leave(node);
    host(node).join();
  }

  /** Ends the node's membership: it is not alive any more. */
  void leave(int node) {
    host(node).membership.close();
  }

  private Host host(int node) {
    return node == 1 ? one : two;
  }

  @Override
  public void close() {
    one.close();
    two.close();
    server.close();
    service.close();
    transport.close();
  }

  private final class Host implements Membership.Listener, AutoCloseable {
    private final Membership.Identity identity;
    private final RpcClient client = transport.client(server.address());
    private final MetadataClient metadata =
        new MetadataClient(
            SystemEnvironment.ofProcess(), List.of(client), MetadataClientOptions.PATIENT);
    private Membership membership;

    Host(Membership.Identity identity) {
      this.identity = identity;
      join();
    }

    private void join() {
      membership = Membership.join(metadata, identity, null);
      membership.start(() -> LOAD, this);
    }

    @Override
    public void dead(List<InodeId> inodes) {}

    @Override
    public CompletableFuture<Void> leaseLost() {
      return CompletableFuture.completedFuture(null);
    }

    @Override
    public void close() {
      membership.close();
      metadata.close();
      client.close();
    }
  }
}
