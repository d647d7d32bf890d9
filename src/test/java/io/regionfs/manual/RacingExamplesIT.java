package io.regionfs.manual;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.CommonCluster;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The home's own programs may store by passthrough here. */
class RacingExamplesIT extends CommonCluster {
  @Test
  void whoeverAcquiresAFlagSeesItsData(@TempDir Path built) throws Exception {
    new RacingExamples(cluster, built).raceWithFlags(".");
  }

  @Test
  void whoeverSeesAWordSeesItsData(@TempDir Path built) throws Exception {
    new RacingExamples(cluster, built).race(".");
  }

  @Test
  void workersDoEachTaskOnce(@TempDir Path built) throws Exception {
    assertThat(new RacingExamples(cluster, built).workOffAQueue(100)).endsWith(" 338350\n");
  }

  @Test
  void readersMapWholeWeights(@TempDir Path built) throws Exception {
    new RacingExamples(cluster, built).publishWeights();
  }
}
