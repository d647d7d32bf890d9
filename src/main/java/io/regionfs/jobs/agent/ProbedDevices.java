package io.regionfs.jobs.agent;

import io.regionfs.net.verbs.disni.FabricRequest;
import io.regionfs.net.verbs.disni.FabricSelection;
import io.regionfs.net.verbs.lanes.LaneOptions;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The RDMA devices of a host's links, checked as its node will check them. All are chosen before
 * any is opened, because a choice installs DiSNI's provider for the whole process.
 */
final class ProbedDevices {
  private final RdmaOptions options;
  private final List<InetAddress> addresses;
  private final int hosts;
  private final Map<InetAddress, FabricSelection> devices = new HashMap<>();
  private final Map<InetAddress, IOException> refusals = new HashMap<>();

  /**
   * @param addresses of the links, the first link first
   * @param hosts for how many hosts the locked memory has to suffice
   * @throws IOException if the first link cannot be used
   */
  ProbedDevices(RdmaOptions options, List<InetAddress> addresses, int hosts) throws IOException {
    this.options = options;
    this.addresses = addresses;
    this.hosts = hosts;
    devices.put(addresses.get(0), choose(addresses.get(0), List.of()));
    chooseFurther();
  }

  /** The links share the locked memory, so each is checked together with those before it. */
  private void chooseFurther() {
    List<InetAddress> accepted = new ArrayList<>();
    for (InetAddress address : addresses.subList(1, addresses.size())) {
      accepted.add(address);
      try {
        var _ = choose(addresses.get(0), accepted);
        devices.put(address, choose(address, List.of()));
      } catch (IOException e) {
        accepted.remove(address);
        refusals.put(address, e);
      }
    }
  }

  private FabricSelection choose(InetAddress address, List<InetAddress> further)
      throws IOException {
    FabricRequest request = options.request(FabricRequest.Wish.VERBS, new LaneOptions(further, 1));
    FabricSelection device = FabricSelection.choose(request, address, SoftDeviceOptions.defaults());
    device.requireLockedMemoryFor(hosts);
    return device;
  }

  /**
   * @throws IOException with the cause and the cure, if the node could not use this link
   */
  FabricSelection at(InetAddress address) throws IOException {
    FabricSelection device = devices.get(address);
    if (device == null) {
      throw refusals.getOrDefault(address, new IOException("the host has lost this address"));
    }
    return device;
  }
}
