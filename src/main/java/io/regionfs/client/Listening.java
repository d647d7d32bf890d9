package io.regionfs.client;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.RpcTransport;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;

/** Opens listening ports. If this fails, the message says what to do. */
public final class Listening {
  private Listening() {}

  @MustBeClosed
  public static RpcServer serve(
      RpcTransport transport, InetSocketAddress address, RpcHandler handler) throws IOException {
    try {
      return transport.serve(address, handler);
    } catch (IOException e) {
      throw cannotListen(address, e);
    }
  }

  public static IOException cannotListen(InetSocketAddress address, IOException cause) {
    InetAddress ip = address.getAddress();
    if (!ip.isLoopbackAddress() && !Addresses.isOfThisHost(ip)) {
      return new IOException(
          "cannot listen at "
              + Addresses.text(address)
              + ": it is not an address of this host (give --listen one of 'ip addr')",
          cause);
    }
    return new IOException(
        "cannot listen at "
            + Addresses.text(address)
            + ": "
            + cause.getMessage()
            + " (give another --listen)",
        cause);
  }
}
