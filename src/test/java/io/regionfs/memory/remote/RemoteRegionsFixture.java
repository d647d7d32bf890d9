package io.regionfs.memory.remote;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.NodeId;
import io.regionfs.memory.RegionConcurrencyContract;
import io.regionfs.memory.Regions;
import io.regionfs.memory.RemoteHost;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.net.verbs.DeviceUnderTest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;

/** Regions of another host, over the fabric of a device. */
@SuppressWarnings("MustBeClosedChecker") // each test closes its device
public abstract class RemoteRegionsFixture extends RegionConcurrencyContract {
  private final DeviceUnderTest device;
  private final List<RemoteHost> hosts = new ArrayList<>();

  public RemoteRegionsFixture(DeviceUnderTest device) {
    this.device = device;
  }

  @Override
  protected final Regions start(long capacityBytes) throws IOException {
    RemoteHost host = new RemoteHost(capacityBytes, device);
    hosts.add(host);
    return regions(host);
  }

  public Regions regions(RemoteHost host) {
    return host.regions(RemoteOptions.defaults());
  }

  @Override
  protected NodeId home() {
    return RemoteHost.HOME;
  }

  @AfterEach
  void closeHosts() {
    closeRegions();
    for (RemoteHost host : hosts) {
      assertThat(host.borrowerFabric.registrations()).isZero();
      host.close();
      assertThat(host.homeFabric.registrations()).isZero();
    }
    hosts.clear();
    device.close();
  }
}
