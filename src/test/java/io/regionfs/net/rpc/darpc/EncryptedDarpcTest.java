package io.regionfs.net.rpc.darpc;

import io.regionfs.net.auth.tls.CommonEncryption;
import io.regionfs.net.rpc.RpcContract;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.soft.SeatedDevice;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;

/** The contract over DaRPC on a software device that encrypts. */
@Tag("slow")
class EncryptedDarpcTest extends RpcContract {
  private final SeatedDevice device;

  @SuppressWarnings("MustBeClosedChecker") // after each test
  EncryptedDarpcTest() {
    device =
        new SeatedDevice(SoftDeviceOptions.defaults().withEncryption(CommonEncryption.INSTANCE));
  }

  @Override
  protected RpcTransport createTransport() {
    return new DarpcTransport(DarpcOptions.defaults(), null, CommonEncryption.SECRET, false);
  }

  @AfterEach
  void unseat() {
    transport().close();
    device.close();
  }
}
