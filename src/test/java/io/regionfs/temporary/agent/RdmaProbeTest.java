package io.regionfs.temporary.agent;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.verbs.disni.FabricRequest;
import io.regionfs.verbs.disni.FabricSelection;
import io.regionfs.verbs.soft.SoftDeviceOptions;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import org.junit.jupiter.api.Test;

class ReadProbeTest {
  private static ReadProbe probe(String ip, String token) throws IOException {
    FabricSelection device =
        FabricSelection.choose(
            FabricRequest.soft(),
            new InetSocketAddress(ip, 0).getAddress(),
            SoftDeviceOptions.defaults());
    return new ReadProbe(device, 0, new AgentCall.Listen(ip, token, true));
  }

  private static List<AgentCall.Peer> peers(ReadProbe alpha, ReadProbe beta) {
    return List.of(
        new AgentCall.Peer("alpha", "127.0.0.1", 0, alpha.lent()),
        new AgentCall.Peer("beta", "127.0.0.2", 0, beta.lent()));
  }

  @Test
  void aNetworkCountsOnlyIfTheTokenArrives() throws Exception {
    try (ReadProbe alpha = probe("127.0.0.1", "right");
        ReadProbe stranger = probe("127.0.0.2", "wrong")) {
      List<AgentCall.Peer> both;
      try (ReadProbe beta = probe("127.0.0.2", "right")) {
        both = peers(alpha, beta);
        alpha.read(both);
        beta.read(both);
      }
      assertThatThrownBy(() -> alpha.read(both)).hasMessageContainingAll("beta", "RDMA read fails");
      assertThatThrownBy(() -> alpha.read(peers(alpha, stranger)))
          .hasMessageContaining("other bytes");
    }
  }
}
