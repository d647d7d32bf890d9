package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.OpenFile;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.lanes.LaneOptions;
import io.regionfs.net.verbs.lanes.LaneTraffic;
import io.regionfs.net.verbs.lanes.LanedFabric;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.CsvSource;

/** Hosts with two links, of which one fails at a bad moment. */
@ParameterizedClass
@CsvSource({"0,false", "0,true", "1,false", "1,true"})
class LanesTest {
  private static final int BYTES = 256 << 10;

  /** On each link: more than a connection request can name. */
  private static final long LANES = 6;

  private static final LaneOptions.Slicing ALWAYS = new LaneOptions.Slicing(512, 0);

  private final int link;
  private final SimulatedCluster cluster;
  private final NodeHost home;
  private final NodeHost writer;
  private final InodeId file;

  LanesTest(int link, boolean cards) throws IOException {
    this.link = link;
    cluster =
        new SimulatedCluster(
            new Scheduler(SimulatedCluster.SEED),
            1,
            MetadataOptions.DEFAULT_SHARED_PAUSE,
            new LaneOptions(List.of(Network.addressOfLink(1)), (int) LANES, true, ALWAYS));
    cluster.device =
        new SimulatedFabric.Device(
            cards ? AtomicCapability.DEVICE : AtomicCapability.GLOBAL, cards);
    home = cluster.add(64 << 20, "dirsync");
    writer = cluster.add(64 << 20, "dirsync");
    file = home.files().makeFile(InodeId.ROOT, Name.of("file"), 0666, Program.CALLER).inode();
  }

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  private OpenFile open(NodeHost host) {
    return host.files().open(file, Program.O_RDWR, Program.CALLER);
  }

  private void write(OpenFile open, int block, long number) {
    new Program(writer.node()).write(open, (long) block * BYTES, BYTES, number, false);
  }

  private long[] numbersIn(NodeHost reader, int block) {
    try (OpenFile open = open(reader)) {
      return Arrays.stream(new Program(reader.node()).read(open, (long) block * BYTES, BYTES))
          .distinct()
          .toArray();
    }
  }

  private List<Long> openLanes() {
    LanedFabric fabric = (LanedFabric) writer.node().core().session().transports().fabric();
    return fabric.traffic().now().stream().map(LaneTraffic.Use::lanes).toList();
  }

  /** Writes blocks 0 to 2. The writer then has all lanes, and memory for the next block. */
  private OpenFile warmUp() {
    OpenFile open = open(writer);
    for (int block = 0; block < 3; block++) {
      write(open, block, 1);
      cluster.pass(Duration.ofMillis(100));
    }
    return open;
  }

  @Test
  void lanesOpenForLargeTransfersAndAgainAfterACut() {
    new Program(writer.node()).write(open(writer), 0, 256, 1, false);
    cluster.pass(Duration.ofSeconds(1));
    assertThat(openLanes()).containsExactly(1L);
    OpenFile open = warmUp();
    assertThat(openLanes()).containsExactly(LANES, LANES);
    Runnable heal = cluster.network.cutLink(home.name, link);
    write(open, 0, 2);
    assertThat(openLanes().get(link)).isZero();
    heal.run();
    cluster.eventually(() -> {
      write(open, 0, 3);
      assertThat(openLanes()).containsExactly(LANES, LANES);
    });
    assertThat(numbersIn(writer, 0)).containsExactly(3);
  }

  @Test
  void aSizeIsPublishedOnlyWhenTheBytesOfAllLanesHaveArrived() {
    OpenFile open = warmUp();
    OpenFile atHome = open(home);
    var _ = cluster.network.cutLink(writer.name, link);
    var writing = cluster.runInBackground(() -> write(open, 3, 2));
    cluster.pass(Duration.ofSeconds(1));
    assertThat(new Program(home.node()).read(atHome, 3 * BYTES, BYTES).length).isZero();
    cluster.join(writing);
    assertThat(numbersIn(home, 3)).containsExactly(2);
  }

  @Test
  void lateBytesOfACutLaneDoNotOverwriteALaterWrite() {
    OpenFile open = warmUp();
    for (int round = 0; round < 8; round++) { // the network loses some late bytes by itself
      cluster.pass(Duration.ofMinutes(1)); // a link that fails more often is left out
      cluster.eventually(() -> {
        write(open, 0, 1);
        assertThat(openLanes()).containsExactly(LANES, LANES);
      });
      Runnable heal = cluster.network.cutLink(writer.name, link);
      write(open, 0, 2);
      write(open, 0, 3);
      heal.run();
      cluster.pass(Connection.FENCED_AFTER);
      assertThat(numbersIn(home, 0)).containsExactly(3);
      for (int i = 0; i < 8; i++) { // transfers go in small pieces for a while after a time-out
        cluster.pass(Duration.ofSeconds(1));
        write(open, 0, 1);
      }
    }
  }

  @Test
  void aNewProcessFencesAllLanesOfItsPredecessor() {
    for (int round = 0; round < 4; round++) {
      OpenFile open = warmUp();
      Runnable heal = cluster.network.cutLink(home.name, link);
      writer.process().execute(() -> write(open, 0, 2));
      cluster.pass(Duration.ofMillis(50));
      writer.kill();
      cluster.startAgain(writer);
      write(open(writer), 0, 3);
      heal.run();
      cluster.pass(Connection.FENCED_AFTER);
      assertThat(numbersIn(home, 0)).containsExactly(3);
    }
  }

  @Test
  void hostsThatHaveNeverMetKeepTheirLeasesAndFindEachOther() {
    cluster.hosts().forEach(host -> cluster.network.cutLink(host.name, link));
    cluster.pass(Duration.ofSeconds(30));
    warmUp().close();
    assertThat(numbersIn(home, 2)).containsExactly(1);
    assertThat(cluster.nodes).allMatch(host -> host.node().membership().lostLeases() == 0);
  }
}
