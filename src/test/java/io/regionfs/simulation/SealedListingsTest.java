package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.Files;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Hosts list sealed files, and so have leases on their range. No fault lets one show an old state.
 */
class SealedListingsTest {
  private static final int NAMES = 6;

  private record Expected(InodeId inode, int mode, String text) {}

  private final Map<Name, Expected> expected = new HashMap<>();

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void allHostsSeeEachChange(int run) throws IOException {
    try (SimulatedCluster cluster = new SimulatedCluster(SimulatedCluster.SEED + run)) {
      cluster.addAll(3, 64 << 20);
      Scheduler scheduler = cluster.scheduler;
      InodeId top =
          cluster
              .nodes
              .get(0)
              .files()
              .makeDirectory(InodeId.ROOT, Name.of("set"), 0777, Program.CALLER)
              .inode();
      for (int step = 0; step < 60; step++) {
        NodeHost reader = scheduler.oneOf(cluster.nodes);
        NodeHost changer = scheduler.oneOf(cluster.nodes);
        assertThat(Programs.list(reader.node(), top))
            .containsExactlyInAnyOrderElementsOf(expected.keySet());
        Runnable heal =
            cluster.network.drop(
                scheduler.oneIn(5)
                    ? call ->
                        call.request().getRecall().getInodesCount() > 0
                            && call.request().getRecall().getDelegatedCount() == 0
                    : call -> false);
        if (scheduler.oneIn(4)) {
          cluster.consensus.elect();
        }
        change(changer, top, scheduler);
        check(reader, top);
        heal.run();
        cluster.pass(Duration.ofSeconds(scheduler.random.nextInt(3)));
        cluster.nodes.forEach(host -> check(host, top));
      }
    }
  }

  private void change(NodeHost host, InodeId top, Scheduler scheduler) {
    Name name = Name.of("f" + scheduler.random.nextInt(NAMES));
    Expected old = expected.remove(name);
    if (old == null) {
      String text = Long.toString(scheduler.random.nextLong());
      InodeId made = new Files(host.files()).make(top, name.toString(), text);
      Programs.setAttribute(host.node(), made, "sealed", "1");
      expected.put(name, new Expected(made, host.files().attributes(made).mode(), text));
    } else if (scheduler.oneIn(2)) {
      host.files()
          .setAttributes(
              old.inode, new AttributeChange(old.mode ^ 1, null, null, null, null, null));
      expected.put(name, new Expected(old.inode, old.mode ^ 1, old.text));
    } else if (scheduler.oneIn(2)) {
      Name other = Name.of("f" + scheduler.random.nextInt(NAMES));
      host.files().rename(top, name, top, other, 0);
      expected.put(other, old);
    } else {
      host.files().unlink(top, name);
    }
  }

  private void check(NodeHost host, InodeId top) {
    for (int i = 0; i < NAMES; i++) {
      Name name = Name.of("f" + i);
      if (expected.containsKey(name)) {
        Attributes found = host.files().lookup(top, name);
        assertThat(
                new Expected(
                    found.inode(), found.mode(), new Files(host.files()).content(found.inode())))
            .isEqualTo(expected.get(name));
      } else {
        assertThatThrownBy(() -> host.files().lookup(top, name)).hasMessageContaining("ENOENT");
      }
    }
  }
}
