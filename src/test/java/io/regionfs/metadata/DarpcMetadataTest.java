package io.regionfs.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.rpc.darpc.DarpcOptions;
import io.regionfs.net.rpc.darpc.PlainTransports;
import io.regionfs.net.verbs.soft.SoftDevice;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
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
