package io.regionfs.meta;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.rpc.RpcTransport;
import io.regionfs.rpc.darpc.DarpcOptions;
import io.regionfs.rpc.darpc.PlainTransports;
import io.regionfs.verbs.soft.SoftDevice;
import io.regionfs.verbs.soft.SoftDeviceOptions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;

/** The contract of metadata over DaRPC on soft verbs. */
@Tag("slow")
class DarpcMetadataTest extends MetadataContract {
  private final SoftDevice device = SoftDevice.install(SoftDeviceOptions.defaults());

  @Override
  protected RpcTransport newTransport() {
    return PlainTransports.of(DarpcOptions.defaults());
  }

  @AfterEach
  @Override
  void stop() {
    super.stop();
    assertThat(device.registrations()).as("registered memory").isZero();
  }
}
