package io.regionfs.fs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class AppendCallsTest {
  @ParameterizedTest
  @EnumSource
  void anAppendToAnotherHostsFileIsOneCall(AtomicCapability atomics) throws IOException {
    try (SimulatedCluster cluster = new SimulatedCluster(SimulatedCluster.SEED)) {
      cluster.useAtomics(atomics);
      Files home = new Files(cluster.add(64 << 20, "dirsync").files());
      Files other = new Files(cluster.add(64 << 20, "dirsync").files());
      InodeId log = home.make("log", "");
      String line = "x".repeat(99) + "\n";
      try (OpenFile open = other.open(log, Files.O_WRONLY)) {
        other.append(open, line);
        List<Network.Call> calls = cluster.network.record(call -> !call.request().hasMembership());
        for (int i = 0; i < 100; i++) {
          other.append(open, line);
        }
        assertThat(calls).hasSize(100).allMatch(call -> call.request().getHome().hasAppend());
      }
      assertThat(home.size(log)).isEqualTo(101L * line.length());
    }
  }
}
