package io.regionfs.jobs.agent;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.net.verbs.disni.FabricRequest;
import io.regionfs.net.verbs.disni.FabricSelection;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import org.junit.jupiter.api.Test;

class RdmaProbeTest {
  private static RdmaProbe probe(String ip, String token) throws IOException {
    FabricSelection device =
        FabricSelection.choose(
            FabricRequest.soft(),
            new InetSocketAddress(ip, 0).getAddress(),
            SoftDeviceOptions.defaults());
    return new RdmaProbe(device, 0, 0, token);
  }

  private static List<AgentCall.Peer> peers(RdmaProbe alpha, RdmaProbe beta) {
    return List.of(
        new AgentCall.Peer("alpha", "127.0.0.1", 0, alpha.lent()),
        new AgentCall.Peer("beta", "127.0.0.2", 0, beta.lent()));
  }

  @Test
  void aNetworkCountsOnlyIfTheTokenArrives() throws Exception {
    try (RdmaProbe alpha = probe("127.0.0.1", "right");
        RdmaProbe stranger = probe("127.0.0.2", "wrong")) {
      List<AgentCall.Peer> both;
      try (RdmaProbe beta = probe("127.0.0.2", "right")) {
        both = peers(alpha, beta);
        alpha.reach(both);
        beta.reach(both);
      }
      assertThatThrownBy(() -> alpha.reach(both))
          .hasMessageContainingAll("beta", "RDMA connection fails");
      assertThatThrownBy(() -> alpha.reach(peers(alpha, stranger)))
          .hasMessageContaining("other bytes");
    }
  }

  @Test
  void aNetworkThatCarriesNoCallsFails() throws Exception {
    try (RdmaProbe alpha = probe("127.0.0.1", "right");
        RdmaProbe beta = probe("127.0.0.2", "right")) {
      AgentCall.LentToken real = beta.lent();
      AgentCall.LentToken deaf;
      try (RdmaProbe ended = probe("127.0.0.2", "right")) {
        deaf =
            new AgentCall.LentToken(
                real.port(), ended.lent().callPort(), real.address(), real.key(), true);
      }
      assertThatThrownBy(
              () -> alpha.reach(List.of(new AgentCall.Peer("beta", "127.0.0.2", 0, deaf))))
          .hasMessageContaining("RDMA send fails");
    }
  }
}
