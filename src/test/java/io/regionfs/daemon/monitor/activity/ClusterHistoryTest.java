package io.regionfs.daemon.monitor.activity;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.proto.Activity;
import io.regionfs.proto.ActivitySample;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ClusterHistoryTest {
  private static final long HOUR = Duration.ofHours(1).toMillis();

  private final ClusterHistory history = new ClusterHistory();
  private long now = 10 * HOUR;

  private static ClusterActivity.Host host(String name, long... agesMillis) {
    InetSocketAddress address = InetSocketAddress.createUnresolved(name, 1);
    ClusterNode node =
        new ClusterNode(
            new NodeId(1),
            name,
            address,
            address,
            agesMillis.length > 0,
            0,
            0,
            0,
            "",
            false,
            false,
            "",
            false);
    if (agesMillis.length == 0) {
      return new ClusterActivity.Host(node, null, "");
    }
    Activity.Builder activity = Activity.newBuilder();
    for (long age : agesMillis) {
      activity.addHistory(ActivitySample.newBuilder().setAgeMillis((int) age));
    }
    return new ClusterActivity.Host(node, activity.build(), "");
  }

  @Test
  void aSampleIsKeptOnceThoughItsAgeIsNotExact() {
    assertThat(history.missingSeconds(Set.of("a"), now)).isEqualTo(3_601);
    history.add(List.of(host("a", 20_000, 10_000)), now);
    now += 10_000;
    assertThat(history.missingSeconds(Set.of("a"), now)).isEqualTo(21);
    assertThat(history.missingSeconds(Set.of("a", "b"), now)).isEqualTo(3_601);
    assertThat(history.missingSeconds(Set.of("a", "b"), now)).isEqualTo(21);
    history.add(List.of(host("a", 30_150, 19_900, 9_950)), now);
    assertThat(history.all().get("a")).hasSize(3);
  }

  @Test
  void theHourOfAHostOutlivesIt() {
    history.add(List.of(host("a", 5_000), host("b", 5_000)), now);
    now += HOUR / 2;
    history.add(List.of(host("a", 5_000), host("b")), now);
    assertThat(history.all().get("b")).hasSize(1);
    now += HOUR / 2;
    history.add(List.of(host("a", 5_000), host("b")), now);
    assertThat(history.all()).containsOnlyKeys("a");
    assertThat(history.all().get("a")).hasSize(2);
  }
}
