package io.regionfs.memory;

import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.DeviceUnderTest;
import io.regionfs.net.verbs.soft.SeatedDevice;

/** On the software device, which pins nothing. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class RemovedPagesTest extends RemovedPagesContract {
  @Override
  DeviceUnderTest device() {
    return new SeatedDevice(AtomicCapability.GLOBAL);
  }
}
