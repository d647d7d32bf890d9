package io.regionfs.net.verbs.soft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.ibm.disni.verbs.IbvMr;
import com.ibm.disni.verbs.RdmaCm;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.verbs.VerbsContract;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import org.junit.jupiter.api.Test;

class SoftVerbsTest extends VerbsContract {
  @Override
  protected RdmaCm cm() throws IOException {
    SoftDevice.install(SoftDeviceOptions.defaults());
    return RdmaCm.open();
  }

  @Override
  protected InetSocketAddress address() {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
  }

  @Override
  protected boolean isStrict() {
    return true;
  }

  @Test
  void theKeyOfMemoryThatIsGoneDoesNotComeBack() throws IOException {
    IbvMr gone = pair.server.register(serverBytes, IbvMr.IBV_ACCESS_LOCAL_WRITE);
    int key = gone.getRkey();
    pair.server.deregister(gone);
    for (int i = 0; i < 100; i++) {
      IbvMr next = pair.server.register(serverBytes, 0);
      assertThat(next.getRkey()).isNotEqualTo(key);
      pair.server.deregister(next);
    }
  }

  @Test
  void theDevicesAddressHasTheSamePlaceInItsPage() throws IOException {
    long address = RawMemory.addressOf(serverBytes);
    assertThatThrownBy(() -> SoftDevice.register(pair.server.pd, address, 8, 0, address + 1))
        .isInstanceOf(IOException.class);
  }
}
