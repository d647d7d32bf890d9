package io.regionfs.data;

import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.DeviceUnderTest;
import io.regionfs.verbs.soft.SeatedDevice;

/** On the software device, which pins nothing. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class RemovedPagesTest extends RemovedPagesContract {
  @Override
  DeviceUnderTest device() {
    return new SeatedDevice(Atomics.GLOBAL);
  }
}
