package io.regionfs.metadata.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.metadata.ClusterNode;
import java.net.InetSocketAddress;
import java.util.List;
import org.junit.jupiter.api.Test;

class KnownNodesTest {
  private static List<ClusterNode> listed(long capacity, String fabric) {
    var address = InetSocketAddress.createUnresolved("a", 1);
    return List.of(
        new ClusterNode(
            new NodeId(1),
            "a",
            address,
            address,
            true,
            capacity,
            0,
            0,
            fabric,
            false,
            false,
            "",
            false));
  }

  @Test
  void aHostKeepsItsFiguresUntilANewLeaderHasSome() {
    var answers =
        List.of(listed(100, "soft"), listed(0, ""), listed(0, ""), listed(0, "soft")).iterator();
    KnownNodes known = new KnownNodes(new ManualEnvironment(), answers::next, answers::next);
    for (long capacity : List.of(100, 100, 100, 0)) {
      known.distrust();
      assertThat(known.living().get(0).capacityBytes()).isEqualTo(capacity);
    }
  }
}
