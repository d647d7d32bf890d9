package io.regionfs.metaserver.raft;

import static io.regionfs.metaserver.ReplicatedLogContract.await;
import static io.regionfs.metaserver.ReplicatedLogContract.createFile;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.metaserver.state.Namespace;
import io.regionfs.metaserver.state.Replica;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DirectCommitsTest {

  @Test
  void theThreadThatWritesTheLogOfASingleReplicaAnswers(@TempDir Path directory) throws Exception {
    Set<String> answering = new HashSet<>();
    try (ReplicaCluster cluster = ReplicaCluster.start(1, directory)) {
      RaftLog log = cluster.leader().log();
      for (int i = 0; i < 100; i++) {
        answering.add(
            await(
                log.propose(createFile(i), log.leadership().term())
                    .thenApply(reply -> Thread.currentThread().getName())));
      }
    }
    assertThat(answering).anyMatch(name -> name.startsWith("JRaft-LogManager"));
  }

  /** The engine's own thread begins snapshots, so it and the log's thread take turns. */
  @Test
  void aSnapshotBetweenCommitsLosesNone(@TempDir Path directory) throws Exception {
    Replica expected = new Replica();
    try (ReplicaCluster cluster = ReplicaCluster.start(1, directory)) {
      for (int i = 1; i <= 100; i++) {
        cluster.run(createFile(2 * i));
        expected.apply(createFile(2 * i));
        RaftLog log = cluster.leader().log();
        var commit = log.propose(createFile(2 * i + 1), log.leadership().term());
        expected.apply(createFile(2 * i + 1));
        await(log.snapshot());
        assertThat(await(commit).getErrno()).isZero();
        if (i % 20 == 0) {
          cluster.closeAll();
          cluster.openAll();
          assertThat(cluster.leader().replica().read(Namespace::fingerprint))
              .isEqualTo(expected.read(Namespace::fingerprint));
        }
      }
    }
  }
}
