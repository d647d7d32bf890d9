package io.regionfs;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.memory.RemoteHost;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.memory.remote.OpenMemory;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.nio.ByteBuffer;

/** A home with one region, and programs of two other hosts that use it as memory. */
@SuppressWarnings("MustBeClosedChecker") // closed in close()
final class RegionFixture implements AutoCloseable {
  static final InodeId INODE = new InodeId(5);
  private static final long BUDGET = 256L << 20;

  private final SeatedDevice device;
  final RemoteHost home;
  private final Fabric otherFabric;
  private final RemoteRegions[] hosts;

  RegionFixture(AtomicCapability atomics) throws IOException {
    device = new SeatedDevice(atomics);
    home = new RemoteHost(BUDGET, device);
    otherFabric = device.open();
    hosts =
        new RemoteRegions[] {
          home.regions(RemoteOptions.defaults()),
          home.regions(RemoteOptions.defaults(), otherFabric)
        };
    home.memory().make(INODE);
  }

  /**
   * Opens the region as a program of one of the hosts.
   *
   * @param host 0 or 1
   */
  @MustBeClosed
  Region open(int host) {
    return open(host, true);
  }

  @MustBeClosed
  Region open(int host, boolean writable) {
    Fabric fabric = host == 0 ? home.borrowerFabric : otherFabric;
    return new Region(
        new OpenMemory(
            hosts[host].openMemory(INODE, Layout.plain(RemoteHost.HOME)),
            fabric,
            true,
            writable,
            () -> {}));
  }

  @MustBeClosed
  static RegionBuffer buffer(Region region, int bytes) throws IOException {
    return region.register(ByteBuffer.allocateDirect(bytes));
  }

  /** Ends the use of the cluster by a host. */
  void leave(int host) {
    hosts[host].close();
  }

  @Override
  public void close() {
    leave(0);
    leave(1);
    otherFabric.close();
    home.close();
    device.close();
  }
}
