package io.regionfs.client;

import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A pair of TCP ports that no other process of RegionFS chooses or probes, whoever its user is. The
 * claim is the UDP port with the first number. So it can stay while another process opens the TCP
 * ports, and ends with its own process. Nothing is sent or received there.
 */
public final class PortClaim implements AutoCloseable {
  private static final int MOST_PAIRS = 512;

  private final DatagramSocket socket;

  private PortClaim(DatagramSocket socket) {
    this.socket = socket;
  }

  /** The first pair from this port on that is free at all addresses; empty: there is none. */
  public static List<PortClaim> from(List<InetAddress> addresses, int first) {
    for (int port = first; port < first + 2 * MOST_PAIRS; port += 2) {
      List<PortClaim> claims = new ArrayList<>();
      for (InetAddress address : addresses) {
        of(address, port).ifPresent(claims::add);
      }
      if (claims.size() == addresses.size()) {
        return List.copyOf(claims);
      }
      claims.forEach(PortClaim::close);
    }
    return List.of();
  }

  /** Empty if this pair is claimed or in use. */
  public static Optional<PortClaim> of(InetAddress address, int port) {
    try {
      DatagramSocket socket = new DatagramSocket(port, address);
      // Not earlier: the probe binds the ports, which could keep their owner from doing so.
      if (Addresses.pairIsFree(address, port)) {
        return Optional.of(new PortClaim(socket));
      }
      socket.close();
      return Optional.empty();
    } catch (SocketException e) {
      return Optional.empty();
    }
  }

  public int port() {
    return socket.getLocalPort();
  }

  @Override
  public void close() {
    socket.close();
  }
}
