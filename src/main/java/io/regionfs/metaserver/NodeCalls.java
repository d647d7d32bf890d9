package io.regionfs.metaserver;

import io.regionfs.meta.Messages;
import io.regionfs.meta.MetadataProtocol;
import io.regionfs.metaserver.state.Namespace;
import io.regionfs.metaserver.state.Nodes;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.Sender;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcException;
import io.regionfs.rpc.RpcTransport;
import io.regionfs.threads.DaemonThreads;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls nodes for the leader, at the addresses that they gave when they joined. Safe for use by
 * many threads. The caller closes the transport and the replica.
 */
final class NodeCalls implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(NodeCalls.class);

  private final RpcTransport transport;
  private final Replica replica;
  private final Map<InetSocketAddress, RpcClient> clients = new ConcurrentHashMap<>();
  private final Map<InetSocketAddress, RpcClient> readOnlyHosts = new ConcurrentHashMap<>();
  private volatile boolean closed;

  NodeCalls(RpcTransport transport, Replica replica) {
    this.transport = transport;
    this.replica = replica;
  }

  /** Tries once. Null if the node did not answer or is not ready yet. */
  @Nullable Reply call(int node, Request.Builder request, Duration deadline)
      throws InterruptedException {
    try {
      Reply reply = send(node, request, deadline);
      return reply == null || reply.getErrno() == Errno.EAGAIN.code() ? null : reply;
    } catch (RpcException | FsException e) {
      LOG.debug("Node {} does not answer: {}", node, e.getMessage());
      return null;
    }
  }

  /** Null if there is no such node. Another process at its address answers EAGAIN. */
  private @Nullable Reply send(int node, Request.Builder request, Duration deadline)
      throws RpcException, InterruptedException {
    AddNode identity = identity(node);
    if (identity == null || closed) {
      return null;
    }
    InetSocketAddress address = Messages.address(identity.getRpcAddress());
    request.getAddresseeBuilder().setCluster(replica.read(Namespace::clusterId)).setNode(node);
    Request sent = request.setVersion(MetadataProtocol.VERSION).build();
    return client(address, identity.getReadOnly()).call(sent, deadline);
  }

  /**
   * Has a host close the connections of a process's predecessors. Does not wait.
   *
   * @return false if the host may still have some
   */
  CompletableFuture<Boolean> introduce(Sender process, int host, Duration deadline) {
    Request.Builder request =
        Request.newBuilder().setSender(process).setIntroduction(Ping.getDefaultInstance());
    return CompletableFuture.supplyAsync(
        () -> isAnsweredOrGone(host, request, deadline),
        task -> DaemonThreads.start(task, "metadata-fence"));
  }

  /** Any answer will do: an older release cannot do more, and another process has no old peers. */
  private boolean isAnsweredOrGone(int host, Request.Builder request, Duration deadline) {
    try {
      return send(host, request, deadline) != null;
    } catch (RpcException e) {
      return e.nobodyListens();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /** Whether a node's host says that no process serves the node's port. Does not wait. */
  CompletableFuture<Boolean> nobodyListens(AddNode node, Duration deadline) {
    return CompletableFuture.supplyAsync(
        () -> probe(node, deadline), task -> DaemonThreads.start(task, "metadata-probe"));
  }

  /** Uses a new connection: an old one to a host that has lost power would only be silent. */
  private boolean probe(AddNode node, Duration deadline) {
    try (RpcClient client = transport.client(Messages.address(node.getRpcAddress()))) {
      client.call(Request.newBuilder().setPing(Ping.getDefaultInstance()).build(), deadline);
      return false;
    } catch (RpcException e) {
      return e.nobodyListens();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  @SuppressWarnings("MustBeClosedChecker") // closed with this object
  private RpcClient client(InetSocketAddress address, boolean readOnlyHost) {
    return readOnlyHost
        ? readOnlyHosts.computeIfAbsent(address, transport::clientOfReadOnlyHost)
        : clients.computeIfAbsent(address, transport::client);
  }

  private @Nullable AddNode identity(int node) {
    return replica.<@Nullable AddNode>read(
        namespace -> {
          Nodes.@Nullable Member member = namespace.nodes().find(node);
          return member == null ? null : member.identity();
        });
  }

  /** Closes the connections. Calls in progress fail. */
  @Override
  public void close() {
    closed = true;
    clients.values().forEach(RpcClient::close);
    readOnlyHosts.values().forEach(RpcClient::close);
  }
}
