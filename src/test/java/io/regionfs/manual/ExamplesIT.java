package io.regionfs.manual;

import io.regionfs.testing.cluster.CommonCluster;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The programs of docs/examples, as their README has them run. */
@Tag("full")
class ExamplesIT extends CommonCluster {
  @Test
  void aBorrowerUsesTheMemoryOfAnOwner(@TempDir Path built) throws Exception {
    new OwnerAndBorrower(cluster, built).meetInEachLanguage();
  }
}
