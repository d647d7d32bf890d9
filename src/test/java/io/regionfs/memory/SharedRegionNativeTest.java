package io.regionfs.memory;

import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.disni.AddressedDevice;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * A region that its home and two hosts change at once over an RDMA device, one of them by calls.
 */
@SuppressWarnings("MustBeClosedChecker") // each test closes its device
@Tag("rdma")
@EnabledIfSystemProperty(
    named = AddressedDevice.PROPERTY,
    matches = ".+",
    disabledReason = AddressedDevice.NONE)
class SharedRegionNativeTest extends SharedRegionTest.OfThreeHosts {
  SharedRegionNativeTest() throws IOException {
    super(new AddressedDevice(), AtomicCapability.NONE);
  }
}
