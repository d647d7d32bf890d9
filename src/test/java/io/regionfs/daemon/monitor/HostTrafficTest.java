package io.regionfs.daemon.monitor;

import static io.regionfs.daemon.monitor.ClusterLocksTest.node;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.daemon.monitor.activity.ClusterActivity.Host;
import io.regionfs.proto.Activity;
import io.regionfs.proto.ActivitySample;
import io.regionfs.proto.Transfers;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class HostTrafficTest {
  private static Host host(int id, Map<Integer, Transfers> transfers) {
    ActivitySample.Builder now =
        ActivitySample.newBuilder().setTransferredBytes(0).putAllTransfers(transfers);
    return new Host(node(id, true), Activity.newBuilder().setNow(now).build(), "");
  }

  private static Transfers rates(float read, float written) {
    return Transfers.newBuilder().setReadBytes(read).setWrittenBytes(written).build();
  }

  @Test
  void aTransferCountsAtBothEndsAndAnOlderDaemonHasNoFigure() {
    List<Host> hosts =
        List.of(
            host(1, Map.of()),
            host(2, Map.of(1, rates(100, 1), 4, rates(20, 0))),
            host(3, Map.of(1, rates(300, 0))),
            new Host(node(4, true), Activity.getDefaultInstance(), ""));
    HostTraffic traffic = new HostTraffic(hosts);
    assertThat(hosts).map(traffic::receivedBy).containsExactly(1L, 120L, 300L, null);
    assertThat(hosts).map(traffic::sentBy).containsExactly(400L, 1L, 0L, null);
  }
}
