package io.regionfs.net.verbs.device;

import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The RDMA devices below /sys/class/infiniband, with the interfaces and addresses that they serve.
 * A device serves an interface in these cases:
 *
 * <ul>
 *   <li>The interface is in the GID table of one of the device's ports.
 *   <li>The interface belongs to the same piece of hardware. This counts for IPoIB, and for iWARP
 *       if the GID table names no interface, as before Linux 6.5.
 *   <li>The interface is a bond of interfaces of the second kind.
 * </ul>
 *
 * <p>Source: Documentation/ABI/stable/sysfs-class-infiniband of Linux. Where these files do not
 * decide, binding the address shows which device serves it.
 *
 * @param root the directory to use as / (tests have their own)
 * @param addresses of each of this host's interfaces, IPv4 first
 */
public record RdmaDevices(Path root, Map<String, List<InetAddress>> addresses) {
  private static final String CLASS = "sys/class/infiniband";
  private static final String IWARP_NODE = "RNIC";
  private static final String LOWER = "lower_";

  /** PPP, IPIP, IPv6 tunnels, SIT, GRE, and those without a header. Source: linux/if_arp.h. */
  private static final Set<String> TUNNEL_TYPES =
      Set.of("512", "768", "769", "776", "778", "823", "65534");

  private static final Set<String> TUNNELS_OF_ETHERNET = Set.of("DEVTYPE=vxlan", "DEVTYPE=geneve");

  public RdmaDevices {
    addresses = Map.copyOf(addresses);
  }

  public static RdmaDevices ofThisHost() throws SocketException {
    Map<String, List<InetAddress>> addresses = new TreeMap<>();
    for (NetworkInterface one : Collections.list(NetworkInterface.getNetworkInterfaces())) {
      addresses.put(one.getName(), addressesOf(one));
      Collections.list(one.getSubInterfaces())
          .forEach(alias -> addresses.put(alias.getName(), addressesOf(alias)));
    }
    return new RdmaDevices(Path.of("/"), addresses);
  }

  private static List<InetAddress> addressesOf(NetworkInterface one) {
    return Collections.list(one.getInetAddresses()).stream()
        .map(RdmaDevices::withoutNeedlessScope)
        .sorted(Comparator.comparing(address -> address instanceof Inet6Address))
        .toList();
  }

  /** Java names the interface in all IPv6 addresses, but only link-local ones need it. */
  private static InetAddress withoutNeedlessScope(InetAddress address) {
    try {
      return address.isLinkLocalAddress()
          ? address
          : InetAddress.getByAddress(address.getAddress());
    } catch (UnknownHostException e) {
      throw new IllegalStateException(e); // only for addresses of a wrong length
    }
  }

  /** The names of the devices without reliable connections, such as EFA and usNIC. */
  public List<String> unsupported() throws IOException {
    return names(root.resolve(CLASS)).stream().filter(name -> !hasConnections(name)).toList();
  }

  private boolean hasConnections(String device) {
    String type = word(root.resolve(CLASS).resolve(device).resolve("node_type"));
    return !type.equals("unspecified") && !type.startsWith("usNIC");
  }

  /**
   * The speed of an interface; 0: unknown. Linux reports 10 Gbit/s for each tun, veth and bridge,
   * so an interface without a card counts only for the cards beneath it, as a bond or a VLAN does.
   */
  public int megabitsOf(String networkInterface) throws IOException {
    Path link = root.resolve("sys/class/net").resolve(networkInterface);
    String speed = line(link.resolve("speed"));
    int reported = speed.matches("\\d{1,8}") ? Integer.parseInt(speed) : 0;
    if (Files.exists(link.resolve("device"))) {
      return reported;
    }
    int beneath = 0;
    for (String name : names(link)) {
      beneath += name.startsWith(LOWER) ? megabitsOf(name.substring(LOWER.length())) : 0;
    }
    return Math.min(reported, beneath);
  }

  /** Whether an interface wraps its packets in those of another network, as that of a VPN does. */
  public boolean isTunnel(String networkInterface) {
    Path link = root.resolve("sys/class/net").resolve(networkInterface);
    return Files.exists(link.resolve("tun_flags"))
        || TUNNEL_TYPES.contains(line(link.resolve("type")))
        || line(link.resolve("uevent")).lines().anyMatch(TUNNELS_OF_ETHERNET::contains);
  }

  /** A port's rate reads "400 Gb/sec (4X NDR)". On Ethernet the kernel only approximates it. */
  private int megabitsOf(Path port, boolean ethernet, Set<String> interfaces) throws IOException {
    int speed = 0;
    for (String networkInterface : ethernet ? interfaces : Set.<String>of()) {
      speed = Math.max(speed, megabitsOf(networkInterface));
    }
    String rate = line(port.resolve("rate")).split(" ", -1)[0];
    return speed == 0 && rate.matches("\\d{1,5}(\\.\\d)?")
        ? (int) (1000 * Double.parseDouble(rate))
        : speed;
  }

  /** All devices that RegionFS supports, by name. */
  public List<RdmaDevice> all() throws IOException {
    List<RdmaDevice> devices = new ArrayList<>();
    Map<String, String> nodes = nodes();
    for (String name : names(root.resolve(CLASS))) {
      if (!hasConnections(name)) {
        continue;
      }
      Path directory = root.resolve(CLASS).resolve(name);
      boolean iwarp = word(directory.resolve("node_type")).equals(IWARP_NODE);
      Set<String> siblings = names(directory.resolve("device/net"));
      List<RdmaPort> ports = new ArrayList<>();
      for (String number : names(directory.resolve("ports"))) {
        ports.add(port(directory.resolve("ports"), number, iwarp, siblings));
      }
      devices.add(new RdmaDevice(name, nodes.getOrDefault(name, ""), ports));
    }
    return devices;
  }

  /**
   * The bond that contains this interface, and has the addresses in its place. Empty if there is
   * none.
   */
  private String bondOf(String networkInterface) throws IOException {
    Path bonds = root.resolve("sys/class/net/bonding_masters");
    for (String bond : line(bonds).split(" ", -1)) {
      Path slaves = root.resolve("sys/class/net").resolve(bond).resolve("bonding/slaves");
      if (!bond.isEmpty() && List.of(line(slaves).split(" ", -1)).contains(networkInterface)) {
        return bond;
      }
    }
    return "";
  }

  private RdmaPort port(Path ports, String number, boolean iwarp, Set<String> siblings)
      throws IOException {
    Path directory = ports.resolve(number);
    boolean ethernet = line(directory.resolve("link_layer")).equals("Ethernet");
    Set<String> interfaces = new LinkedHashSet<>();
    Path table = directory.resolve("gid_attrs/ndevs");
    for (String index : names(table)) {
      interfaces.add(line(table.resolve(index)));
    }
    interfaces.remove("");
    if (!ethernet || (iwarp && interfaces.isEmpty())) {
      for (String sibling : siblings) {
        interfaces.add(sibling);
        interfaces.add(bondOf(sibling));
      }
      interfaces.remove("");
    }
    return new RdmaPort(
        Integer.parseInt(number),
        word(directory.resolve("state")),
        iwarp ? "iWARP" : ethernet ? "RoCE" : "InfiniBand",
        List.copyOf(interfaces),
        megabitsOf(directory, ethernet, interfaces));
  }

  /** The names of the files in /dev/infiniband, by device. */
  private Map<String, String> nodes() throws IOException {
    Map<String, String> nodes = new TreeMap<>();
    Path directory = root.resolve("sys/class/infiniband_verbs");
    for (String node : names(directory)) {
      nodes.put(line(directory.resolve(node).resolve("ibdev")), node);
    }
    return nodes;
  }

  private static Set<String> names(Path directory) throws IOException {
    Set<String> names = new TreeSet<>();
    if (Files.isDirectory(directory)) {
      try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
        entries.forEach(entry -> names.add(String.valueOf(entry.getFileName())));
      }
    }
    return names;
  }

  /**
   * The text of a file. Empty if there is no such file or it cannot be read, like the many unused
   * entries of a GID table.
   */
  private static String line(Path file) {
    try {
      return Files.isRegularFile(file) ? Files.readString(file).strip() : "";
    } catch (IOException e) {
      return "";
    }
  }

  /** The word of a line such as "4: ACTIVE". */
  private static String word(Path file) {
    String line = line(file);
    return line.substring(line.indexOf(':') + 1).strip();
  }

  /** Whether a device serves an address, on one port or (0) on any. */
  public boolean serves(RdmaDevice device, int port, InetAddress address) {
    return served(device, port).anyMatch(address::equals);
  }

  /**
   * The addresses that a device serves, on one port or (0) on all, except link-local IPv6
   * addresses: every interface has one, and other hosts need an interface of the same name for it.
   */
  public List<InetAddress> addressesOf(RdmaDevice device, int port) {
    return served(device, port)
        .filter(one -> !(one instanceof Inet6Address && one.isLinkLocalAddress()))
        .toList();
  }

  private Stream<InetAddress> served(RdmaDevice device, int port) {
    return device.ports().stream()
        .filter(one -> port == 0 || one.number() == port)
        .flatMap(one -> one.interfaces().stream())
        .distinct()
        .flatMap(one -> addresses.getOrDefault(one, List.of()).stream())
        .distinct();
  }

  /** The interface that has an address. Empty if it is not an address of this host. */
  String interfaceOf(InetAddress address) {
    return addresses.entrySet().stream()
        .filter(entry -> entry.getValue().contains(address))
        .map(Map.Entry::getKey)
        .findFirst()
        .orElse("");
  }

  /** A list for messages, such as "siw0 (10.0.0.1), mlx5_0 (no address)". */
  public String listed(List<RdmaDevice> devices) {
    Function<RdmaDevice, String> one =
        device -> {
          String served = text(addressesOf(device, 0));
          return device.name() + " (" + (served.isEmpty() ? "no address" : served) + ")";
        };
    return devices.stream().map(one).collect(Collectors.joining(", "));
  }

  static String text(List<InetAddress> addresses) {
    return addresses.stream()
        .map(InetAddress::getHostAddress)
        .map(Objects::requireNonNull)
        .collect(Collectors.joining(" "));
  }
}
