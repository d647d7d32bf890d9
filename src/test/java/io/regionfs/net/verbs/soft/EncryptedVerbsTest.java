package io.regionfs.net.verbs.soft;

import com.ibm.disni.verbs.RdmaCm;
import io.regionfs.net.auth.tls.CommonEncryption;
import io.regionfs.net.auth.tls.Encryption;
import io.regionfs.net.verbs.VerbsContract;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import org.junit.jupiter.api.Tag;

@Tag("slow")
class EncryptedVerbsTest extends VerbsContract {
  @Override
  protected RdmaCm cm() throws IOException {
    SoftDevice.install(SoftDeviceOptions.defaults());
    Encryption encryption = CommonEncryption.INSTANCE;
    return new SoftProvider(Devices.with(SoftDeviceOptions.defaults().withEncryption(encryption)))
        .openCm();
  }

  @Override
  protected InetSocketAddress address() {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
  }

  @Override
  protected boolean isStrict() {
    return true;
  }
}
