package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.jobs.agent.ClusterPlan;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class MetaReplicaMoverTest {
  private static MetaReplicaMover mover(FakeMetaReplicaHosts hosts) {
    return new MetaReplicaMover(hosts, hosts.newestPlan(), Set.of());
  }

  private static void repeatUntilDone(FakeMetaReplicaHosts hosts) {
    while (true) {
      try {
        mover(hosts).run();
        return;
      } catch (InterruptedException e) {
        assertThat(hosts.newestPlan().replicas())
            .extracting(ClusterPlan.Replica::id)
            .containsAll(hosts.voters);
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"2, 1, 1", "4, 1, 1", "3, 3, 1", "4, 3, 3"})
  void allHostsRebootInTurnHoweverOftenCommandsAreInterrupted(
      int count, int replicas, int meanwhile) {
    for (int seed = 0; seed < 100; seed++) {
      FakeMetaReplicaHosts hosts = new FakeMetaReplicaHosts(count, replicas, seed);
      hosts.interruptions = 0.1;
      assertThatCode(() -> rebootInTurn(hosts, replicas, meanwhile))
          .as("seed %d", seed)
          .doesNotThrowAnyException();
    }
  }

  private static void rebootInTurn(FakeMetaReplicaHosts hosts, int replicas, int meanwhile) {
    for (String host : hosts.plans.keySet()) {
      hosts.drained.add(host);
      repeatUntilDone(hosts);
      assertThat(hosts.running).doesNotContainKey(host).hasSize(meanwhile);
      assertThat(hosts.plans.values()).containsOnly(hosts.newestPlan());
      hosts.reboot(host);
      repeatUntilDone(hosts);
      assertThat(hosts.voters).hasSize(replicas).hasSameElementsAs(hosts.running.values());
    }
  }

  @Test
  void aReplicaThatARebootHasTakenIsReplacedUnderANewNumber() throws InterruptedException {
    FakeMetaReplicaHosts hosts = new FakeMetaReplicaHosts(3, 3, 0);
    hosts.reboot("h1");
    mover(hosts).run();
    assertThat(hosts.voters).containsExactly(2, 3, 4);
  }

  @Test
  void theLastHostKeepsItsReplica() throws InterruptedException {
    FakeMetaReplicaHosts hosts = new FakeMetaReplicaHosts(2, 1, 0);
    hosts.drained.addAll(hosts.plans.keySet());
    mover(hosts).run();
    assertThat(hosts.running).containsOnlyKeys("h1");
  }

  @Test
  void aHostThatTheLeaderCannotReachIsPassedOver() throws InterruptedException {
    FakeMetaReplicaHosts hosts = new FakeMetaReplicaHosts(3, 1, 0);
    hosts.drained.add("h1");
    hosts.behindFirewall.add("h2");
    mover(hosts).run();
    assertThat(hosts.running).containsOnlyKeys("h3");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void nothingMovesWhileALivingHostCannotBeTold(int replicas) {
    FakeMetaReplicaHosts hosts = new FakeMetaReplicaHosts(4, replicas, 0);
    hosts.drained.add("h1");
    hosts.withoutSsh.add("h3");
    MetaReplicaMover mover = mover(hosts);
    assertThatThrownBy(mover::run).hasMessage("h3: no ssh");
    assertThat(hosts.newestPlan().history().revision()).isZero();
    assertThat(mover.plan().replicaOn("h1")).isPresent();
  }
}
