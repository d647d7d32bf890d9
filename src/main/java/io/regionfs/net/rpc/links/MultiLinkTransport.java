package io.regionfs.net.rpc.links;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.SocketAddressText;
import io.regionfs.base.threads.Environment;
import io.regionfs.net.rpc.ClusterMember;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.NodeInfo;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The transport of a host with several addresses. Its servers listen at all of them, and name them
 * in each reply. Callers name a peer by its first address; the further ones are learnt from its
 * replies and from lists of nodes. Thread-safe.
 */
@SuppressWarnings("MustBeClosedChecker") // the results close their parts
public final class MultiLinkTransport implements RpcTransport {
  private static final Logger LOG = LoggerFactory.getLogger(MultiLinkTransport.class);

  final Environment environment;
  private final List<RpcTransport> transports;
  private final List<InetAddress> further;

  /** Only those with further addresses. */
  private final Map<InetSocketAddress, PeerLinks> peers = new ConcurrentHashMap<>();

  private final Function<String, InetSocketAddress> parser;

  /**
   * @param transports one for each link; closed with this object
   * @param further the addresses of all links but the first
   * @param parser reads the addresses in a list of nodes
   */
  public MultiLinkTransport(
      Environment environment,
      List<RpcTransport> transports,
      List<InetAddress> further,
      Function<String, InetSocketAddress> parser) {
    this.environment = environment;
    this.transports = List.copyOf(transports);
    this.further = List.copyOf(further);
    this.parser = parser;
  }

  /** Addresses as messages carry them. */
  public static List<ByteString> encode(List<InetAddress> ips) {
    return ips.stream().map(ip -> ByteString.copyFrom(ip.getAddress())).toList();
  }

  RpcTransport over(int link) {
    return transports.get(link);
  }

  @Nullable PeerLinks linksTo(InetSocketAddress peer) {
    return peers.get(peer);
  }

  @Override
  public void learn(InetSocketAddress peer, List<ByteString> furtherIps) {
    PeerLinks known = peers.get(peer);
    if (known == null ? furtherIps.isEmpty() : known.ips.equals(furtherIps)) {
      return;
    }
    try {
      PeerLinks old =
          furtherIps.isEmpty()
              ? peers.remove(peer)
              : peers.put(peer, new PeerLinks(environment, transports, peer, furtherIps));
      if (old != null) {
        old.close();
      }
    } catch (UnknownHostException e) {
      LOG.debug("{} names a further address that is none", peer, e);
    }
  }

  void learnNodes(Reply reply) {
    for (NodeInfo node : reply.getNodes().getNodesList()) {
      if (node.getAlive()) { // another node may have the address of a dead one
        learn(parser.apply(node.getRpcAddress()), node.getFurtherIpsList());
      }
    }
  }

  @Override
  public RpcClient learningFrom(RpcClient service) {
    return new RpcClient() {
      @Override
      public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
          throws RpcException, InterruptedException {
        Reply reply = service.call(request, deadline, abandoned);
        learnNodes(reply);
        return reply;
      }

      @Override
      public void hangUp() {
        service.hangUp();
      }

      @Override
      public void close() {
        service.close();
      }
    };
  }

  @Override
  public Route routeTo(InetSocketAddress peer, Duration deadline) throws InterruptedException {
    PeerLinks links = peers.get(peer);
    if (links == null) {
      return over(0).routeTo(peer, deadline);
    }
    var _ = environment.await(links.check(false), deadline);
    return links.route();
  }

  @Override
  public RpcClient client(InetSocketAddress peer) {
    return new FailOverClient(this, peer, false);
  }

  @Override
  public RpcClient clientOfReadOnlyHost(InetSocketAddress peer) {
    return new FailOverClient(this, peer, true);
  }

  @Override
  public RpcClient clientOver(int link, InetSocketAddress address) {
    return over(link).client(address);
  }

  @Override
  public void joinedAs(ClusterMember self) {
    transports.forEach(one -> one.joinedAs(self));
  }

  @Override
  public @Nullable ClusterMember member() {
    return over(0).member();
  }

  @Override
  public RpcServer serve(InetSocketAddress listen, RpcHandler handler) throws IOException {
    List<ByteString> ips = encode(further);
    RpcHandler naming = (request, responder) -> handler.handle(request, new Naming(responder, ips));
    Servers all = new Servers(new ArrayList<>(List.of(over(0).serve(listen, naming))));
    for (InetAddress ip : further) {
      InetSocketAddress address = new InetSocketAddress(ip, all.address().getPort());
      try {
        all.byLink.add(over(all.byLink.size()).serve(address, naming));
      } catch (IOException e) {
        all.close();
        throw new IOException(
            "at " + SocketAddressText.of(address) + " of --also-listen: " + e.getMessage(), e);
      }
    }
    return all;
  }

  private record Servers(List<RpcServer> byLink) implements RpcServer {
    @Override
    public InetSocketAddress address() {
      return byLink.get(0).address();
    }

    @Override
    public void close() {
      byLink.forEach(RpcServer::close);
    }
  }

  private record Naming(RpcResponder caller, List<ByteString> ips) implements RpcResponder {
    @Override
    public void reply(Reply reply) {
      caller.reply(reply.toBuilder().clearFurtherIps().addAllFurtherIps(ips).build());
    }

    @Override
    public boolean isToReadOnlyHost() {
      return caller.isToReadOnlyHost();
    }
  }

  @Override
  public void close() {
    transports.forEach(RpcTransport::close);
  }
}
