package io.regionfs.net.verbs.soft;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.charset.StandardCharsets;

/**
 * Stream sockets as descriptors, always non-blocking. The caller owns the descriptor. They are IPv6
 * sockets, which reach IPv4 addresses, too, unless the kernel has no IPv6. Source: ipv6(7).
 */
final class TcpSocket {
  static final int SHUT_WR = 1;
  static final int SHUT_RDWR = 2;
  private static final int SOL_SOCKET = 1;
  private static final int SO_REUSEADDR = 2;
  private static final int SO_ERROR = 4;
  private static final int SO_LINGER = 13;
  private static final int IPPROTO_TCP = 6;
  private static final int TCP_NODELAY = 1;
  private static final int TCP_CONGESTION = 13;
  private static final int TCP_USER_TIMEOUT = 18;
  private static final int AF_INET6 = 10;
  private static final int IPPROTO_IPV6 = 41;
  private static final int IPV6_V6ONLY = 26;
  private static final int ADDRESS_BYTES = 28;
  private static final int IP6_AT = 8;
  private static final int SCOPE_AT = 24;
  private static final LibC C = LibC.INSTANCE;
  private static final boolean IP6 = hasIp6();

  private TcpSocket() {}

  private static boolean hasIp6() {
    int fd = C.socket(AF_INET6, LibC.SOCK_STREAM | LibC.SOCK_CLOEXEC, 0);
    if (fd >= 0) {
      C.close(fd);
    }
    return fd >= 0;
  }

  static int open() throws IOException {
    int type = LibC.SOCK_STREAM | LibC.SOCK_CLOEXEC | LibC.SOCK_NONBLOCK;
    int fd = check(C.socket(IP6 ? AF_INET6 : LibC.AF_INET, type, 0), "socket");
    if (IP6) {
      option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
    }
    return fd;
  }

  /** Checks that this device can reach the address. */
  static InetSocketAddress reachable(SocketAddress address) throws IOException {
    if (address instanceof InetSocketAddress inet
        && (inet.getAddress() instanceof Inet4Address || (IP6 && !inet.isUnresolved()))) {
      return inet;
    }
    throw new IOException("this host reaches IPv4 addresses only: " + address);
  }

  static void bind(int fd, InetSocketAddress address) throws IOException {
    option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    long raw = toRaw(address);
    try {
      check(C.bind(fd, raw, ADDRESS_BYTES), "bind to " + address);
    } finally {
      RawMemory.free(raw);
    }
  }

  static void listen(int fd, int backlog) throws IOException {
    check(C.listen(fd, backlog), "listen");
  }

  /** The next waiting connection, or −1. */
  static int accept(int fd) {
    return C.accept4(fd, 0, 0, LibC.SOCK_CLOEXEC | LibC.SOCK_NONBLOCK);
  }

  /** Connects; returns errno, 0 for success. */
  static int connect(int fd, InetSocketAddress address, int timeoutMillis) throws IOException {
    long raw = toRaw(address);
    try {
      if (C.connect(fd, raw, ADDRESS_BYTES) == 0) {
        return 0;
      }
      int errno = LibC.errno();
      if (errno != Errno.EINPROGRESS.code()) {
        return errno;
      }
      if (!await(fd, LibC.POLLOUT, timeoutMillis)) {
        return 110;
      }
      RawMemory.putInt(raw, 0);
      RawMemory.putInt(raw + 4, 4);
      check(C.getsockopt(fd, SOL_SOCKET, SO_ERROR, raw, raw + 4), "getsockopt");
      return RawMemory.getInt(raw);
    } finally {
      RawMemory.free(raw);
    }
  }

  /** Waits until the socket is ready or has failed; false after the timeout. */
  static boolean await(int fd, int events, int timeoutMillis) {
    long deadline = System.nanoTime() + timeoutMillis * 1_000_000L;
    long raw = RawMemory.allocate(8);
    try {
      for (; ; ) {
        long left = Math.max(0, (deadline - System.nanoTime() + 999_999) / 1_000_000);
        RawMemory.putInt(raw, fd);
        RawMemory.putInt(raw + 4, events);
        int ready = C.poll(raw, 1, (int) left);
        if (ready > 0) {
          return true;
        }
        if (ready == 0 || LibC.errno() != Errno.EINTR.code()) {
          return false;
        }
      }
    } finally {
      RawMemory.free(raw);
    }
  }

  /**
   * Sets the options of a connection: small frames are sent at once, and the connection ends if the
   * peer acknowledges nothing within the timeout.
   *
   * <p>Some hosts use BBR for all connections. BBR spreads packets over time, at the rate that it
   * has seen before. A connection of this device sends bursts with pauses between them, so BBR
   * never sees how fast the network is: reads and writes of 1 MiB reached half the throughput.
   */
  static void tune(int fd, int peerTimeoutMillis) throws IOException {
    option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, peerTimeoutMillis);
    if (!useCongestionControl(fd, "cubic")) {
      // Some hosts allow only this one to users without privileges. Else the host's choice stays.
      var _ = useCongestionControl(fd, "reno");
    }
  }

  private static boolean useCongestionControl(int fd, String name) {
    byte[] text = name.getBytes(StandardCharsets.US_ASCII);
    long raw = RawMemory.allocate(text.length);
    try {
      RawMemory.put(raw, text, 0, text.length);
      return C.setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, raw, text.length) == 0;
    } finally {
      RawMemory.free(raw);
    }
  }

  /**
   * Closes the socket with a reset. The peer sees a failure, and the kernel keeps nothing of the
   * connection.
   */
  static void reset(int fd) {
    resetWhenClosed(fd);
    C.close(fd);
  }

  /** Has the kernel discard what is not sent yet when the socket is closed, also by a crash. */
  static void resetWhenClosed(int fd) {
    long raw = RawMemory.allocate(8);
    RawMemory.putInt(raw, 1);
    RawMemory.putInt(raw + 4, 0);
    C.setsockopt(fd, SOL_SOCKET, SO_LINGER, raw, 8);
    RawMemory.free(raw);
  }

  /** Whether the connection has been reset. What had arrived before can still be read then. */
  static boolean isReset(int fd) {
    return await(fd, 0, 0);
  }

  /**
   * Sends a short message on a new socket, whose buffer is empty. Returns whether all of it was
   * sent.
   */
  static boolean sendAll(int fd, byte[] message) {
    long raw = RawMemory.allocate(message.length);
    try {
      RawMemory.put(raw, message, 0, message.length);
      return C.send(fd, raw, message.length, LibC.MSG_NOSIGNAL) == message.length;
    } finally {
      RawMemory.free(raw);
    }
  }

  static InetSocketAddress localAddress(int fd) throws IOException {
    return address(fd, true);
  }

  static InetSocketAddress peerAddress(int fd) throws IOException {
    return address(fd, false);
  }

  private static InetSocketAddress address(int fd, boolean local) throws IOException {
    long raw = RawMemory.allocate(ADDRESS_BYTES + 8);
    try {
      RawMemory.putInt(raw + ADDRESS_BYTES, ADDRESS_BYTES);
      int result =
          local
              ? C.getsockname(fd, raw, raw + ADDRESS_BYTES)
              : C.getpeername(fd, raw, raw + ADDRESS_BYTES);
      check(result, "socket address");
      boolean ip6 = RawMemory.getShort(raw) == AF_INET6;
      byte[] ip = new byte[ip6 ? 16 : 4];
      RawMemory.get(raw + (ip6 ? IP6_AT : 4), ip, 0, ip.length);
      int port = Short.reverseBytes(RawMemory.getShort(raw + 2)) & 0xffff;
      // Java makes an Inet4Address of a mapped one.
      return new InetSocketAddress(InetAddress.getByAddress(ip), port);
    } finally {
      RawMemory.free(raw);
    }
  }

  private static long toRaw(InetSocketAddress address) {
    long raw = RawMemory.allocate(ADDRESS_BYTES);
    RawMemory.fill(raw, ADDRESS_BYTES, (byte) 0);
    RawMemory.putShort(raw, (short) (IP6 ? AF_INET6 : LibC.AF_INET));
    RawMemory.putShort(raw + 2, Short.reverseBytes((short) address.getPort()));
    byte[] ip = address.getAddress().getAddress();
    if (!IP6) {
      RawMemory.put(raw + 4, ip, 0, ip.length);
      return raw;
    }
    if (address.getAddress() instanceof Inet6Address six) {
      RawMemory.putInt(raw + SCOPE_AT, six.getScopeId());
    } else if (!address.getAddress().isAnyLocalAddress()) {
      RawMemory.putShort(raw + IP6_AT + 10, (short) -1); // ::ffff:a.b.c.d
    }
    RawMemory.put(raw + IP6_AT + 16 - ip.length, ip, 0, ip.length);
    return raw;
  }

  private static void option(int fd, int level, int name, int value) throws IOException {
    long raw = RawMemory.allocate(4);
    try {
      RawMemory.putInt(raw, value);
      check(C.setsockopt(fd, level, name, raw, 4), "setsockopt");
    } finally {
      RawMemory.free(raw);
    }
  }

  static int check(int result, String what) throws IOException {
    if (result < 0) {
      int errno = LibC.errno();
      throw new IOException(what + ": errno " + errno + describe(errno));
    }
    return result;
  }

  static String describe(int errno) {
    return switch (errno) {
      case 13 -> " (permission denied)";
      case 24 -> " (too many open files)";
      case 98 -> " (address already in use)";
      case 99 -> " (no such local address)";
      case 101 -> " (network is unreachable)";
      case 110 -> " (timed out)";
      case 111 -> " (connection refused)";
      case 113 -> " (no route to host)";
      default -> "";
    };
  }
}
