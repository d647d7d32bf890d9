package io.regionfs.jobs.agent;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class WorkDirectoryTest {
  @Test
  void theReplicasOfAnOlderPlanAreNumberedByTheirPositions(@TempDir Path path) throws IOException {
    Files.writeString(
        path.resolve("cluster.json"),
        """
        {"id": "x", "mountPoint": "/m", "job": "", "provisional": false, "members": [], "replicas": [
          {"host": "a", "listen": "10.0.0.1:7472"}, {"host": "b", "listen": "10.0.0.2:7472"},
          {"host": "c", "listen": "10.0.0.3:7472"}]}\
        """);
    ClusterPlan plan = new WorkDirectory(path).plan().orElseThrow();
    assertThat(plan.replicaOn("b"))
        .contains(new ClusterPlan.Replica(2, "b", "10.0.0.2:7472", false));
    assertThat(plan.history()).isEqualTo(new ClusterPlan.History(3, 3, 0));
  }

  @Test
  void anEmptyRecordOfDirectoriesIsNotStoredAndReplacesTheLastOne(@TempDir Path path)
      throws IOException {
    WorkDirectory work = new WorkDirectory(path);
    work.store(new UnfinishedDirectories("/out", List.of("./new"), List.of(), List.of()));
    assertThat(work.unfinished().made()).containsExactly("./new");
    work.store(new UnfinishedDirectories("/out", List.of(), List.of(), List.of()));
    assertThat(path).isEmptyDirectory();
  }

  @Test
  void theUnsyncedStateOfAReplicaEndsWithAReboot(@TempDir Path path) throws IOException {
    WorkDirectory work = new WorkDirectory(path);
    Files.createDirectory(work.replica());
    assertThat(work.hasReplica()).as("of a version that syncs").isTrue();
    work.noteBoot();
    assertThat(work.hasReplica()).isTrue();

    Files.writeString(path.resolve("boot"), "an earlier boot");
    assertThat(work.hasReplica()).isFalse();

    work.clear();
    assertThat(path).isEmptyDirectory();
  }
}
