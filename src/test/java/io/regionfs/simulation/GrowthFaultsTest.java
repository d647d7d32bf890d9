package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.fs.OpenFile;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

class GrowthFaultsTest extends WorstMoments {
  private static final int HOME_BYTES = 1 << 20;
  private static final int PAGE = 4096;

  private boolean wasCutOff;

  static Stream<Arguments> cuts() {
    return Stream.of(1, 2)
        .flatMap(
            copies ->
                IntStream.rangeClosed(1, 8)
                    .boxed()
                    .flatMap(
                        call ->
                            Stream.of(false, true).map(own -> Arguments.of(copies, call, own))));
  }

  @ParameterizedTest
  @MethodSource("cuts")
  void aFullHomeThatIsCutOffIsNoFullCluster(int copies, int atCall, boolean writesAtHome) {
    NodeHost home = cluster.add(HOME_BYTES, "dirsync");
    NodeHost.Node other = start(3).get(0);
    Program writer = new Program(writesAtHome ? home.node() : other);
    InodeId file = makeFile(home.node(), directory(home.node(), "replicas", "" + copies));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, PAGE, 1, true);
      fill(home.node());
      cutOffAt(home, atCall);

      try {
        writer.write(open, 0, PAGE, 2, true);
      } catch (FsException e) {
        assertThat(e.errno()).as("%s", Arrays.toString(e.getSuppressed())).isEqualTo(Errno.EIO);
        assertThat(copies).as("with a backup it fails over").isOne();
        return;
      } finally {
        assertThat(wasCutOff).as("cut off during the write").isTrue();
      }

      assertThat(writer.read(open, 0, 3 * PAGE)).hasSize(2 * PAGE / Long.BYTES).endsWith(2);
    }
  }

  @Test
  void aSoftMountTimesOutIfTheFullHomeFallsSilent() {
    NodeHost home = cluster.add(HOME_BYTES, "dirsync");
    Program writer = new Program(cluster.add(AMPLE_BYTES, "dirsync", "soft", "timeout=2").node());
    InodeId file = makeFile(home.node(), directory(home.node()));
    try (OpenFile open = open(writer.node, file)) {
      writer.write(open, 0, PAGE, 1, true);
      fill(home.node());
      Runnable answer = cluster.network.drop(call -> call.request().getHome().hasStat());

      assertThatThrownBy(() -> writer.write(open, 0, PAGE, 2, true))
          .hasMessageContaining("ETIMEDOUT");

      answer.run();
      writer.write(open, 0, PAGE, 3, true);
      assertThat(writer.read(open, 0, 3 * PAGE)).hasSize(2 * PAGE / Long.BYTES).endsWith(3);
    }
  }

  private void fill(NodeHost.Node home) {
    InodeId filler =
        home.files().makeFile(InodeId.ROOT, Name.of("filler"), 0666, Program.CALLER).inode();
    try (OpenFile open = open(home, filler)) {
      new Program(home).write(open, 0, HOME_BYTES - PAGE, 1, false);
    }
    cluster.awaitRenewals();
  }

  /** For longer than its lease, when the cluster has made so many further calls to homes. */
  private void cutOffAt(NodeHost host, int atCall) {
    AtomicInteger calls = new AtomicInteger();
    var unused =
        cluster.network.drop(
            call -> {
              if (call.request().hasHome() && calls.incrementAndGet() == atCall) {
                wasCutOff = true;
                Runnable reconnect = cluster.network.isolate(host.name);
                cluster.scheduler.after(Duration.ofSeconds(15).toNanos(), reconnect);
              }
              return false;
            });
  }
}
