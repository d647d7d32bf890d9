package io.regionfs.metadata.server.term;

import io.regionfs.metadata.ProtoConversions;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A replica's connections to nodes. They outlast its terms. Its methods wait, and are for any
 * thread but those of the event loop. The caller closes the transport.
 */
public final class NodeClients implements AutoCloseable {
  private final RpcTransport transport;
  private final Map<InetSocketAddress, RpcClient> clients = new ConcurrentHashMap<>();
  private final Map<InetSocketAddress, RpcClient> readOnlyHosts = new ConcurrentHashMap<>();
  private volatile boolean closed;

  public NodeClients(RpcTransport transport) {
    this.transport = transport;
  }

  /** Calls a node at the address that it gave when it joined. */
  @SuppressWarnings("MustBeClosedChecker") // closed with this object
  Reply call(AddNode node, Request request, Duration deadline)
      throws RpcException, InterruptedException {
    if (closed) {
      throw new RpcException(RpcException.Outcome.NOT_SENT, "the service is closed");
    }
    InetSocketAddress address = ProtoConversions.address(node.getRpcAddress());
    transport.learn(address, node.getFurtherIpsList());
    RpcClient client =
        node.getReadOnly()
            ? readOnlyHosts.computeIfAbsent(address, transport::clientOfReadOnlyHost)
            : clients.computeIfAbsent(address, transport::client);
    return client.call(request, deadline);
  }

  /** Calls a replica of the service. */
  @SuppressWarnings("MustBeClosedChecker") // closed with this object
  Reply call(InetSocketAddress replica, Request request, Duration deadline)
      throws RpcException, InterruptedException {
    if (closed) {
      throw new RpcException(RpcException.Outcome.NOT_SENT, "the service is closed");
    }
    return clients.computeIfAbsent(replica, transport::client).call(request, deadline);
  }

  /** Uses a new connection: an old one to a host that has lost power would only be silent. */
  Reply ping(AddNode node, Duration deadline) throws RpcException, InterruptedException {
    try (RpcClient client = transport.client(ProtoConversions.address(node.getRpcAddress()))) {
      return client.call(Request.newBuilder().setPing(Ping.getDefaultInstance()).build(), deadline);
    }
  }

  /** Closes the connections. Calls in progress fail. */
  @Override
  public void close() {
    closed = true;
    clients.values().forEach(RpcClient::close);
    readOnlyHosts.values().forEach(RpcClient::close);
  }
}
