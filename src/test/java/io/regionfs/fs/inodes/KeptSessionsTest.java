package io.regionfs.fs.inodes;

import static io.regionfs.fs.Files.O_TRUNC;
import static io.regionfs.fs.Files.O_WRONLY;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.Files;
import io.regionfs.fs.OpenFile;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Programs open one file again and again, in a directory of the service. */
class KeptSessionsTest {
  private final SimulatedCluster cluster = new SimulatedCluster(SEED);
  private final NodeHost home = cluster.add(64 << 20, "dirsync");
  private final NodeHost writer = cluster.add(64 << 20, "dirsync");
  private final InodeId file = files(home).make("file", "");

  KeptSessionsTest() throws IOException {}

  @AfterEach
  void end() throws IOException {
    try (cluster) {
      for (NodeHost node : cluster.running()) {
        cluster.eventually(() -> assertThat(node.files().openInodes()).isZero());
      }
    }
  }

  private static Files files(NodeHost node) {
    return new Files(node.files());
  }

  /** With the lookup that a kernel sends first. */
  private void rewrite(NodeHost host, String text) {
    InodeId found = host.files().lookup(InodeId.ROOT, Name.of("file")).inode();
    try (OpenFile open = files(host).open(found, O_WRONLY | O_TRUNC)) {
      files(host).write(open, 0, text);
    }
  }

  private void rewriteInTurn(NodeHost... hosts) {
    for (int i = 0; i < 20; i++) {
      for (NodeHost host : hosts) {
        rewrite(host, host.name + " " + i);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void furtherOpensCostNoCallToTheServiceAndNoNewConnection(boolean inTurn) {
    NodeHost[] hosts = inTurn ? new NodeHost[] {home, writer} : new NodeHost[] {writer};
    rewriteInTurn(hosts);
    List<Network.Call> calls =
        cluster.network.record(call ->
            call.request().hasOperation()
                || call.request().getHome().hasAttach()
                || (call.request().hasQuery() && !call.request().getQuery().hasNodes()));

    rewriteInTurn(hosts);

    assertThat(calls).isEmpty();
    assertThat(files(home).content(file)).isEqualTo("node2 19");
    cluster.pass(Duration.ofSeconds(2));
    assertThat(home.metadata().attributes(file)).matches(one -> !one.atHome() && one.size() == 8);
  }

  @Test
  void anotherHostSealsTheFile() {
    rewriteInTurn(writer);

    home.files()
        .setXattr(
            file,
            "user.regionfs.sealed".getBytes(StandardCharsets.UTF_8),
            new byte[] {'1'},
            0,
            new Caller(0, 0, 0));

    assertThatThrownBy(() -> rewrite(writer, "late")).hasMessageContaining("EPERM");
    assertThat(files(home).content(file)).isEqualTo("node2 19");
  }

  @Test
  void aFileThatAnotherHostHasRemovedIsNotOpenedAgain() {
    rewriteInTurn(writer);

    files(home).unlink("file");

    assertThatThrownBy(() -> files(writer).open(file, O_WRONLY).close())
        .hasMessageContaining("ENOENT");
  }

  @Test
  void theWritersOwnUnlinkFreesTheMemoryAtOnce() {
    rewriteInTurn(writer);

    files(writer).unlink("file");

    assertThat(home.lent().usedBytes()).isZero();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("slow")
  void aRemovalThatMeetsTheEndOfTheSessionFreesTheMemoryAtOnce(boolean replaces) {
    String large = "x".repeat((int) SmallFiles.MOST_FILE_BYTES + 1); // a small file is freed later
    for (int micros = 190_000; micros < 205_000; micros += 250) {
      var unused = files(home).make("next", "");
      rewriteInTurn(writer);
      rewrite(writer, large);
      cluster.pass(Duration.ofNanos(1000L * micros));
      unused = files(writer).lookup("file").inode();

      if (!replaces) {
        files(writer).unlink("file");
        assertThat(home.lent().usedBytes()).as("unlink after %d µs", micros).isZero();
      }
      writer.files().rename(InodeId.ROOT, Name.of("next"), InodeId.ROOT, Name.of("file"), 0);
      assertThat(home.lent().usedBytes()).as("rename after %d µs", micros).isZero();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aSyncedFileKeepsItsSizeWhenItsHomeIsLost(boolean inTurn) {
    rewriteInTurn(inTurn ? new NodeHost[] {home, writer} : new NodeHost[] {writer});
    rewrite(writer, "x".repeat(100));

    writer.files().sync();
    home.kill();
    home.loseMemory();
    cluster.awaitLeaseEnd(home);

    assertThat(files(writer).size(file)).isEqualTo(100);
  }

  @Test
  void theLossOfTheWriterLosesNothing() {
    rewriteInTurn(writer);

    writer.kill();
    writer.loseMemory();
    cluster.awaitLeaseEnd(writer);

    assertThat(files(home).size(file)).isEqualTo(8);
    assertThat(files(home).content(file)).isEqualTo("node2 19");
  }
}
