package io.regionfs.net.verbs.device;

import java.util.List;
import java.util.Optional;

/**
 * An RDMA device of this host.
 *
 * @param node name of the file below /dev/infiniband through which programs use it, such as
 *     uverbs0; empty if there is none
 */
public record RdmaDevice(String name, String node, List<RdmaPort> ports) {
  public RdmaDevice {
    ports = List.copyOf(ports);
  }

  /** The network interfaces of all its ports. */
  public List<String> interfaces() {
    return ports.stream().flatMap(port -> port.interfaces().stream()).distinct().toList();
  }

  public Optional<RdmaPort> port(int number) {
    return ports.stream().filter(port -> port.number() == number).findFirst();
  }

  public boolean isActive() {
    return ports.stream().anyMatch(RdmaPort::isActive);
  }

  /** The speed of its fastest active port; 0: unknown. */
  public int megabits() {
    return ports.stream().filter(RdmaPort::isActive).mapToInt(RdmaPort::megabits).max().orElse(0);
  }
}
