package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.OpenFile;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.lanes.LaneOptions;
import io.regionfs.net.verbs.lanes.LaneTraffic;
import io.regionfs.net.verbs.lanes.LanedFabric;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** How many lanes a host with 64 processors opens, and what they do to the time of a transfer. */
class LaneLoadTest {
  private static final int MIB = 1 << 20;
  private static final int SMALL = 128 << 10;
  private static final long ROUND_TRIP_NANOS = 500_000;

  /** A home with one file, and the hosts that use it. */
  private static final class Hosts implements AutoCloseable {
    final SimulatedCluster cluster;
    final NodeHost home;
    final InodeId file;

    Hosts(int links) throws IOException {
      LaneOptions lanes =
          new LaneOptions(IntStream.range(1, links).mapToObj(Network::addressOfLink).toList(), 1);
      cluster =
          new SimulatedCluster(
              new Scheduler(SimulatedCluster.SEED),
              1,
              MetadataOptions.DEFAULT_SHARED_PAUSE,
              lanes.sizedFor(64));
      cluster.device = new SimulatedFabric.Device(AtomicCapability.GLOBAL, false);
      cluster.network.fixedDelayNanos = ROUND_TRIP_NANOS / 2;
      home = cluster.add(64 << 20, "dirsync");
      file = home.files().makeFile(InodeId.ROOT, Name.of("file"), 0666, Program.CALLER).inode();
      try (OpenFile open = home.files().open(file, Program.O_RDWR, Program.CALLER)) {
        new Program(home.node()).write(open, 0, MIB, 1, false);
      }
    }

    User add() throws IOException {
      NodeHost host = cluster.add(8 << 20, "dirsync");
      return new User(cluster, host, host.files().open(file, Program.O_RDWR, Program.CALLER));
    }

    @Override
    public void close() throws IOException {
      cluster.close();
    }
  }

  private record User(SimulatedCluster cluster, NodeHost host, OpenFile open) {
    void read(int bytes, int times) {
      Program program = new Program(host.node());
      for (int i = 0; i < times; i++) {
        long[] numbers = program.read(open, 0, bytes);
        assertThat(numbers[0] + numbers[bytes / Long.BYTES - 1]).isEqualTo(2);
      }
    }

    void write(int bytes, int times) {
      Program program = new Program(host.node());
      for (int i = 0; i < times; i++) {
        program.write(open, 0, bytes, 1, false);
      }
    }

    void readWithManyPrograms() {
      Stream.generate(() -> cluster.runInBackground(() -> read(SMALL, 40)))
          .limit(16)
          .toList()
          .forEach(cluster::join);
      cluster.pass(Duration.ofMillis(500)); // lanes open in the background
    }

    /** The least of some attempts, because a transfer now and then confirms its keys first. */
    long nanosOf(Runnable transfer) {
      long least = Long.MAX_VALUE;
      for (int i = 0; i < 3; i++) {
        long start = cluster.scheduler.now();
        transfer.run();
        least = Math.min(least, cluster.scheduler.now() - start);
      }
      return least;
    }

    List<Long> byLink(ToLongFunction<LaneTraffic.Use> figure) {
      LanedFabric fabric = (LanedFabric) host.node().core().session().transports().fabric();
      return fabric.traffic().now().stream().map(figure::applyAsLong).toList();
    }

    long lanes() {
      return byLink(LaneTraffic.Use::lanes).stream().mapToLong(Long::longValue).sum();
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 4})
  void lanesAddNoRoundTrip(int links) throws IOException {
    try (Hosts hosts = new Hosts(links)) {
      User user = hosts.add();
      user.readWithManyPrograms();
      assertThat(user.lanes()).isEqualTo(8);
      for (int bytes : List.of(4096, SMALL, MIB)) {
        assertThat(user.nanosOf(() -> user.read(bytes, 1))).isLessThan(ROUND_TRIP_NANOS * 3 / 2);
        assertThat(user.nanosOf(() -> user.write(bytes, 1))).isLessThan(ROUND_TRIP_NANOS * 3 / 2);
      }
    }
  }

  @Test
  void oneProgramReadsAndWritesOverAllSlowLinks() throws IOException {
    try (Hosts hosts = new Hosts(4)) {
      hosts.cluster.network.nanosPerByte = 40;
      long mostNanos = (long) (40L * MIB / 3.4);
      User user = hosts.add();
      user.write(MIB, 10);
      assertThat(user.nanosOf(() -> user.write(MIB, 1))).isLessThan(mostNanos);
      assertThat(user.nanosOf(() -> user.read(MIB, 1))).isLessThan(mostNanos);
    }
  }

  @Test
  void smallReadsUseAllLinksAboutEqually() throws IOException {
    try (Hosts hosts = new Hosts(4)) {
      User user = hosts.add();
      user.readWithManyPrograms();
      user.readWithManyPrograms();
      List<Long> bytes = user.byLink(LaneTraffic.Use::bytes);
      assertThat(bytes).hasSize(4);
      assertThat(Collections.min(bytes)).isGreaterThan(Collections.max(bytes) / 2);
    }
  }

  @Test
  void lanesOpenAndCloseWithTheLoad() throws IOException {
    try (Hosts hosts = new Hosts(1)) {
      User user = hosts.add();
      user.read(MIB, 20);
      assertThat(user.lanes()).isEqualTo(1);
      user.readWithManyPrograms();
      assertThat(user.lanes()).isEqualTo(8);
      for (int i = 0; i < 13; i++) {
        hosts.cluster.pass(Duration.ofSeconds(5));
        user.read(SMALL, 1);
      }
      assertThat(user.lanes()).isEqualTo(1);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void aHomeAcceptsOnlySoManyLanes(int links) throws IOException {
    try (Hosts hosts = new Hosts(links)) {
      long further = 0;
      User last = hosts.add();
      for (int i = 0; i < 10; i++) {
        last.readWithManyPrograms();
        further += last.lanes() - 1;
        last = hosts.add();
      }
      assertThat(further).isEqualTo(64);
      last.readWithManyPrograms();
      assertThat(last.lanes()).isEqualTo(links);
      hosts.cluster.pass(Duration.ofSeconds(65));
      last.readWithManyPrograms();
      assertThat(last.lanes()).isEqualTo(8);
    }
  }

  @Test
  void aHomeThatDoesNotTieLanesGetsOnlyOne() throws IOException {
    try (Hosts hosts = new Hosts(2)) {
      hosts.cluster.network.intercept((call, responder, next) ->
          next.handle(
              call.request(),
              !call.request().hasLane()
                  ? responder
                  : reply ->
                      responder.reply(
                          reply.toBuilder()
                              .setLane(reply.getLane().toBuilder().clearTied())
                              .build())));
      User user = hosts.add();
      user.readWithManyPrograms();
      assertThat(user.lanes()).isEqualTo(1);
    }
  }
}
