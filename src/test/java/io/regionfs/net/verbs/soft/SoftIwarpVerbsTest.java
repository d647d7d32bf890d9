package io.regionfs.net.verbs.soft;

import com.ibm.disni.verbs.IbvMr;
import com.ibm.disni.verbs.IbvSendWR;
import com.ibm.disni.verbs.IbvWC.IbvWcStatus;
import io.regionfs.net.verbs.VerbsPeer;
import java.io.IOException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The software device when it demands what iWARP cards demand. */
@SuppressWarnings({"MustBeClosedChecker", "NullAway.Init"}) // closed after all tests
@Tag("slow")
class SoftIwarpVerbsTest extends SoftVerbsTest {
  private static SeatedDevice device;

  @BeforeAll
  static void seat() {
    device = new SeatedDevice(Devices.likeIwarp());
  }

  @AfterAll
  static void unseat() {
    device.close();
  }

  @Override
  protected boolean hasAtomics() {
    return false;
  }

  @Override
  protected boolean readsNeedRemoteWrite() {
    return true;
  }

  @Test
  void aReadDoesNotGoWhereAPeerMayNotWrite() throws IOException {
    IbvMr closed = pair.client.register(clientBytes, IbvMr.IBV_ACCESS_LOCAL_WRITE);
    IbvMr remote =
        pair.server.register(
            serverBytes, IbvMr.IBV_ACCESS_LOCAL_WRITE | IbvMr.IBV_ACCESS_REMOTE_READ);
    pair.client.post(
        VerbsPeer.at(
            VerbsPeer.request(1, IbvSendWR.IBV_WR_RDMA_READ, VerbsPeer.piece(closed, 0, 8)),
            remote.getAddr(),
            remote.getRkey()));
    pair.client.expect(1, IbvWcStatus.IBV_WC_LOC_PROT_ERR);
  }
}
