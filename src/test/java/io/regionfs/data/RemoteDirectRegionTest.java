package io.regionfs.data;

import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.DeviceUnderTest;
import io.regionfs.verbs.soft.SeatedDevice;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;

/** Regions of another host that its kernel uses too, with each kind of atomics. */
@SuppressWarnings("MustBeClosedChecker") // each test closes its device
class RemoteDirectRegionTest {
  abstract static class UsedAtHome extends RemoteRegionsFixture {
    UsedAtHome(DeviceUnderTest device) {
      super(device);
    }

    @Override
    Regions regions(RemoteHost host) {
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
      super(new SeatedDevice(Atomics.GLOBAL));
    }
  }

  @Nested
  @Tag("slow")
  class WithAtomicsOfTheDevice extends UsedAtHome {
    WithAtomicsOfTheDevice() {
      super(new SeatedDevice(Atomics.DEVICE));
    }
  }

  @Nested
  @Tag("slow")
  class WithoutAtomics extends UsedAtHome {
    WithoutAtomics() {
      super(new SeatedDevice(Atomics.NONE));
    }
  }
}
