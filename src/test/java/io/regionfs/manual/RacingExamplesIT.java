package io.regionfs.manual;

import io.regionfs.testing.cluster.CommonCluster;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The home's own programs may store by passthrough here. */
class RacingExamplesIT extends CommonCluster {
  @Test
  void whoeverAcquiresAFlagSeesItsData(@TempDir Path built) throws Exception {
    new RacingExamples(cluster, built).race(".");
  }
}
