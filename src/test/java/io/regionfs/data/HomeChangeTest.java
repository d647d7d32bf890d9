package io.regionfs.data;

import static io.regionfs.data.MovingHomes.ONE;
import static io.regionfs.data.MovingHomes.THREE;
import static io.regionfs.data.MovingHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.model.Errno;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.AdoptCopy;
import io.regionfs.testing.Rounds;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.DeviceUnderTest;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A region keeps its copies while its home changes. A fourth host uses it. */
@Timeout(90)
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class HomeChangeTest {
  private static final InodeId INODE = new InodeId(1);
  private static final List<NodeId> HOSTS = List.of(ONE, TWO, THREE);
  private static final int MOST_BYTES = 3 << 20;

  private final DeviceUnderTest device = new SeatedDevice(Atomics.GLOBAL);
  private final MovingHomes homes = new MovingHomes(device, ONE, TWO, THREE);
  private final Fabric fabric = device.open();
  private final RemoteRegions fourth = homes.remote(fabric);
  private final RegionBytes bytes = new RegionBytes(fourth);
  private final Region region = homes.following(fourth).open(INODE, ONE, false);

  /** What the region has to contain. */
  private byte[] model = new byte[0];

  HomeChangeTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    region.close();
    bytes.close();
    fourth.close();
    homes.close();
    fabric.close();
    device.close();
  }

  private void make(int hosts) {
    homes.make(INODE, hosts);
    write(0, RegionBytes.pattern(2_000_000, 1));
    var unused = homes.fewestCopies();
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
    return homes.attributes(INODE).home();
  }

  private List<NodeId> copies() {
    return homes.attributes(INODE).layout().part(0).inSync();
  }

  private NodeId hostWithoutBytes() {
    return HOSTS.stream()
        .filter(host -> !host.equals(home()) && !copies().contains(host))
        .findAny()
        .orElseThrow();
  }

  @Test
  void threeHostsOutliveTwoThatEndOneAfterTheOther() throws Exception {
    make(3);
    homes.kill(ONE);
    write(5, RegionBytes.pattern(100, 2));
    homes.kill(home());

    assertWhole();
  }

  @Test
  void aHomeThatStartsAgainKeepsItsCopies() throws Exception {
    make(2);
    homes.restart(ONE);
    write(5, RegionBytes.pattern(100, 2));
    homes.assertCopiesAreEqual(INODE);

    if (home().equals(ONE)) { // unless the copy was faster
      assertThat(homes.fewestCopies()).isEqualTo(1);
    }
    homes.kill(home());
    assertWhole();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aRegionHasItsCopiesThroughoutAMove(boolean toCopy) throws Exception {
    make(2);
    Instant mtime = region.stat().mtime();
    NodeId to = toCopy ? copies().get(0) : hostWithoutBytes();
    NodeId copy = toCopy ? ONE : copies().get(0);

    assertThat(homes.move(INODE, ONE, to)).isEmpty();

    assertThat(home()).isEqualTo(to);
    assertThat(copies()).containsExactly(copy);
    assertThat(homes.fewestCopies()).isEqualTo(1);
    assertThat(region.stat().mtime()).isEqualTo(mtime);
    write(5, RegionBytes.pattern(100, 2));
    homes.kill(to);
    assertWhole();
  }

  @Test
  void aCopyMoves() throws Exception {
    make(2);
    NodeId to = hostWithoutBytes();

    assertThat(homes.move(INODE, copies().get(0), to)).isEmpty();

    assertThat(copies()).containsExactly(to);
    assertThat(homes.fewestCopies()).isEqualTo(1);
    homes.kill(ONE);
    assertWhole();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void theServiceNeedNotAnswerTheOldHome(boolean carriedOut) throws Exception {
    make(2);
    homes.failNext(new FsException(Errno.ETIMEDOUT, "as the test wants it"), carriedOut);

    assertThat(homes.move(INODE, ONE, TWO)).isEmpty();

    assertThat(homes.hasFailed()).isTrue();
    assertThat(home()).isEqualTo(TWO);
    write(5, RegionBytes.pattern(100, 2));
    homes.assertCopiesAreEqual(INODE);
    assertWhole();
  }

  /** The home has changed one of the copies, and ended. Either of them may replace it. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void copiesBecomeEqualAfterHalfAChange(int which) throws Exception {
    make(3);
    region.allocate(FallocateMode.PUNCH_HOLE, 100_000, 1_500_000);
    NodeId ahead = copies().get(which);
    byte[] record = RegionBytes.pattern(100, 2);
    homes.whileDown(
        ONE,
        () -> {
          AdoptCopy ask = AdoptCopy.newBuilder().setHome(ONE.value()).setSize(model.length).build();
          var unused = fourth.adoptCopy(INODE, ahead, 5, ask);
          try (Region copy = fourth.openCopy(INODE, ahead, 5)) {
            bytes.write(copy, 1_000_000, record);
            bytes.append(copy, record, 77);
          }
        });

    try (Region again = fourth.open(INODE, homes.homeAfter(ONE, INODE), false)) {
      assertThat(bytes.append(again, record, 77)).isEqualTo(model.length);
      assertThat(again.stat().size()).isEqualTo(model.length + record.length);
    }
    homes.start(ONE);
    homes.assertCopiesAreEqual(INODE);
    assertThat(homes.fewestCopies()).isEqualTo(1);
  }

  static LongStream seeds() {
    return LongStream.rangeClosed(1, Long.getLong("regionfs.seeds", Rounds.of(2, 16)));
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void itIsAnArrayOfBytesWhateverHappensToHosts(long seed) throws Exception {
    make(2 + (int) (seed % 2));
    AtomicBoolean done = new AtomicBoolean();
    Parallel.run(
        2,
        thread -> {
          Random random = new Random(1000 * seed + thread);
          try {
            for (int step = 0; !done.get() && (thread == 0 || step < 10); step++) {
              if (thread == 0) {
                change(random);
                assertWhole();
              } else {
                disturb(random);
              }
            }
          } finally {
            done.set(true);
          }
        });
    homes.assertCopiesAreEqual(INODE);
    homes.kill(home());
    assertWhole();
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
      case 2, 3 -> {
        assertThat(bytes.append(region, data)).isEqualTo(model.length);
        expect(model.length, data);
      }
      default -> write(offset, data);
    }
  }

  private void disturb(Random random) throws Exception {
    homes.assertCopiesAreEqual(INODE);
    NodeId home = home();
    NodeId other = HOSTS.get((HOSTS.indexOf(home) + 1 + random.nextInt(2)) % HOSTS.size());
    switch (random.nextInt(6)) {
      case 0 -> homes.restart(home);
      case 1 -> homes.cutOff(home, INODE);
      case 2 -> {
        homes.kill(home);
        var unused = homes.homeAfter(home, INODE);
        homes.start(home);
      }
      case 3 -> homes.restartWithoutMemory(home);
      default -> {
        assertThat(homes.move(INODE, home, other)).isEmpty();
        if (random.nextBoolean()) {
          homes.restartWithoutMemory(other);
        }
      }
    }
  }
}
