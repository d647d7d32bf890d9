package io.regionfs.memory.parts;

import static io.regionfs.memory.SimulatedHomes.ONE;
import static io.regionfs.memory.SimulatedHomes.THREE;
import static io.regionfs.memory.SimulatedHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.Region;
import io.regionfs.memory.RegionBytes;
import io.regionfs.memory.Regions;
import io.regionfs.memory.SimulatedHomes;
import io.regionfs.simulation.SimulatedCluster;
import io.regionfs.testing.Rounds;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A file whose bytes are on three hosts. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class MultipartRegionTest {
  private static final int STRIPE = 64 << 10;
  private static final Layout STRIPES = Layout.striped(STRIPE, List.of(ONE, TWO, THREE));

  private final SimulatedHomes homes = new SimulatedHomes(3);
  private final InodeId inode = homes.declare(STRIPES);
  private final Regions one = homes.regionsAt(ONE);
  private final DyingWriter dying = new DyingWriter();
  private final Regions other =
      new ClusterRegions(
          homes.outsider.transports().environment(),
          dying.wrap(Regions.class, homes.outsider.remote()),
          homes.outsider.metadata());
  private final RegionBytes ones = new RegionBytes(one);
  private final RegionBytes others = new RegionBytes(other);
  private final Region atOne = one.open(inode, homes.layout(inode), true);
  private final Region elsewhere = other.open(inode, homes.layout(inode), false);

  MultipartRegionTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    atOne.close();
    elsewhere.close();
    ones.close();
    others.close();
    homes.close();
  }

  /** The region has to behave as an array, whoever changes it. */
  @Test
  void behavesAsOneRegion() {
    long seed = SimulatedCluster.SEED;
    Random random = new Random(seed);
    byte[] model = new byte[0];
    for (int step = 0; step < Rounds.of(150, 1_500); step++) {
      boolean here = random.nextBoolean();
      RegionBytes bytes = here ? ones : others;
      Region region = here ? atOne : elsewhere;
      int offset = random.nextInt(8 * STRIPE);
      byte[] data = RegionBytes.pattern(1 + random.nextInt(3 * STRIPE), step);
      switch (random.nextInt(8)) {
        case 0 -> {
          region.truncate(offset);
          model = Arrays.copyOf(model, offset);
        }
        case 1 -> {
          region.allocate(FallocateMode.PUNCH_HOLE, offset, data.length);
          fill(model, offset, data.length);
        }
        case 2 -> {
          assertThat(bytes.append(region, data)).isEqualTo(model.length);
          model = with(model, model.length, data);
        }
        case 3 -> {
          region.allocate(FallocateMode.ZERO_RANGE, offset, data.length);
          model = Arrays.copyOf(model, Math.max(model.length, offset + data.length));
          fill(model, offset, data.length);
        }
        default -> {
          bytes.write(region, offset, data);
          model = with(model, offset, data);
        }
      }
      Region reader = here ? elsewhere : atOne;
      assertThat(reader.stat().size()).as("seed %d, step %d", seed, step).isEqualTo(model.length);
      assertThat((here ? others : ones).read(reader, 0, 8 << 20))
          .as("seed %d, step %d", seed, step)
          .isEqualTo(model);
    }
  }

  private static void fill(byte[] model, int offset, int length) {
    Arrays.fill(
        model, Math.min(offset, model.length), Math.min(model.length, offset + length), (byte) 0);
  }

  private static byte[] with(byte[] model, int offset, byte[] data) {
    byte[] result = Arrays.copyOf(model, Math.max(model.length, offset + data.length));
    System.arraycopy(data, 0, result, offset, data.length);
    return result;
  }

  @Test
  void eachHostHasAThird() {
    others.write(elsewhere, 0, RegionBytes.pattern(30 * STRIPE, 1));
    assertThat(elsewhere.finalStat().allocatedBytes()).isEqualTo(30L * STRIPE);
    for (var host : STRIPES.hosts()) {
      assertThat(one.stat(inode, host).allocatedBytes()).isEqualTo(10L * STRIPE);
    }
  }

  @Test
  void aFileThatGrowsInSequenceAsksForManyStripesAtOnceAndKeepsOnlyItsOwn() {
    var calls =
        homes.cluster.network.record(
            call -> call.request().getHome().hasExpose() || call.request().getHome().hasTruncate());
    byte[] all = RegionBytes.pattern(120 * STRIPE, 1);
    int step = all.length / 32;
    for (int at = 0; at < all.length; at += step) {
      others.write(elsewhere, at, Arrays.copyOfRange(all, at, at + step));
    }

    assertThat(calls).hasSizeLessThanOrEqualTo(3 * 8);
    assertThat(elsewhere.finalStat().allocatedBytes()).isEqualTo(all.length);
    assertThat(ones.read(atOne, 0, all.length)).isEqualTo(all);
  }

  @Test
  void findsDataAndHoles() {
    ones.write(atOne, 4 * STRIPE + 10, RegionBytes.pattern(STRIPE, 1));
    atOne.truncate(9 * STRIPE);
    assertThat(elsewhere.seek(0, false)).isEqualTo(4L * STRIPE);
    assertThat(elsewhere.seek(4 * STRIPE, true)).isEqualTo(5L * STRIPE + 10);
    assertThatThrownBy(() -> elsewhere.seek(6 * STRIPE, false)).isInstanceOf(FsException.class);
    assertThat(elsewhere.seek(6 * STRIPE, true)).isEqualTo(6L * STRIPE);
  }

  @Test
  void changesOfPagesStayWithinTheFile() {
    byte[] data = RegionBytes.pattern(2 * STRIPE, 1);
    ones.write(atOne, 0, data);
    byte[] changed = RegionBytes.pattern(3 * STRIPE, 2);
    others.overwrite(
        elsewhere, 0, changed, 100, 200, STRIPE - 10, STRIPE + 10, 2 * STRIPE, 160_000);
    System.arraycopy(changed, 100, data, 100, 100);
    System.arraycopy(changed, STRIPE - 10, data, STRIPE - 10, 20);
    assertThat(ones.read(atOne, 0, 8 << 20)).isEqualTo(data);
  }

  /** As when a program fills a new mapped array with small numbers. */
  @Test
  void scatteredChangesOfPagesTakeFewStepsForEachStripe() {
    atOne.truncate(5 * STRIPE);
    byte[] changed = RegionBytes.pattern(4 * STRIPE, 1);
    byte[] expected = new byte[5 * STRIPE];
    int[] bounds = new int[2_000];
    for (int i = 0; i < bounds.length; i += 2) {
      bounds[i] = 254 + 128 * i;
      bounds[i + 1] = bounds[i] + 3;
      System.arraycopy(changed, bounds[i], expected, 4096 + bounds[i], 3);
    }

    assertThat(dying.survives(10, () -> others.overwrite(elsewhere, 4096, changed, bounds)))
        .isTrue();

    assertThat(ones.read(atOne, 0, 8 << 20)).isEqualTo(expected);
  }

  @Test
  void skipsAHoleWithOneCallForEachPart() {
    long far = 1L << 40;
    others.write(elsewhere, far, new byte[] {1});

    assertThat(elsewhere.seek(0, false)).isEqualTo(far);
    for (NodeId host : STRIPES.hosts()) {
      assertThat(homes.calls(host, "seek")).isEqualTo(1);
    }
  }

  @Test
  void aReaderAtTheEndSeesOnlyWhatWasAppended() {
    byte[] line = RegionBytes.pattern(1000, 1);
    var writer =
        homes.cluster.runInBackground(() -> {
          for (int i = 0; i < 600; i++) {
            var _ = ones.append(atOne, line);
            homes.pause(Duration.ofMillis(1));
          }
        });
    for (long at = 0; at < 600L * line.length; ) {
      byte[] read = others.read(elsewhere, at, 8192);
      assertThat(read).doesNotContain((byte) 0);
      at += read.length;
    }
    homes.cluster.join(writer);
  }

  @Test
  void writersThatExtendTheFileAtOnceLoseNothing() {
    byte[] data = RegionBytes.pattern(40 * 50_000, 1);
    var even = homes.cluster.runInBackground(() -> strided(ones, atOne, data, 0));
    strided(others, elsewhere, data, 50_000);
    homes.cluster.join(even);

    assertThat(ones.read(atOne, 0, 8 << 20)).isEqualTo(data);
  }

  private static void strided(RegionBytes bytes, Region region, byte[] data, int from) {
    for (int at = from; at < data.length; at += 100_000) {
      bytes.write(region, at, Arrays.copyOfRange(data, at, at + 50_000));
    }
  }

  @Test
  void aReadOrAnOverwriteAsksOnlyItsOwnPart() {
    byte[] data = RegionBytes.pattern(100, 2);
    others.write(elsewhere, 0, RegionBytes.pattern(3 * STRIPE, 1));
    assertThat(others.read(elsewhere, 0, 3 * STRIPE)).hasSize(3 * STRIPE);

    for (long offset : new long[] {0, STRIPE, 2 * STRIPE}) {
      assertThat(dying.survives(1, () -> others.write(elsewhere, offset, data))).isTrue();
      assertThat(dying.survives(1, () -> others.read(elsewhere, offset, 100))).isTrue();
    }
  }

  /** A change of the size that the fourth host makes, and what the file is after it. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Change(String name, Runnable action, byte[] after) {}

  @Test
  @Tag("slow")
  void aChangeOfAHostThatDiesHappensWholeOrNotAtAll() {
    byte[] before = RegionBytes.pattern(4 * STRIPE + 100, 1);
    byte[] data = RegionBytes.pattern(3 * STRIPE + 200, 2);
    int end = before.length;
    for (Change change :
        List.of(
            new Change("append", () -> others.append(elsewhere, data), with(before, end, data)),
            new Change("write", () -> others.write(elsewhere, end, data), with(before, end, data)),
            new Change("shrink", () -> elsewhere.truncate(10), Arrays.copyOf(before, 10)),
            new Change(
                "fallocate",
                () -> elsewhere.allocate(FallocateMode.ALLOCATE, 0, 7 * STRIPE),
                Arrays.copyOf(before, 7 * STRIPE)))) {
      boolean survived = false;
      for (int steps = 0; !survived; steps++) {
        for (int growth = 0; growth < 4; growth++) {
          atOne.truncate(0);
          ones.write(atOne, 0, before);
          for (int twice = 0; twice < 2; twice++) { // so that this host relies on the size
            assertThat(ones.read(atOne, 0, end)).isEqualTo(before);
          }
          survived = dying.survives(steps, change.action);

          boolean unchanged = atOne.stat().size() == end;
          byte[] now = unchanged ? before : change.after;
          String where = change.name + " for " + steps + " steps, growth " + growth;
          assertThat(survived && unchanged).as(where).isFalse();
          assertNothingBeyond(now, growth, where);
        }
      }
    }
  }

  /** Lets the file grow in one of four ways. */
  private void assertNothingBeyond(byte[] now, int growth, String where) {
    byte[] expected = Arrays.copyOf(now, 9 * STRIPE);
    switch (growth) {
      case 0 -> {
        assertThat(ones.read(atOne, STRIPE, 10)).as(where).hasSize(now.length > STRIPE ? 10 : 0);
        atOne.truncate(expected.length);
      }
      case 1 -> atOne.allocate(FallocateMode.ALLOCATE, 8 * STRIPE, STRIPE);
      default -> { // within the former size: in the first part, and in another
        int offset = (growth + 1) * STRIPE + 50;
        ones.write(atOne, offset, new byte[] {7});
        expected = with(now, offset, new byte[] {7});
      }
    }
    assertThat(Arrays.mismatch(others.read(elsewhere, 0, 8 << 20), expected))
        .as(where)
        .isEqualTo(-1);
  }

  @Test
  void whatFailsAtAFullHostLeavesNothing() {
    byte[] before = Arrays.copyOf(RegionBytes.pattern(STRIPE, 1), 12 * STRIPE);
    ones.write(atOne, 0, Arrays.copyOf(before, STRIPE));
    atOne.truncate(before.length);
    homes.leaveFree(TWO, 2 * STRIPE);
    byte[] data = RegionBytes.pattern(10 * STRIPE, 2);

    for (Runnable change :
        List.<Runnable>of(
            () -> others.append(elsewhere, data),
            () -> ones.append(atOne, data),
            () -> elsewhere.allocate(FallocateMode.ALLOCATE, before.length, 1L << 30))) {
      assertThatThrownBy(change::run).hasMessageContaining("ENOSPC");
      assertThat(atOne.stat().allocatedBytes()).isEqualTo(STRIPE);
    }
    assertThatThrownBy(() -> others.write(elsewhere, 0, data)).hasMessageContaining("ENOSPC");
    assertThatThrownBy(() -> atOne.allocate(FallocateMode.ZERO_RANGE, 0, before.length))
        .hasMessageContaining("ENOSPC");
    assertThat(ones.read(atOne, 0, 8 << 20)).isEqualTo(before);
  }

  @Test
  void whatIsFreedAfterAFailedCommitIsNotWhatOthersHaveAppendedSince() {
    byte[] before = RegionBytes.pattern(STRIPE + 10, 1);
    byte[] appended = RegionBytes.pattern(100, 2);
    ones.write(atOne, 0, before);
    dying.insteadOfCommit =
        () -> {
          assertThat(ones.append(atOne, appended)).isEqualTo(before.length);
          throw new FsException(Errno.EDQUOT, "as the test wants");
        };
    assertThatThrownBy(() -> others.append(elsewhere, RegionBytes.pattern(3 * STRIPE, 3)))
        .hasMessageContaining("EDQUOT");
    assertThat(ones.read(atOne, 0, 8 << 20)).isEqualTo(with(before, before.length, appended));
  }

  @Test
  void whatFailsAtALostHostChangesNothing() {
    byte[] before = RegionBytes.pattern(4 * STRIPE, 1);
    ones.write(atOne, 0, before);
    homes.kill(THREE);

    assertThatThrownBy(() -> ones.append(atOne, before)).hasMessageContaining("EIO");
    assertThatThrownBy(() -> atOne.truncate(10)).hasMessageContaining("EIO");
    assertThatThrownBy(() -> atOne.allocate(FallocateMode.PUNCH_HOLE, 0, before.length))
        .hasMessageContaining("EIO");

    assertThat(others.read(elsewhere, 0, 2 * STRIPE)).isEqualTo(Arrays.copyOf(before, 2 * STRIPE));
    assertThat(others.read(elsewhere, 3 * STRIPE, 2 * STRIPE)).hasSize(STRIPE);
  }

  @Test
  void itsTimeIsThatOfTheLastChange() {
    atOne.setModified(Instant.EPOCH);
    assertThat(elsewhere.stat().mtime()).isEqualTo(Instant.EPOCH);
    others.write(elsewhere, STRIPE, new byte[] {1});
    assertThat(atOne.stat().mtime()).isAfter(Instant.EPOCH);
  }
}
