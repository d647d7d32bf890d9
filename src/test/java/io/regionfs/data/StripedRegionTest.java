package io.regionfs.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Stripes;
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
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A file whose bytes are on three hosts. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class StripedRegionTest {
  private static final InodeId INODE = new InodeId(1);
  private static final int STRIPE = 64 << 10;
  private static final Stripes STRIPES =
      new Stripes(STRIPE, List.of(MovingHomes.ONE, MovingHomes.TWO, MovingHomes.THREE));

  private final DeviceUnderTest device = new SeatedDevice(Atomics.GLOBAL);
  private final MovingHomes homes =
      new MovingHomes(device, MovingHomes.ONE, MovingHomes.TWO, MovingHomes.THREE);
  private final Fabric fabric = device.open();
  private final RemoteRegions fourth = homes.remote(fabric);
  private final Regions one = homes.regionsAt(MovingHomes.ONE);
  private final Regions other = homes.following(fourth);
  private final RegionBytes ones = new RegionBytes(one);
  private final RegionBytes others = new RegionBytes(other);
  private final Region atOne = one.open(INODE, STRIPES, true);
  private final Region elsewhere = other.open(INODE, STRIPES, false);

  StripedRegionTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    atOne.close();
    elsewhere.close();
    ones.close();
    others.close();
    fourth.close();
    homes.close();
    fabric.close();
    device.close();
  }

  /** The region has to behave as an array, whoever changes it. */
  @Test
  void behavesAsOneRegion() {
    long seed = System.nanoTime();
    System.out.println("behavesAsOneRegion: seed " + seed);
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
      assertThat(one.stat(INODE, host).allocatedBytes()).isEqualTo(10L * STRIPE);
    }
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

  @Test
  void itsTimeIsThatOfTheLastChange() {
    atOne.setModified(Instant.EPOCH);
    assertThat(elsewhere.stat().mtime()).isEqualTo(Instant.EPOCH);
    others.write(elsewhere, STRIPE, new byte[] {1});
    assertThat(atOne.stat().mtime()).isAfter(Instant.EPOCH);
  }
}
