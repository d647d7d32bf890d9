package io.regionfs.memory;

import io.regionfs.net.verbs.DeviceUnderTest;
import io.regionfs.net.verbs.disni.AddressedDevice;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** On an RDMA device, which keeps the pages that it has pinned. */
@Tag("rdma")
@EnabledIfSystemProperty(
    named = AddressedDevice.PROPERTY,
    matches = ".+",
    disabledReason = AddressedDevice.NONE)
class RemovedPagesNativeTest extends RemovedPagesContract {
  @Override
  DeviceUnderTest device() throws IOException {
    return new AddressedDevice();
  }
}
