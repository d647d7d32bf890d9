package io.regionfs.jobs.agent;

import io.regionfs.net.verbs.device.RdmaDevice;
import io.regionfs.net.verbs.device.RdmaDevices;
import io.regionfs.net.verbs.device.RdmaPort;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InterfaceAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/** Finds the addresses of a host, and the RDMA cards that none of them can use. For one thread. */
public final class HostCards {
  private static final String NO_ADDRESS =
      "no IP address; the administrator can give one card of each host an address (IPoIB on InfiniBand)";
  private static final String NO_CONNECTIONS =
      "RegionFS needs reliable connections, which EFA and usNIC lack";

  private final RdmaDevices devices;
  private final Opening opening;
  private final List<RdmaDevice> all;
  private final Set<String> usable = new HashSet<>();
  private final Map<String, String> refusals = new HashMap<>();

  /**
   * A card with a link that RegionFS cannot use.
   *
   * @param megabits 0: unknown
   */
  public record Unusable(String device, int megabits, String reason) {}

  /** Tries a device. The message of a failure has the cause and the cure. */
  interface Opening {
    void open(RdmaDevice device, InetAddress address) throws IOException;
  }

  HostCards(RdmaDevices devices, Opening opening) throws IOException {
    this.devices = devices;
    this.opening = opening;
    this.all = devices.all();
  }

  /** Those that other hosts might reach; the loopback address if there is none. */
  List<HostAddress> addresses() throws IOException {
    String[] ssh = Objects.requireNonNullElse(System.getenv("SSH_CONNECTION"), "").split(" ", -1);
    List<String> routes = Files.readAllLines(Path.of("/proc/net/route"));
    List<HostAddress> found = new ArrayList<>();
    for (NetworkInterface link : Collections.list(NetworkInterface.getNetworkInterfaces())) {
      String name = link.getName();
      boolean routed = routes.stream().anyMatch(line -> line.startsWith(name + "\t00000000\t"));
      for (InterfaceAddress one : link.getInterfaceAddresses()) {
        InetAddress address = InetAddress.getByAddress(one.getAddress().getAddress()); // no scope
        if (link.isUp() && !address.isLoopbackAddress() && !address.isLinkLocalAddress()) {
          boolean primary = routed || (ssh.length > 2 && ssh[2].equals(address.getHostAddress()));
          found.add(describe(address, one.getNetworkPrefixLength(), name, primary));
        }
      }
    }
    return found.isEmpty()
        ? List.of(new HostAddress("127.0.0.1", "127.0.0.0/8", "lo", "", 0, true, false))
        : found;
  }

  HostAddress describe(InetAddress address, int prefixBits, String link, boolean primary)
      throws IOException {
    String chosen = "";
    Map<String, String> refused = new HashMap<>();
    int megabits = devices.megabitsOf(link);
    for (RdmaDevice device : all) {
      for (RdmaPort port : device.ports()) {
        if (chosen.isEmpty() && port.isActive() && devices.serves(device, port.number(), address)) {
          megabits = megabits == 0 ? port.megabits() : megabits;
          chosen = tryOpen(device, address, refused) ? device.name() : "";
        }
      }
    }
    if (chosen.isEmpty()) {
      refusals.putAll(refused);
    }
    String network = HostAddress.network(address, prefixBits);
    return new HostAddress(
        address.getHostAddress(), network, link, chosen, megabits, primary, devices.isTunnel(link));
  }

  /** Of two devices on one interface, only one gets its address. */
  private boolean tryOpen(RdmaDevice device, InetAddress address, Map<String, String> refused) {
    try {
      opening.open(device, address);
      usable.add(device.name());
      return true;
    } catch (IOException e) {
      refused.put(device.name(), String.valueOf(e.getMessage()));
      return false;
    }
  }

  /** To be called after {@link #addresses}. */
  List<Unusable> unusable() throws IOException {
    List<Unusable> found = new ArrayList<>();
    for (RdmaDevice device : all) {
      String name = device.name();
      String reason = devices.addressesOf(device, 0).isEmpty() ? NO_ADDRESS : refusals.get(name);
      if (device.isActive() && !usable.contains(name) && reason != null) {
        found.add(new Unusable(name, device.megabits(), reason));
      }
    }
    devices.unsupported().forEach(name -> found.add(new Unusable(name, 0, NO_CONNECTIONS)));
    return found;
  }
}
