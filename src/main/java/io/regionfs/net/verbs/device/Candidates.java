package io.regionfs.net.verbs.device;

import java.io.IOException;
import java.net.Inet4Address;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The devices that can serve an address, as far as the kernel's files show.
 *
 * @param address of this host
 * @param devices at least one. If there are several, only binding the address shows which one
 *     serves it
 */
public record Candidates(InetAddress address, List<RdmaDevice> devices) {
  private static final String MAKE_ONE =
      "plug one in, make one in software (rdma link add rxe0 type rxe netdev INTERFACE), or take"
          + " --fabric soft";

  public Candidates {
    devices = List.copyOf(devices);
  }

  /** Finds out what the kernel's files do not show. */
  @FunctionalInterface
  public interface Binding {
    /** Whether one of the devices serves the address. */
    boolean finds(List<RdmaDevice> devices, InetAddress address) throws IOException;
  }

  /**
   * Finds the devices for an address.
   *
   * @param address to serve; null: the address of the only device or of the named one
   * @param wanted null: any device that serves the address
   * @param binding asked if the kernel's files show no device for the address
   * @throws IOException if there is no device; the message says why and what to do
   */
  public static Candidates find(
      RdmaDevices host, @Nullable InetAddress address, @Nullable DeviceName wanted, Binding binding)
      throws IOException {
    List<RdmaDevice> all = host.all();
    if (all.isEmpty()) {
      throw new IOException("no RDMA device found on this host: " + MAKE_ONE);
    }
    List<RdmaDevice> named = wanted == null ? all : List.of(named(host, all, wanted));
    int port = wanted == null ? 0 : wanted.port();
    InetAddress at = address == null ? onlyAddress(host, named, port) : address;
    requireInterface(host, at);
    List<RdmaDevice> serving = new ArrayList<>();
    for (RdmaDevice device : named) {
      if (host.serves(device, port, at)) {
        serving.add(device);
      }
    }
    if (serving.isEmpty()) {
      serving.addAll(undecided(host, named, at, wanted, binding));
    }
    List<RdmaDevice> working =
        serving.stream().filter(device -> isUp(host, device, at, port)).toList();
    if (working.isEmpty()) {
      throw down(host, serving.get(0), at, port);
    }
    return new Candidates(at, working);
  }

  private static RdmaDevice named(RdmaDevices host, List<RdmaDevice> all, DeviceName wanted)
      throws IOException {
    RdmaDevice device =
        all.stream()
            .filter(one -> one.name().equals(wanted.device()))
            .findFirst()
            .orElseThrow(() ->
                new IOException(
                    "no RDMA device "
                        + wanted.device()
                        + " on this host: give --rdma-device one of "
                        + host.listed(all)));
    if (wanted.port() != 0 && device.port(wanted.port()).isEmpty()) {
      throw new IOException(
          "RDMA device "
              + device.name()
              + " has no port "
              + wanted.port()
              + ": it has "
              + device.ports().size());
    }
    return device;
  }

  private static InetAddress onlyAddress(RdmaDevices host, List<RdmaDevice> devices, int port)
      throws IOException {
    if (devices.size() > 1) {
      throw new IOException(
          "several RDMA devices: give --listen with an address of one, or --rdma-device: "
              + host.listed(devices));
    }
    RdmaDevice device = devices.get(0);
    List<InetAddress> addresses = host.addressesOf(device, port);
    if (addresses.stream().anyMatch(Inet4Address.class::isInstance)) { // as of a host's name
      addresses = addresses.stream().filter(Inet4Address.class::isInstance).toList();
    }
    if (addresses.size() > 1) {
      throw new IOException(
          "RDMA device "
              + device.name()
              + " serves several addresses: give --listen one of "
              + RdmaDevices.text(addresses));
    }
    if (addresses.isEmpty()) {
      String interfaces = String.join(", ", device.interfaces());
      throw new IOException(
          "RDMA device "
              + device.name()
              + " serves no address: "
              + (interfaces.isEmpty()
                  ? "give its network interface one, and say it with --listen"
                  : "ip addr add ADDRESS/BITS dev " + interfaces));
    }
    return addresses.get(0);
  }

  /** A link-local address may exist on several interfaces, so it selects no device alone. */
  private static void requireInterface(RdmaDevices host, InetAddress address) throws IOException {
    String holder = host.interfaceOf(address);
    if (address instanceof Inet6Address ip
        && ip.isLinkLocalAddress()
        && ip.getScopeId() == 0
        && !holder.isEmpty()) {
      String text = ip.getHostAddress();
      throw new IOException(
          text + " is link-local and needs its interface: give --listen " + text + "%" + holder);
    }
  }

  /** The devices that may serve the address although the kernel's files do not show it. */
  private static List<RdmaDevice> undecided(
      RdmaDevices host,
      List<RdmaDevice> devices,
      InetAddress address,
      @Nullable DeviceName wanted,
      Binding binding)
      throws IOException {
    String text = address.getHostAddress();
    String holder = host.interfaceOf(address);
    if (holder.isEmpty() && !address.isLoopbackAddress()) {
      throw new IOException(
          text
              + " is not an address of this host: give --listen one that an RDMA device serves: "
              + host.listed(devices));
    }
    if (!address.isLoopbackAddress()) {
      List<RdmaDevice> silent =
          devices.stream().filter(device -> device.interfaces().isEmpty()).toList();
      if (!silent.isEmpty()) {
        return silent;
      }
      if (binding.finds(devices, address)) {
        return devices;
      }
    }
    throw new IOException(
        (wanted == null ? "no RDMA device serves " : "RDMA device " + wanted + " does not serve ")
            + text
            + (holder.isEmpty() ? "" : " (interface " + holder + ")")
            + ": give --listen an address of "
            + host.listed(devices));
  }

  private static boolean isUp(RdmaDevices host, RdmaDevice device, InetAddress address, int port) {
    List<RdmaPort> ports = portsOf(host, device, address, port);
    return ports.isEmpty() || ports.stream().anyMatch(RdmaPort::isActive);
  }

  private static List<RdmaPort> portsOf(
      RdmaDevices host, RdmaDevice device, InetAddress address, int port) {
    String holder = host.interfaceOf(address);
    return device.ports().stream()
        .filter(one -> port == 0 || one.number() == port)
        .filter(one -> one.interfaces().isEmpty() || one.interfaces().contains(holder))
        .toList();
  }

  private static IOException down(
      RdmaDevices host, RdmaDevice device, InetAddress address, int number) {
    RdmaPort port = portsOf(host, device, address, number).get(0);
    String holder = host.interfaceOf(address);
    return new IOException(
        "port "
            + port.number()
            + " of RDMA device "
            + device.name()
            + " is "
            + port.state()
            + ": "
            + (holder.isEmpty() ? "check its cable" : "ip link set " + holder + " up")
            + ", and check the cable and the switch");
  }

  /** The device if there is only one, else null. */
  public @Nullable RdmaDevice only() {
    return devices.size() == 1 ? devices.get(0) : null;
  }
}
