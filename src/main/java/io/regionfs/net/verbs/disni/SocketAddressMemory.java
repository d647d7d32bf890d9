package io.regionfs.net.verbs.disni;

import io.regionfs.base.posix.RawMemory;
import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Native memory that holds a socket address: struct sockaddr_in or sockaddr_in6. DiSNI's own code
 * knows only the first, and truncates IPv6 addresses.
 *
 * <pre>
 *  sockaddr_in    0 family (2)   2 port (2)   4 address (4)
 *  sockaddr_in6   0 family (2)   2 port (2)   4 flow (4)   8 address (16)   24 scope (4)
 * </pre>
 *
 * The port and the address are in network byte order, the rest in the processor's.
 */
final class SocketAddressMemory implements AutoCloseable {
  private static final int BYTES = 28;
  private static final short AF_INET = 2;
  private static final short AF_INET6 = 10;
  private static final int PORT = 2;
  private static final int V4_ADDRESS = 4;
  private static final int V6_ADDRESS = 8;
  private static final int V6_SCOPE = 24;

  private final long pointer = RawMemory.allocate(BYTES);

  SocketAddressMemory() {
    RawMemory.fill(pointer, BYTES, (byte) 0);
  }

  /** Where the address is stored. */
  long pointer() {
    return pointer;
  }

  /**
   * Stores an address.
   *
   * @throws IOException if it is the name of an unknown host, or a link-local address without its
   *     interface
   */
  SocketAddressMemory store(InetSocketAddress address) throws IOException {
    byte[] bytes = encode(address);
    RawMemory.put(pointer, bytes, 0, BYTES);
    return this;
  }

  /** Returns the stored address. */
  InetSocketAddress load() throws IOException {
    byte[] bytes = new byte[BYTES];
    RawMemory.get(pointer, bytes, 0, BYTES);
    return decode(bytes);
  }

  static byte[] encode(InetSocketAddress address) throws IOException {
    InetAddress ip = address.getAddress();
    if (ip == null) {
      throw new IOException("unknown host " + address.getHostString());
    }
    boolean v6 = ip instanceof Inet6Address;
    ByteBuffer out = ByteBuffer.allocate(BYTES).order(ByteOrder.nativeOrder());
    out.putShort(0, v6 ? AF_INET6 : AF_INET);
    out.order(ByteOrder.BIG_ENDIAN).putShort(PORT, (short) address.getPort());
    out.position(v6 ? V6_ADDRESS : V4_ADDRESS).put(ip.getAddress());
    if (ip instanceof Inet6Address local && isLinkLocal(ip)) {
      if (local.getScopeId() == 0) {
        String text = ip.getHostAddress();
        throw new IOException(
            text + " is link-local and needs this host's interface, as in " + text + "%eth0");
      }
      out.order(ByteOrder.nativeOrder()).putInt(V6_SCOPE, local.getScopeId());
    }
    return out.array();
  }

  static InetSocketAddress decode(byte[] bytes) throws IOException {
    ByteBuffer in = ByteBuffer.wrap(bytes).order(ByteOrder.nativeOrder());
    boolean v6 = in.getShort(0) == AF_INET6;
    int scope = v6 ? in.getInt(V6_SCOPE) : 0;
    int port = Short.toUnsignedInt(in.order(ByteOrder.BIG_ENDIAN).getShort(PORT));
    byte[] ip = new byte[v6 ? 16 : 4];
    in.position(v6 ? V6_ADDRESS : V4_ADDRESS).get(ip);
    return new InetSocketAddress(
        scope == 0 ? InetAddress.getByAddress(ip) : linkLocal(ip, scope), port);
  }

  /**
   * With the name of its interface, if that has such an address itself: other hosts can have an
   * interface of the same name, but hardly of the same number.
   */
  private static InetAddress linkLocal(byte[] ip, int scope) throws IOException {
    NetworkInterface local = NetworkInterface.getByIndex(scope);
    return local != null && local.inetAddresses().anyMatch(SocketAddressMemory::isLinkLocal)
        ? Inet6Address.getByAddress(null, ip, local)
        : Inet6Address.getByAddress(null, ip, scope);
  }

  private static boolean isLinkLocal(InetAddress ip) {
    return ip instanceof Inet6Address && ip.isLinkLocalAddress();
  }

  @Override
  public void close() {
    RawMemory.free(pointer);
  }
}
