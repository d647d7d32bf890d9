package io.regionfs.client;

import io.regionfs.base.model.SocketAddressText;
import io.regionfs.base.model.UserInput;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.ServerSocket;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;

/** Parses addresses of the command line. Of a host with both, the IPv4 address is taken. */
public final class Addresses {
  /** The default port of a node and of a metadata service. The next port is for data. */
  public static final int DEFAULT_PORT = 7470;

  private Addresses() {}

  /** HOST[:PORT] of a service, which is resolved now, or dns:NAME[:PORT]. */
  public static InetSocketAddress service(String text) {
    String stripped = withoutPath(UserInput.strip(text));
    return withDefaultPort(SocketAddressText.named(stripped).orElseGet(() -> parse(stripped)));
  }

  /** NFS and Ceph write HOST:/PATH. */
  private static String withoutPath(String text) {
    if (text.matches(".*:/[^/].*")) {
      throw new IllegalArgumentException(
          "'"
              + text
              + "' names a directory, but a mount shows the whole filesystem: end it with :/ and use mount --bind for the directory");
    }
    return text.replaceFirst(":/$", "");
  }

  public static InetSocketAddress withDefaultPort(InetSocketAddress address) {
    if (address.getPort() != 0) {
      return address;
    }
    return address.isUnresolved()
        ? InetSocketAddress.createUnresolved(address.getHostString(), DEFAULT_PORT)
        : new InetSocketAddress(address.getAddress(), DEFAULT_PORT);
  }

  /**
   * The replicas of a service. One whose name is not known is left out, as one that is down does no
   * harm either: the name of a retired replica must not stop all mounts.
   *
   * @param warnings is told of each name that is left out
   * @throws IllegalArgumentException if an entry is no address, or if no name is known
   */
  public static List<InetSocketAddress> services(List<String> texts, Consumer<String> warnings) {
    List<InetSocketAddress> known = new ArrayList<>();
    List<String> unknown = new ArrayList<>();
    for (String text : texts) {
      try {
        known.add(service(text));
      } catch (UnknownName e) {
        unknown.add(String.valueOf(e.getMessage()));
      }
    }
    if (known.isEmpty() && !unknown.isEmpty()) {
      throw new IllegalArgumentException(String.join("; ", unknown));
    }
    unknown.forEach(
        text -> warnings.accept(text + ": it is left out; correct it or remove it from the list"));
    return known;
  }

  /** The name of a host does not resolve. */
  public static final class UnknownName extends IllegalArgumentException {
    private UnknownName(String host, UnknownHostException cause) {
      super("'" + host + "' is neither an address nor a known host name", cause);
    }
  }

  /**
   * Parses HOST[:PORT], an address to listen at.
   *
   * @return the address; its port is 0 if none was given
   */
  public static InetSocketAddress listen(String text) {
    InetSocketAddress address = parse(UserInput.strip(text));
    if (address.getAddress().isAnyLocalAddress()) {
      throw new IllegalArgumentException(
          "listening at every address is not possible: give the one that the other hosts reach");
    }
    return address;
  }

  /**
   * Parses IP:PORT of an HTTP server. No host is told this address, so it may be 0.0.0.0 or [::].
   */
  public static InetSocketAddress http(String text) {
    InetSocketAddress address = parse(UserInput.strip(text));
    if (address.getPort() == 0) {
      throw new IllegalArgumentException("'" + text + "' is not IP:PORT");
    }
    return address;
  }

  /**
   * An IPv6 address with a port stands in brackets, without one it need not. The port is 0 if there
   * is none.
   */
  private static InetSocketAddress parse(String text) {
    int colon = text.lastIndexOf(':');
    boolean bare = text.endsWith("]") || (text.indexOf(':') != colon && !text.startsWith("["));
    return colon < 0 || bare
        ? new InetSocketAddress(resolve(text), 0)
        : new InetSocketAddress(
            resolve(text.substring(0, colon)), port(text.substring(colon + 1), 1));
  }

  private static InetAddress resolve(String host) {
    if (host.isEmpty()) {
      throw new IllegalArgumentException("'' is not an address or a host name");
    }
    try {
      InetAddress[] all = InetAddress.getAllByName(host);
      return Arrays.stream(all).filter(Inet4Address.class::isInstance).findFirst().orElse(all[0]);
    } catch (UnknownHostException e) {
      throw new UnknownName(host, e);
    }
  }

  private static int port(String text, int least) {
    try {
      int port = Integer.parseInt(text);
      if (port >= least && port <= 65535) {
        return port;
      }
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException("'" + text + "' is not a port number", e);
    }
    throw new IllegalArgumentException(
        "port '" + text + "' is not between " + least + " and 65535");
  }

  /** The address of this host at which the peer can reach it. */
  public static InetAddress towards(InetSocketAddress peer) throws IOException {
    try (DatagramSocket socket = new DatagramSocket()) {
      socket.connect(SocketAddressText.resolve(peer)); // sends nothing: it only asks for the route
      return socket.getLocalAddress();
    } catch (IOException | RuntimeException e) {
      throw new IOException("no route to " + text(peer) + ": " + e.getMessage(), e);
    }
  }

  /** The same for the first of the replicas that has a route. */
  public static InetAddress towards(List<InetSocketAddress> replicas) throws IOException {
    try {
      return towards(replicas.get(0));
    } catch (IOException e) {
      if (replicas.size() == 1) {
        throw e;
      }
      return towards(replicas.subList(1, replicas.size()));
    }
  }

  /** Whether this port and the next one are free now. */
  public static boolean pairIsFree(InetAddress address, int port) {
    return isFree(address, port) && isFree(address, port + 1);
  }

  /** Whether one of this host's interfaces has the address. */
  public static boolean isOfThisHost(InetAddress address) {
    try {
      return NetworkInterface.getByInetAddress(address) != null;
    } catch (SocketException e) {
      return false;
    }
  }

  public static boolean isFree(InetAddress address, int port) {
    try (ServerSocket socket = new ServerSocket(port, 1, address)) {
      return socket.isBound();
    } catch (IOException e) {
      return false;
    }
  }

  public static String text(InetSocketAddress address) {
    return SocketAddressText.of(address);
  }

  /** The name of this host. */
  public static String hostName() throws IOException {
    return Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
  }
}
