package io.regionfs.temporary.agent;

import io.regionfs.verbs.device.RdmaDevice;
import io.regionfs.verbs.device.RdmaDevices;
import io.regionfs.verbs.device.RdmaPort;
import io.regionfs.verbs.disni.FabricSelection;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InterfaceAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;

/**
 * An address of a host.
 *
 * @param network as 10.0.0.0/24
 * @param rdma whether a usable RDMA device serves it
 * @param megabits the speed of its interface; 0: unknown
 * @param primary whether ssh has arrived at it, or its interface has the default route
 */
public record HostAddress(
    String ip, String network, String interfaceName, boolean rdma, int megabits, boolean primary) {

  /** Those that other hosts might reach; the loopback address if there is none. */
  static List<HostAddress> ofThisHost() throws IOException {
    RdmaDevices devices = RdmaDevices.ofThisHost();
    String[] ssh = Objects.requireNonNullElse(System.getenv("SSH_CONNECTION"), "").split(" ", -1);
    List<String> routes = Files.readAllLines(Path.of("/proc/net/route"));
    List<HostAddress> all = new ArrayList<>();
    for (NetworkInterface link : Collections.list(NetworkInterface.getNetworkInterfaces())) {
      String name = link.getName();
      boolean routed = routes.stream().anyMatch(line -> line.startsWith(name + "\t00000000\t"));
      for (InterfaceAddress one : link.getInterfaceAddresses()) {
        InetAddress address = InetAddress.getByAddress(one.getAddress().getAddress()); // no scope
        if (link.isUp() && !address.isLoopbackAddress() && !address.isLinkLocalAddress()) {
          String ip = address.getHostAddress();
          all.add(
              new HostAddress(
                  ip,
                  network(address, one.getNetworkPrefixLength()),
                  name,
                  hasRdma(devices, address),
                  megabits(name),
                  routed || (ssh.length > 2 && ssh[2].equals(ip))));
        }
      }
    }
    return all.isEmpty()
        ? List.of(new HostAddress("127.0.0.1", "127.0.0.0/8", "lo", false, 0, true))
        : all;
  }

  /** The network of an address, as 10.0.0.0/24. */
  public static String network(InetAddress address, int prefixBits) throws IOException {
    byte[] bytes = address.getAddress();
    for (int bit = prefixBits; bit < 8 * bytes.length; bit++) {
      bytes[bit / 8] = (byte) (bytes[bit / 8] & ~(0x80 >> (bit % 8)));
    }
    return InetAddress.getByAddress(bytes).getHostAddress() + "/" + prefixBits;
  }

  private static boolean hasRdma(RdmaDevices devices, InetAddress address) {
    try {
      for (RdmaDevice device : devices.all()) {
        for (RdmaPort port : device.ports()) {
          if (port.isActive()
              && devices.serves(device, port.number(), address)
              && isUsable(device, address)) {
            return true;
          }
        }
      }
      return false;
    } catch (IOException e) {
      return false; // doctor's warnings say why
    }
  }

  /** Of two devices on one interface, only one gets its address. */
  private static boolean isUsable(RdmaDevice device, InetAddress address) {
    try {
      FabricSelection.examine(device, address);
      return true;
    } catch (IOException e) {
      return false; // doctor's warnings say why
    }
  }

  private static int megabits(String name) {
    try {
      Path file = Path.of("/sys/class/net", name, "speed");
      return Math.max(0, Integer.parseInt(Files.readString(file).strip()));
    } catch (IOException | NumberFormatException e) {
      return 0; // virtual interfaces have none
    }
  }
}
