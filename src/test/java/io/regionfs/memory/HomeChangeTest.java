package io.regionfs.memory;

import static io.regionfs.memory.SimulatedHomes.ONE;
import static io.regionfs.memory.SimulatedHomes.THREE;
import static io.regionfs.memory.SimulatedHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.proto.AdoptCopy;
import io.regionfs.proto.ChangeLayout;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.SimulatedCluster;
import io.regionfs.testing.Rounds;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A region keeps its copies while its home changes. A fourth host uses it. */
@SuppressWarnings({"MustBeClosedChecker", "NullAway.Init"}) // by make() and close()
@Tag("slow")
class HomeChangeTest {
  private static final List<NodeId> HOSTS = List.of(ONE, TWO, THREE);
  private static final int MOST_BYTES = 3 << 20;

  private SimulatedHomes homes;
  private InodeId inode;
  private RemoteRegions fourth;
  private RegionBytes bytes;
  private Region region;
  private List<Network.Call> layoutChanges;

  /** What the region has to contain. */
  private byte[] model = new byte[0];

  /** How many faults and moves have begun, and how many have ended. */
  private int begun;

  private int ended;

  @AfterEach
  void close() throws IOException {
    region.close();
    bytes.close();
    homes.close();
  }

  private void make(int hosts) throws IOException {
    make(hosts, SimulatedCluster.SEED);
  }

  private void make(int hosts, long seed) throws IOException {
    homes = new SimulatedHomes(HOSTS.size(), new SimulatedCluster(seed));
    inode = homes.make(hosts);
    fourth = homes.outsider.remote();
    bytes = new RegionBytes(fourth);
    region = homes.outsider.regions().open(inode, ONE, false);
    write(0, RegionBytes.pattern(2_000_000, 1));
    layoutChanges = homes.network.record(call -> call.request().getOperation().hasChangeLayout());
  }

  /** The shortest list of copies that a home has given the service. */
  private int fewestCopies() {
    int fewest = Integer.MAX_VALUE;
    int home = ONE.value();
    for (Network.Call call : layoutChanges) {
      ChangeLayout change = call.request().getOperation().getChangeLayout();
      if (change.getNode() == home) {
        fewest = Math.min(fewest, change.getLayout().getParts(0).getInSyncCount());
      }
      home = change.getLayout().getParts(0).getPrimary();
    }
    return fewest;
  }

  private void write(int offset, byte[] data) {
    bytes.write(region, offset, data);
    expect(offset, data);
  }

  private void expect(int offset, byte[] data) {
    model = Arrays.copyOf(model, Math.max(model.length, offset + data.length));
    System.arraycopy(data, 0, model, offset, data.length);
  }

  private void assertWhole() {
    assertThat(Arrays.mismatch(bytes.read(region, 0, 8 << 20), model))
        .as("first wrong byte")
        .isEqualTo(-1);
  }

  private NodeId home() {
    return homes.layout(inode).home();
  }

  private List<NodeId> copies() {
    return homes.layout(inode).part(0).inSync();
  }

  private NodeId hostWithoutBytes() {
    return HOSTS.stream()
        .filter(host -> !host.equals(home()) && !copies().contains(host))
        .findAny()
        .orElseThrow();
  }

  @Test
  void threeHostsOutliveTwoThatEndOneAfterTheOther() throws IOException {
    make(3);
    homes.kill(ONE);
    write(5, RegionBytes.pattern(100, 2));
    homes.kill(home());

    assertWhole();
  }

  @Test
  void aHomeThatStartsAgainKeepsItsCopies() throws IOException {
    make(2);
    homes.restart(ONE);
    write(5, RegionBytes.pattern(100, 2));
    homes.assertCopiesAreEqual(inode);

    assertThat(home()).isEqualTo(ONE);
    assertThat(fewestCopies()).isEqualTo(1);
    homes.kill(home());
    assertWhole();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aRegionHasItsCopiesThroughoutAMove(boolean toCopy) throws IOException {
    make(2);
    Instant mtime = region.stat().mtime();
    NodeId to = toCopy ? copies().get(0) : hostWithoutBytes();
    NodeId copy = toCopy ? ONE : copies().get(0);

    assertThat(homes.move(inode, ONE, to)).isEmpty();

    assertThat(home()).isEqualTo(to);
    assertThat(copies()).containsExactly(copy);
    assertThat(fewestCopies()).isEqualTo(1);
    assertThat(region.stat().mtime()).isEqualTo(mtime);
    write(5, RegionBytes.pattern(100, 2));
    homes.kill(to);
    assertWhole();
  }

  @Test
  void aCopyMoves() throws IOException {
    make(2);
    NodeId to = hostWithoutBytes();

    assertThat(homes.move(inode, copies().get(0), to)).isEmpty();

    assertThat(copies()).containsExactly(to);
    assertThat(fewestCopies()).isEqualTo(1);
    homes.kill(ONE);
    assertWhole();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void theServiceNeedNotAnswerTheOldHome(boolean carriedOut) throws IOException {
    make(2);
    var failure = homes.failPromotion(Errno.ETIMEDOUT, carriedOut);

    assertThat(homes.move(inode, ONE, TWO)).isEmpty();

    assertThat(failure).isDone();
    assertThat(home()).isEqualTo(TWO);
    write(5, RegionBytes.pattern(100, 2));
    homes.assertCopiesAreEqual(inode);
    assertWhole();
  }

  /** The home has changed one of the copies, and ended. Either of them may replace it. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void copiesBecomeEqualAfterHalfAChange(int which) throws IOException {
    make(3);
    region.allocate(FallocateMode.PUNCH_HOLE, 100_000, 1_500_000);
    NodeId ahead = copies().get(which);
    byte[] record = RegionBytes.pattern(100, 2);
    homes.host(ONE).kill();
    AdoptCopy ask = AdoptCopy.newBuilder().setHome(ONE.value()).setSize(model.length).build();
    var _ = fourth.adoptCopy(inode, ahead, 5, ask);
    try (Region copy = fourth.openCopy(inode, ahead, 5)) {
      bytes.write(copy, 1_000_000, record);
      bytes.append(copy, record, 77);
    }

    try (Region again = fourth.open(inode, homes.homeAfter(ONE, inode), false)) {
      assertThat(bytes.append(again, record, 77)).isEqualTo(model.length);
      assertThat(again.stat().size()).isEqualTo(model.length + record.length);
    }
    homes.start(ONE);
    homes.assertCopiesAreEqual(inode);
    assertThat(fewestCopies()).isEqualTo(1);
  }

  static LongStream seeds() {
    long count = Long.getLong("regionfs.seeds", Rounds.of(2, 16));
    return LongStream.range(SimulatedCluster.SEED, SimulatedCluster.SEED + count);
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void itIsAnArrayOfBytesWhateverHappensToHosts(long seed) throws IOException {
    make(2 + (int) (seed % 2), seed);
    Random random = new Random(seed);
    for (int round = 0; round < 8; round++) {
      homes.assertCopiesAreEqual(inode);
      var changes = homes.cluster.runInBackground(() -> change(random, 6));
      homes.pause(Duration.ofMillis(20));
      disturb(random);
      if (random.nextBoolean()) {
        homes.assertCopiesAreEqual(inode);
        disturb(random);
      }
      homes.cluster.join(changes);
    }
    homes.assertCopiesAreEqual(inode);
    homes.kill(home());
    assertWhole();
  }

  private void change(Random random, int times) {
    for (int i = 0; i < times; i++) {
      change(random);
      assertWhole();
    }
  }

  /** Only a second disturbance during an append may leave its outcome unknown. */
  private void append(byte[] data) {
    int endedBefore = ended;
    homes.cluster.tell("append at " + model.length);
    try {
      assertThat(bytes.append(region, data)).isEqualTo(model.length);
    } catch (FsException e) {
      assertThat(e).hasMessageContaining("not known whether the bytes were appended");
      assertThat(begun - endedBefore).as("disturbances during the append").isGreaterThan(1);
      if (region.stat().size() == model.length) {
        return;
      }
    }
    expect(model.length, data);
  }

  private void change(Random random) {
    int offset = random.nextInt(MOST_BYTES);
    byte[] data = RegionBytes.pattern(1 + random.nextInt(40_000), random.nextLong());
    switch (random.nextInt(8)) {
      case 0 -> {
        region.truncate(offset);
        model = Arrays.copyOf(model, offset);
      }
      case 1 -> {
        region.allocate(FallocateMode.PUNCH_HOLE, offset, data.length);
        int end = Math.min(offset + data.length, model.length);
        Arrays.fill(model, Math.min(offset, end), end, (byte) 0);
      }
      case 2, 3, 4 -> append(data);
      default -> write(offset, data);
    }
  }

  private void disturb(Random random) {
    begun++;
    NodeId home = home();
    NodeId other = HOSTS.get((HOSTS.indexOf(home) + 1 + random.nextInt(2)) % HOSTS.size());
    int kind = random.nextInt(6);
    homes.cluster.tell("disturbance " + kind + " of home " + home + ", other " + other);
    switch (kind) {
      case 0 -> homes.restart(home);
      case 1 -> homes.cutOff(home, inode);
      case 2 -> {
        homes.kill(home);
        var _ = homes.homeAfter(home, inode);
        homes.start(home);
      }
      case 3 -> homes.restartWithoutMemory(home);
      default -> {
        assertThat(homes.move(inode, home, other)).isEmpty();
        if (random.nextBoolean()) {
          ended++;
          begun++;
          homes.restartWithoutMemory(other);
        }
      }
    }
    ended++;
  }
}
