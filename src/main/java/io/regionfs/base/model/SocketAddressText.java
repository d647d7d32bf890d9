package io.regionfs.base.model;

import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Addresses as text: IP:PORT, with an IPv6 address in brackets, as in URLs. A metadata replica may
 * also be dns:NAME:PORT. Such an address stays unresolved, and is looked up for each connection.
 */
public final class SocketAddressText {
  public static final String BY_NAME = "dns:";

  /** The letter tells a name from an IPv4 address. */
  public static final String HOST_NAME = "[a-z0-9.-]*[a-z][a-z0-9.-]*";

  private static final Pattern NAMED =
      Pattern.compile(BY_NAME + "(" + HOST_NAME + ")(?::([1-9]\\d{0,4}))?");

  private SocketAddressText() {}

  /** Reads dns:NAME[:PORT]; empty for other text. The port is 0 if there is none. */
  public static Optional<InetSocketAddress> named(String text) {
    Matcher parts = NAMED.matcher(text.toLowerCase(Locale.ROOT));
    if (!parts.matches()) {
      return Optional.empty();
    }
    int port = parts.group(2) == null ? 0 : Integer.parseInt(parts.group(2));
    return Optional.of(InetSocketAddress.createUnresolved(parts.group(1), port));
  }

  /** Where the address leads now. */
  public static InetSocketAddress resolve(InetSocketAddress address) throws UnknownHostException {
    return address.isUnresolved()
        ? new InetSocketAddress(InetAddress.getByName(address.getHostString()), address.getPort())
        : address;
  }

  public static String of(InetSocketAddress address) {
    InetAddress ip = address.getAddress();
    return (ip == null ? BY_NAME + address.getHostString() : of(ip)) + ":" + address.getPort();
  }

  /** The address as it stands before a port. */
  public static String of(InetAddress ip) {
    return ip instanceof Inet6Address ? "[" + ip.getHostAddress() + "]" : ip.getHostAddress();
  }
}
