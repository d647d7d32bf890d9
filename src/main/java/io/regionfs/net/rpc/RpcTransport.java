package io.regionfs.net.rpc;

import com.google.errorprone.annotations.MustBeClosed;
import com.google.protobuf.ByteString;
import io.regionfs.base.model.NodeId;
import io.regionfs.proto.Addressee;
import io.regionfs.proto.Request;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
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

  /**
   * The ways to a peer.
   *
   * @param further its further addresses, as far as this host has a link to them
   * @param link the one that works: 0 for the peer's first address, else from 1 in {@code further}
   */
  record Route(List<InetAddress> further, int link) {
    /** This address of the peer, and the same port of its further ones. */
    public List<InetSocketAddress> beside(InetSocketAddress first) {
      return Stream.concat(
              Stream.of(first),
              further.stream().map(ip -> new InetSocketAddress(ip, first.getPort())))
          .toList();
    }
  }

  /** If there are several links to the peer, looks for one that works, for at most this time. */
  default Route routeTo(InetSocketAddress peer, Duration deadline) throws InterruptedException {
    return new Route(List.of(), 0);
  }

  /**
   * Makes a client that keeps to one link.
   *
   * @param address the peer's on that link
   */
  @MustBeClosed
  default RpcClient clientOver(int link, InetSocketAddress address) {
    return client(address);
  }

  /** Notes the further addresses of a peer, as messages carry them. */
  default void learn(InetSocketAddress peer, List<ByteString> furtherIps) {}

  /** Returns a client from whose lists of nodes this transport learns, as it does from its own. */
  default RpcClient learningFrom(RpcClient service) {
    return service;
  }

  /** Starts a server at this address. Port 0 takes a free port. */
  @MustBeClosed
  RpcServer serve(InetSocketAddress listen, RpcHandler handler) throws IOException;

  /** Closes the clients and servers that are still open. */
  @Override
  void close();
}
