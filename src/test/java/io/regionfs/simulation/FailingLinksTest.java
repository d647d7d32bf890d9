package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.OpenFile;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.net.rpc.Pings;
import io.regionfs.net.verbs.lanes.LaneOptions;
import io.regionfs.net.verbs.lanes.LaneTraffic;
import io.regionfs.net.verbs.lanes.LanedFabric;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Links that take connections and pass small packets, but lose transfers. */
class FailingLinksTest {
  private static final int BYTES = 256 << 10;
  private static final Duration STALL = Duration.ofSeconds(1);
  private static final Duration BETWEEN_ROUNDS = Duration.ofMillis(500);
  private static final String DROPS = "passes small packets but drops large ones";

  /** A home, and a host that writes and reads its file. */
  private static final class Hosts implements AutoCloseable {
    final SimulatedCluster cluster;
    final NodeHost home;
    final NodeHost user;
    final InodeId file;
    long number;

    Hosts(int links) throws IOException {
      var further = List.of(Network.addressOfLink(1)).subList(0, links - 1);
      cluster =
          new SimulatedCluster(
              new Scheduler(SimulatedCluster.SEED),
              1,
              MetadataOptions.DEFAULT_SHARED_PAUSE,
              new LaneOptions(further, 1));
      home = cluster.add(64 << 20, "dirsync");
      user = cluster.add(64 << 20, "dirsync");
      file = home.files().makeFile(InodeId.ROOT, Name.of("file"), 0666, Program.CALLER).inode();
    }

    /** Writes and reads back for this time. Returns how many rounds have stalled. */
    int stallsIn(Duration time) {
      int stalls = 0;
      long end = cluster.scheduler.now() + time.toNanos();
      Program program = new Program(user.node());
      try (OpenFile open = user.files().open(file, Program.O_RDWR, Program.CALLER)) {
        while (cluster.scheduler.now() < end) {
          long start = cluster.scheduler.now();
          program.write(open, 0, BYTES, ++number, false);
          long[] words = program.read(open, 0, BYTES);
          assertThat(List.of(words[0], words[BYTES / Long.BYTES - 1])).containsOnly(number);
          stalls += cluster.scheduler.now() - start > STALL.toNanos() ? 1 : 0;
          cluster.pass(BETWEEN_ROUNDS);
        }
      }
      return stalls;
    }

    String trouble() {
      return user.node().core().remote().linkTrouble();
    }

    void assertBothLinksAreUsed() {
      assertThat(stallsIn(Duration.ofSeconds(15))).isZero();
      LanedFabric fabric = (LanedFabric) user.node().core().session().transports().fabric();
      assertThat(fabric.traffic().now()).map(LaneTraffic.Use::lanes).containsExactly(1L, 1L);
      assertThat(trouble()).isEmpty();
    }

    @Override
    public void close() throws IOException {
      cluster.close();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "0, false, false", "0, false, true", "0, true, false", "0, true, true",
    "1, false, false", "1, false, true", "1, true, false", "1, true, true"
  })
  void aLinkThatDropsLargeFramesCostsOnePauseAndIsReportedUntilItHeals(
      int link, boolean isInbound, boolean hasWorked) throws IOException {
    try (Hosts hosts = new Hosts(2)) {
      if (hasWorked) {
        hosts.assertBothLinksAreUsed();
      }
      Runnable heal =
          hosts.cluster.network.narrowLink(hosts.home.name, link, isInbound, Network.SMALL_MTU);

      assertThat(hosts.stallsIn(Duration.ofSeconds(40)))
          .isLessThanOrEqualTo(hasWorked || link == 0 ? 1 : 0);
      assertThat(hosts.trouble()).contains(hosts.home.name).containsOnlyOnce(DROPS);

      heal.run();
      hosts.cluster.pass(Duration.ofSeconds(15));
      assertThat(hosts.trouble()).as("without any load").isEmpty();
      hosts.assertBothLinksAreUsed();
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void aLinkThatPassesItsTestButLosesTransfersIsLeftOutForATime(int link) throws IOException {
    try (Hosts hosts = new Hosts(2)) {
      Runnable heal =
          hosts.cluster.network.narrowLink(hosts.home.name, link, true, 2 * Pings.FULL_FRAME_BYTES);

      assertThat(hosts.stallsIn(Duration.ofSeconds(30))).isBetween(1, 3);
      assertThat(hosts.trouble()).containsOnlyOnce("keeps losing transfers");
      assertThat(hosts.stallsIn(Duration.ofMinutes(2))).isLessThanOrEqualTo(3);

      heal.run();
      hosts.cluster.pass(Duration.ofMinutes(4));
      hosts.assertBothLinksAreUsed();
    }
  }

  @Test
  void theOnlyLinkIsReportedWhileItsTransfersWait() throws IOException {
    try (Hosts hosts = new Hosts(1)) {
      Runnable heal = hosts.cluster.network.narrowLink(hosts.home.name, 0, true, Network.SMALL_MTU);
      var transfers = hosts.cluster.runInBackground(() -> hosts.stallsIn(STALL));
      hosts.cluster.pass(Duration.ofSeconds(5));
      assertThat(hosts.trouble()).contains(DROPS);

      heal.run();
      hosts.cluster.join(transfers);
      hosts.cluster.pass(Duration.ofSeconds(15));
      assertThat(hosts.trouble()).isEmpty();
    }
  }

  @Test
  void aDeadLinkIsReportedButNotTheLinksOfADeadHost() throws IOException {
    try (Hosts hosts = new Hosts(2)) {
      hosts.assertBothLinksAreUsed();
      var _ = hosts.cluster.network.cutLink(hosts.home.name, 1);
      assertThat(hosts.stallsIn(Duration.ofSeconds(10))).isEqualTo(1);
      assertThat(hosts.trouble()).containsOnlyOnce("does not answer");

      hosts.home.kill();
      hosts.cluster.pass(Duration.ofSeconds(15));
      assertThat(hosts.trouble()).isEmpty();
    }
  }
}
