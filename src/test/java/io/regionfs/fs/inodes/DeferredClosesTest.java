package io.regionfs.fs.inodes;

import static io.regionfs.fs.Files.CALLER;
import static io.regionfs.fs.Files.O_WRONLY;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.Files;
import io.regionfs.fs.OpenFile;
import io.regionfs.metadata.QuotaLimits;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A node makes one file after the other in a directory of the service. */
class DeferredClosesTest {
  private final SimulatedCluster cluster = new SimulatedCluster(SEED);
  private final List<Network.Call> queries =
      cluster.network.record(
          call -> call.request().hasQuery() && !call.request().getQuery().hasNodes());
  private final NodeHost maker = add("dirsync");
  private final NodeHost other = add("dirsync");

  DeferredClosesTest() throws IOException {
    files(maker).make("earlier", "");
    files(maker).unlink("earlier");
  }

  @AfterEach
  void end() throws IOException {
    try (cluster) {
      for (NodeHost node : cluster.nodes) {
        cluster.eventually(() -> assertThat(node.files().openInodes()).isZero());
      }
    }
  }

  private NodeHost add(String... mountOptions) {
    cluster.addAll(1, 64 << 20, mountOptions);
    return cluster.nodes.getLast();
  }

  private static Files files(NodeHost node) {
    return new Files(node.files());
  }

  @Test
  void filesCostNoQueriesAndTheirClosesFewCommits() {
    int files = 200;
    files(other).make("first", "");
    files(maker).make("second", "");
    long commits = cluster.consensus.log().size();
    int asked = queries.size();
    long start = maker.process().nanos();
    List<InodeId> made = new ArrayList<>();
    for (int i = 0; i < files; i++) {

      FileSystem.Created created = files(maker).create("f" + i);
      try (OpenFile file = created.file()) {
        files(maker).write(file, 0, "text");
        assertThat(files(maker).size(created.attributes().inode())).isEqualTo(4);
      }
      made.add(created.attributes().inode());
    }
    maker.files().sync();

    long sweeps =
        TimeUnit.NANOSECONDS.toMillis(maker.process().nanos() - start) / 200 + files / 32 + 2;
    assertThat(queries).hasSize(asked);
    assertThat(cluster.consensus.log().size() - commits).isBetween(files + 1L, files + sweeps);
    assertThat(maker.files().openInodes()).isZero();
    assertThat(made.stream().map(other.metadata()::attributes))
        .allMatch(file -> !file.atHome() && file.size() == 4);
  }

  @Test
  void theCloseOfAFileUnderAQuotaDoesNotWait() {
    other.metadata().setQuota(new QuotaLimits(InodeId.ROOT, 0, 1L, null));

    files(maker).make("first", "text");
    files(other).unlink("first");
    assertThat(files(other).content(files(other).make("second", "room"))).isEqualTo("room");
  }

  @Test
  void aFileWhoseCloseIsQueuedCanBeWrittenByBothNodes() {
    InodeId inode = files(maker).make("a", "one");
    assertThat(files(other).size(inode)).isEqualTo(3);
    for (NodeHost writer : List.of(maker, other)) {
      try (OpenFile file = files(writer).open(inode, O_WRONLY)) {
        files(writer).append(file, "+");
      }
    }
    maker.files().sync();
    other.files().sync();
    Attributes committed = add("dirsync").metadata().attributes(inode);
    assertThat(committed.size()).isEqualTo(5);
    assertThat(committed.atHome()).isFalse();
  }

  @Test
  void aRemovedFileIsGone() {
    InodeId inode = files(maker).make("a", "one");
    maker.files().unlink(InodeId.ROOT, Name.of("a"));
    maker.files().sync();
    assertThatThrownBy(() -> other.files().open(inode, O_WRONLY, CALLER))
        .isInstanceOf(FsException.class);
    assertThat(maker.files().openInodes()).isZero();
  }

  @Test
  void theEndOfTheNodeCommitsTheSizes() {
    InodeId inode = files(maker).make("a", "one");
    maker.files().close();
    assertThat(other.metadata().attributes(inode).size()).isEqualTo(3);
  }
}
