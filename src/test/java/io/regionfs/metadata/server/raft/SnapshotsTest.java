package io.regionfs.metadata.server.raft;

import static io.regionfs.metadata.server.ReplicatedLogContract.await;
import static io.regionfs.metadata.server.ReplicatedLogContract.createFile;
import static io.regionfs.metadata.server.ReplicatedLogContract.has;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.model.SocketAddressText;
import io.regionfs.metadata.server.raft.MetaReplicaCluster.Member;
import io.regionfs.metadata.server.raft.RaftOptions.Role;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.Tree;
import io.regionfs.proto.Command;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class SnapshotsTest {
  private static final long MIB = 1 << 20;

  private final Random random = new Random(1);

  private static MetaReplicaCluster single(Path directory) throws IOException {
    return MetaReplicaCluster.start(1, directory, "test", options -> options.withFsync(false));
  }

  @Test
  void theSizeOfTheStateBoundsTheLog(@TempDir Path directory) throws Exception {
    try (MetaReplicaCluster cluster = single(directory)) {
      for (int batch = 0; batch < 10; batch++) {
        overwrite(cluster, 10 * MIB);
        Polling.awaitPassed(
            () -> assertThat(cluster.usedBytes(1)).isLessThan(DiskSpace.RESERVE_BYTES + 48 * MIB));
      }
    }
  }

  @Test
  void aShortDiskGetsTheSpaceOfTheLogBack(@TempDir Path directory) throws Exception {
    try (MetaReplicaCluster cluster = single(directory)) {
      overwrite(cluster, 7 * MIB);
      Polling.await(
          "it has its reserve", () -> cluster.usedBytes(1) > DiskSpace.RESERVE_BYTES + 6 * MIB);
      RaftLog log = cluster.leader().log();

      cluster
          .diskBytes(1)
          .set(cluster.options(1).minFreeBytes() + DiskSpace.RESERVE_BYTES + 5 * MIB);

      Polling.await("it has taken a snapshot", () -> log.status().getSnapshotIndex() > 0);
      Polling.await("it has room again", () -> log.shortage().isEmpty());
    }
  }

  private void overwrite(MetaReplicaCluster cluster, long bytes) throws Exception {
    Command command = MetaReplicaCluster.setLargeAttribute(Tree.ROOT, random);
    for (long written = 0; written < bytes; written += command.getSerializedSize()) {
      assertThat(cluster.run(command).getErrno()).isZero();
    }
  }

  @Test
  void aSnapshotOfSeveralChunksIsFetchedOverIpv6(@TempDir Path directory) throws Exception {
    InetAddress loopback = InetAddress.getAllByName("::1")[0];
    assumeThat(NetworkInterface.getByInetAddress(loopback)).as("IPv6 on loopback").isNotNull();
    var first = new InetSocketAddress(loopback, MetaReplicaCluster.freeAddress().getPort());
    var second = new InetSocketAddress(loopback, MetaReplicaCluster.freeAddress().getPort());
    try (MetaReplicaCluster cluster = MetaReplicaCluster.start(0, directory)) {
      Member leader =
          cluster.open(
              RaftOptions.of(1, Map.of(1, first), Role.FOUNDER, cluster.directory(1), "test"));
      for (int i = 0; i < 50; i++) {
        long inode = cluster.run(createFile(i)).getAttributes().getInode();
        cluster.run(MetaReplicaCluster.setLargeAttribute(inode, random));
      }
      assertThat(Files.size(cluster.dropLog(leader).resolve("state"))).isGreaterThan(2 * MIB);

      Member added = cluster.openNew(2, second);
      await(leader.log().add(2, SocketAddressText.of(second)));

      cluster.agree();
      Path own = cluster.dropLog(added);
      Polling.awaitPassed(() ->
          assertThat(own.resolveSibling(".").toFile().list())
              .as("the fetched one is deleted")
              .hasSize(1));
    }
  }

  @Test
  void anEngineStartsAgainWhenItsSnapshotIsRestored(@TempDir Path directory) throws Exception {
    try (MetaReplicaCluster cluster = single(directory)) {
      cluster.run(createFile(1));
      Member only = cluster.leader();
      Path state = cluster.dropLog(only).resolve("state");
      Path copy = Files.move(state, directory.resolve("copy"));
      only.log().supervisor().broke("as a test wants it");
      Polling.await(
          "it names the file", () -> only.log().status().getTrouble().contains(state.toString()));

      Files.move(copy, state);

      Polling.await("all is well", () -> only.log().status().getTrouble().isEmpty());
      cluster.run(createFile(2));
      assertThat(has(only.replica(), 1)).isTrue();
    }
  }

  @Test
  void aSnapshotBetweenCommitsLosesNone(@TempDir Path directory) throws Exception {
    MetaReplicaState expected = new MetaReplicaState();
    try (MetaReplicaCluster cluster = MetaReplicaCluster.start(1, directory)) {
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
