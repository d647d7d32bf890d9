package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThatCode;

import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.server.MetadataOptions;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LostLeaderTest {
  /** Each call has time for one attempt, which ends before there is a connection. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void anImpatientClientLeavesAReplicaWhoseHostIsGone(int lost) throws IOException {
    Scheduler scheduler = new Scheduler(SimulatedCluster.SEED);
    try (var cluster = new SimulatedCluster(scheduler, 3, MetadataOptions.DEFAULT_SHARED_PAUSE)) {
      MetadataClient client =
          cluster.addOutsider("client").metadata("test", cluster.service(), Duration.ofSeconds(1));
      Runnable isAnswered = () -> assertThatCode(client::nodes).doesNotThrowAnyException();
      cluster.eventually(isAnswered);

      var _ = cluster.network.isolate(cluster.replicas.get(lost).name);
      cluster.replicas.get(lost).kill();

      cluster.eventually(isAnswered);
    }
  }
}
