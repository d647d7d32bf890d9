package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.util.Endpoint;
import io.regionfs.base.model.SocketAddressText;
import io.regionfs.proto.ReplicaAddress;
import java.net.InetSocketAddress;
import java.util.regex.Pattern;

/**
 * Converts between replicas and the engine's names for them. A name contains the replica's id. So
 * the voters in the log and in snapshots show which ids exist, and a replica with a new id at an
 * old address is a different one.
 */
final class PeerNames {
  /**
   * The address in the name of a replica that stays alone. It is not used, and does not change when
   * the host's address does.
   */
  private static final PeerId NOWHERE = new PeerId("127.0.0.1", 1);

  private static final Pattern COLON_IN_BRACKETS = Pattern.compile(":(?=[^\\[]*])");
  private static final String ESCAPED_COLON = ";";

  private PeerNames() {}

  /** Hides the colons of an IPv6 address in a snapshot's URI, which the engine splits at each. */
  static String escaped(String uri) {
    return COLON_IN_BRACKETS.matcher(uri).replaceAll(ESCAPED_COLON);
  }

  /** Undoes {@link #escaped} for the address that the engine has read from the URI. */
  static Endpoint unescaped(Endpoint peer) {
    return new Endpoint(peer.getIp().replace(ESCAPED_COLON, ":"), peer.getPort());
  }

  static PeerId self(RaftOptions options) {
    return options.role() == RaftOptions.Role.HERMIT
        ? new PeerId(NOWHERE.getEndpoint(), options.id())
        : peer(options.id(), ownAddress(options));
  }

  static InetSocketAddress ownAddress(RaftOptions options) {
    InetSocketAddress own = options.replicas().get(options.id());
    if (own == null) {
      throw new AssertionError("checked when the options were made");
    }
    return own;
  }

  static PeerId peer(int id, InetSocketAddress calls) {
    String host =
        calls.isUnresolved() ? calls.getHostString() : SocketAddressText.of(calls.getAddress());
    return new PeerId(host, calls.getPort() + RaftOptions.ENGINE_PORT_OFFSET, id);
  }

  static int id(PeerId peer) {
    return peer.getIdx();
  }

  /** The address where a replica answers calls, as a {@link SocketAddressText}. */
  static String address(PeerId peer, RaftOptions options) {
    if (peer.getEndpoint().equals(NOWHERE.getEndpoint())) {
      return SocketAddressText.of(ownAddress(options));
    }
    String prefix =
        peer.getIp().matches(SocketAddressText.HOST_NAME) ? SocketAddressText.BY_NAME : "";
    return prefix + peer.getIp() + ":" + (peer.getPort() - RaftOptions.ENGINE_PORT_OFFSET);
  }

  static ReplicaAddress message(PeerId peer, RaftOptions options) {
    return ReplicaAddress.newBuilder().setId(id(peer)).setAddress(address(peer, options)).build();
  }
}
