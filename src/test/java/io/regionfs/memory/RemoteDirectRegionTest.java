package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.memory.homes.RemoteOptions;
import io.regionfs.memory.remote.RemoteRegionsFixture;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.DeviceUnderTest;
import io.regionfs.net.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Regions of another host that its kernel uses too, with each kind of atomics. */
@SuppressWarnings("MustBeClosedChecker") // each test closes its device
class RemoteDirectRegionTest {
  @Test
  void onlyTheHomeIsAskedForTheSizeUntilItsKernelHasLeftTheFile() throws IOException {
    InodeId inode = new InodeId(2);
    AtomicInteger slotReads = new AtomicInteger();
    GatedFabric.Gate gate = (peer, bytes) -> slotReads.addAndGet(bytes == SlotLayout.BYTES ? 1 : 0);
    SeatedDevice device = new SeatedDevice(AtomicCapability.GLOBAL);
    try (RemoteHost host = new RemoteHost(1 << 24, device);
        DirectRegions regions =
            new DirectRegions(
                host.memory(),
                host.regions(
                    RemoteOptions.defaults(), GatedFabric.by(gate).apply(host.borrowerFabric)));
        RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(inode, RemoteHost.HOME, true)) {
      byte[] data = RegionBytes.pattern(100, 1);
      bytes.write(region, 0, data);
      assertThat(region.stat().size()).isEqualTo(100);
      long calls = statCalls(host);
      slotReads.set(0);

      assertThat(region.stat().size()).isEqualTo(100);
      assertThat(bytes.read(region, 0, 4096)).isEqualTo(data);
      assertThat(bytes.read(region, 100, 4096)).isEmpty();
      assertThat(statCalls(host)).isEqualTo(calls + 3);
      assertThat(slotReads).hasValue(0);

      regions.leave(inode);
      for (int i = 0; i < 3; i++) {
        assertThat(region.stat().size()).isEqualTo(100);
      }
      assertThat(statCalls(host)).isEqualTo(calls + 4);
      assertThat(slotReads).hasValue(2);
    } finally {
      device.close();
    }
  }

  private static long statCalls(RemoteHost host) {
    return host.handler().callCounts().getOrDefault("stat", 0L);
  }

  abstract static class UsedAtHome extends RemoteRegionsFixture {
    UsedAtHome(DeviceUnderTest device) {
      super(device);
    }

    @Override
    public Regions regions(RemoteHost host) {
      return new DirectRegions(host.memory(), super.regions(host));
    }

    @Override
    protected long bytesOfHoleAtEnd() {
      return 4096;
    }
  }

  @Nested
  class WithGlobalAtomics extends UsedAtHome {
    WithGlobalAtomics() {
      super(new SeatedDevice(AtomicCapability.GLOBAL));
    }
  }

  @Nested
  @Tag("slow")
  class WithAtomicsOfTheDevice extends UsedAtHome {
    WithAtomicsOfTheDevice() {
      super(new SeatedDevice(AtomicCapability.DEVICE));
    }
  }

  @Nested
  @Tag("slow")
  class WithoutAtomics extends UsedAtHome {
    WithoutAtomics() {
      super(new SeatedDevice(AtomicCapability.NONE));
    }
  }
}
