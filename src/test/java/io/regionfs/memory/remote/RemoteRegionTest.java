package io.regionfs.memory.remote;

import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.soft.SeatedDevice;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;

/** Regions of another host, over the fabric of a device with each kind of atomics. */
@SuppressWarnings("MustBeClosedChecker") // each test closes its device
class RemoteRegionTest {
  @Nested
  class WithGlobalAtomics extends RemoteRegionsFixture {
    WithGlobalAtomics() {
      super(new SeatedDevice(AtomicCapability.GLOBAL));
    }
  }

  @Nested
  @Tag("slow")
  class WithAtomicsOfTheDevice extends RemoteRegionsFixture {
    WithAtomicsOfTheDevice() {
      super(new SeatedDevice(AtomicCapability.DEVICE));
    }
  }

  @Nested
  class WithoutAtomics extends RemoteRegionsFixture {
    WithoutAtomics() {
      super(new SeatedDevice(AtomicCapability.NONE));
    }
  }
}
