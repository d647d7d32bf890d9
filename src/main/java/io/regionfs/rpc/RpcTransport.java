package io.regionfs.rpc;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.model.NodeId;
import io.regionfs.proto.Addressee;
import io.regionfs.proto.Request;
import java.io.IOException;
import java.net.InetSocketAddress;
import org.jspecify.annotations.Nullable;

/** A way for processes to call each other. */
public interface RpcTransport extends AutoCloseable {
  /**
   * The largest serialised request or reply that is sent in one piece, in bytes, with its envelope.
   * Frequent calls should stay below it.
   */
  int MAX_MESSAGE_BYTES = 32 << 10;

  /**
   * The largest serialised request or reply, in bytes. For anything larger, the caller gets an
   * error at once.
   */
  int MAX_CALL_BYTES = 1 << 20;

  /** Makes a client for the peer at this address. It connects with the first call. */
  @MustBeClosed
  RpcClient client(InetSocketAddress peer);

  /** The same for the peer on a read-only host, which knows another secret. */
  @MustBeClosed
  default RpcClient clientOfReadOnlyHost(InetSocketAddress peer) {
    return client(peer);
  }

  /** From now on, clients say who calls. A transport within one process has no need to. */
  default void joinedAs(ClusterMember self) {}

  /** Null until this process has joined a cluster. */
  default @Nullable ClusterMember member() {
    return null;
  }

  /** Makes a client for a node of this process's cluster, as {@link AddressedClient} describes. */
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // closed with the result
  default RpcClient clientOf(NodeId node, InetSocketAddress address, boolean readOnlyHost) {
    ClusterMember self = member();
    Addressee.Builder addressee =
        Addressee.newBuilder().setCluster(self == null ? "" : self.cluster()).setNode(node.value());
    return new AddressedClient(
        readOnlyHost ? clientOfReadOnlyHost(address) : client(address),
        Request.newBuilder().setAddressee(addressee).build());
  }

  /** Starts a server at this address. Port 0 takes a free port. */
  @MustBeClosed
  RpcServer serve(InetSocketAddress listen, RpcHandler handler) throws IOException;

  /** Closes the clients and servers that are still open. */
  @Override
  void close();
}
