package io.regionfs.daemon;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.client.Addresses;
import io.regionfs.client.Listening;
import io.regionfs.client.PortClaim;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Optional;

/**
 * A node's two listening ports: one for calls, and the next one for one-sided access to its memory.
 */
record Ports(RpcServer calls, FabricListener memory) implements AutoCloseable {
  private static final int MOST_TRIED = 64;

  /**
   * Opens the two ports, beginning with this one. For 0, it takes the first free pair from the
   * default port on.
   *
   * @throws IOException if this fails; the message says what to do
   */
  @MustBeClosed
  static Ports open(
      RpcTransport transport, Fabric fabric, InetAddress address, int port, RpcHandler handler)
      throws IOException {
    if (port != 0) {
      return openPair(transport, fabric, address, port, handler);
    }
    IOException last = new IOException("no free port");
    for (int i = 0; i < MOST_TRIED; i++) {
      int tried = Addresses.DEFAULT_PORT + 2 * i;
      Optional<PortClaim> free = PortClaim.of(address, tried);
      if (free.isPresent()) {
        try (PortClaim claim = free.get()) {
          return openPair(transport, fabric, address, claim.port(), handler);
        } catch (IOException e) {
          last = e; // taken meanwhile
        }
      }
    }
    throw last;
  }

  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // closed by the result, or here
  private static Ports openPair(
      RpcTransport transport, Fabric fabric, InetAddress address, int port, RpcHandler handler)
      throws IOException {
    InetSocketAddress memory = new InetSocketAddress(address, port + 1);
    RpcServer calls = Listening.serve(transport, new InetSocketAddress(address, port), handler);
    try {
      return new Ports(calls, fabric.listen(memory));
    } catch (IOException e) {
      calls.close();
      throw Listening.cannotListen(memory, e);
    }
  }

  /** The port for memory is closed first, because peers have keys to the memory. */
  @Override
  public void close() {
    memory.close();
    calls.close();
  }
}
