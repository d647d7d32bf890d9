package io.regionfs.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.testing.Polling;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.DeviceUnderTest;
import io.regionfs.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A host that writes alone to a region with copies. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class WriteLeaseTest {
  private static final InodeId INODE = new InodeId(1);
  private static final NodeId ONE = MovingHomes.ONE;
  private static final int BLOCK = 4096;

  private final DeviceUnderTest device = new SeatedDevice(Atomics.GLOBAL);
  private final MovingHomes homes;
  private NodeId writer = ONE;
  private NodeId other = ONE;

  WriteLeaseTest() throws IOException {
    homes = new MovingHomes(device, ONE, MovingHomes.TWO, MovingHomes.THREE);
  }

  /** The home is the first host. One of the others has a copy, and the last one writes. */
  @BeforeEach
  void make() {
    homes.make(INODE, 2);
    other = homes.attributes(INODE).layout().part(0).inSync().get(0);
    writer = other.equals(MovingHomes.TWO) ? MovingHomes.THREE : MovingHomes.TWO;
  }

  @AfterEach
  void close() throws IOException {
    homes.close();
    device.close();
  }

  private static byte[] block(int number) {
    return RegionBytes.pattern(BLOCK, number);
  }

  @Test
  void writesWithoutCallsOnceItHasWrittenAFewTimes() throws Exception {
    Regions regions = homes.regionsAt(writer);
    try (RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(INODE, ONE, false)) {
      for (int i = 0; i < 200; i++) {
        bytes.write(region, (long) i * BLOCK, block(i));
      }
      bytes.overwrite(region, 0, block(500), 10, 20);
      assertThat(homes.calls(ONE, "store")).isLessThan(10);
      assertThat(bytes.read(region, 199L * BLOCK, 2 * BLOCK)).isEqualTo(block(199));
      homes.assertCopiesAreEqual(INODE);
      bytes.write(region, 300L * BLOCK, block(300)); // beyond the end
      assertThat(region.stat().size()).isEqualTo(301L * BLOCK);
      homes.assertCopiesAreEqual(INODE);
    }
  }

  @Test
  void memoryAheadOfWritesDoesNotCountInTheEnd() throws Exception {
    Regions regions = homes.regionsAt(writer);
    try (RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(INODE, ONE, false)) {
      for (int i = 0; i < 200; i++) {
        bytes.write(region, (long) i * BLOCK, block(i));
      }
      assertThat(region.stat().allocatedBytes()).isGreaterThan(200L * BLOCK);
      assertThat(region.finalStat().allocatedBytes()).isEqualTo(200L * BLOCK);
    }
  }

  /** Two copies get them at the same time. */
  @Test
  void largeWritesReachAllCopies() throws Exception {
    InodeId inode = new InodeId(INODE.value() + 1);
    homes.make(inode, 3);
    Regions regions = homes.regionsAt(writer);
    byte[] large = new byte[FanOut.LEAST_BYTES];
    try (RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(inode, ONE, false)) {
      for (int i = 0; i < 40; i++) {
        Arrays.fill(large, (byte) i);
        bytes.write(region, (long) i * large.length, large);
      }
      assertThat(homes.calls(ONE, "store")).isLessThan(10);
      assertThat(bytes.read(region, 39L * large.length, large.length)).isEqualTo(large);
      homes.assertCopiesAreEqual(inode);
    }
  }

  @Test
  void othersSeeEachWriteAndMayWriteToo() throws Exception {
    Regions first = homes.regionsAt(writer);
    Regions second = homes.regionsAt(ONE);
    try (RegionBytes ones = new RegionBytes(first);
        RegionBytes twos = new RegionBytes(second);
        Region mine = first.open(INODE, ONE, false);
        Region theirs = second.open(INODE, ONE, false)) {
      for (int i = 0; i < 300; i++) {
        ones.write(mine, 0, block(i));
        assertThat(twos.read(theirs, 0, BLOCK)).isEqualTo(block(i));
        if (i % 50 == 49) {
          twos.write(theirs, 0, block(1000 + i));
          assertThat(ones.read(mine, 0, BLOCK)).isEqualTo(block(1000 + i));
        }
      }
      homes.assertCopiesAreEqual(INODE);
    }
  }

  @Test
  void readersEndOnlyTheExclusiveLease() throws Exception {
    Regions first = homes.regionsAt(writer);
    Regions second = homes.regionsAt(ONE);
    try (RegionBytes ones = new RegionBytes(first);
        RegionBytes twos = new RegionBytes(second);
        Region mine = first.open(INODE, ONE, false);
        Region theirs = second.open(INODE, ONE, false)) {
      for (int i = 0; i < 300; i++) {
        ones.write(mine, 0, block(i));
        assertThat(twos.read(theirs, 0, BLOCK)).isEqualTo(block(i));
      }
      assertThat(homes.calls(ONE, "store")).isLessThan(40);
    }
  }

  @Test
  void copiesAreEqualAfterItHasEndedInTheMiddleOfWrites() throws Exception {
    AtomicInteger written = new AtomicInteger();
    Parallel.run(
        2,
        index -> {
          if (index == 0) {
            Polling.await(() -> written.get() >= 100);
            homes.kill(writer);
            return;
          }
          Regions regions = homes.regionsAt(writer);
          RegionBytes bytes = new RegionBytes(regions);
          Region region = regions.open(INODE, ONE, false);
          assertThatThrownBy(
                  () -> {
                    while (true) {
                      int number = written.getAndIncrement();
                      bytes.write(region, number % 64 * (long) BLOCK, block(number));
                    }
                  })
              .isInstanceOfAny(FsException.class, IllegalStateException.class);
        });
    Regions regions = homes.regionsAt(other);
    try (RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(INODE, ONE, false)) {
      bytes.write(region, 70L * BLOCK, block(1));
      homes.assertCopiesAreEqual(INODE);
      assertThat(bytes.read(region, 70L * BLOCK, BLOCK)).isEqualTo(block(1));
      assertThat(homes.attributes(INODE).layout().part(0).inSync()).containsExactly(other);
    }
  }

  /** Writes until the lease is there. Nobody else has read the region. */
  private void takeExclusiveLease(RegionBytes bytes, Region region) {
    for (int i = 0; i < 20; i++) {
      bytes.write(region, 0, block(0));
    }
  }

  /** The home has the bytes, and they are lost if it ends before the copy has them. */
  @Test
  void nobodyReadsWhatTheCopyDoesNotHaveYet() throws Exception {
    AtomicBoolean released = new AtomicBoolean();
    Regions regions = homes.regionsAt(writer);
    try (RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(INODE, ONE, false)) {
      takeExclusiveLease(bytes, region);
      assertThat(bytes.read(region, 0, BLOCK)).isEqualTo(block(0));
      HoldableFabric network = homes.hold(writer, other);
      Parallel.run(
          5,
          index -> {
            if (index == 0) {
              bytes.write(region, 0, block(1));
              return;
            }
            network.awaitTransfer();
            if (index == 1) {
              Thread.sleep(200); // the others could read too early
              released.set(true);
              network.release();
              return;
            }
            Regions way = homes.regionsAt(List.of(writer, ONE, other).get(index - 2));
            byte[] small = way.readSmall(List.of(INODE), ONE).get(INODE);
            assertThat(small == null || released.get() || Arrays.equals(small, block(0))).isTrue();
            try (RegionBytes theirs = new RegionBytes(way);
                Region same = way.open(INODE, ONE, false)) {
              byte[] read = theirs.read(same, 0, BLOCK);
              assertThat(released.get() || Arrays.equals(read, block(0))).isTrue();
            }
          });
      assertThat(bytes.read(region, 0, BLOCK)).isEqualTo(block(1));
      homes.assertCopiesAreEqual(INODE);
    }
  }

  @Test
  void whatWasReadStaysWhenTheWriterAndThenTheHomeEnd() throws Exception {
    Regions regions = homes.regionsAt(writer);
    RegionBytes bytes = new RegionBytes(regions);
    Region region = regions.open(INODE, ONE, false);
    bytes.write(region, 0, new byte[10 * BLOCK]);
    takeExclusiveLease(bytes, region);
    HoldableFabric network = homes.hold(writer, other);
    Parallel.run(
        2,
        index -> {
          if (index == 0) {
            assertThatThrownBy(() -> bytes.write(region, 5L * BLOCK + 7, block(1)))
                .isInstanceOfAny(FsException.class, IllegalStateException.class);
          } else {
            network.awaitTransfer();
            homes.kill(writer);
          }
        });
    Regions left = homes.regionsAt(other);
    try (RegionBytes theirs = new RegionBytes(left);
        Region same = left.open(INODE, ONE, false)) {
      byte[] read = theirs.read(same, 0, 10 * BLOCK);
      assertThat(Arrays.copyOfRange(read, 5 * BLOCK + 7, 6 * BLOCK + 7)).isEqualTo(block(1));
      homes.kill(ONE);
      assertThat(theirs.read(same, 0, 10 * BLOCK)).isEqualTo(read);
    }
  }

  /** A program is killed while it writes. */
  @Test
  void whatWasReadStaysWhenAWriteWasInterrupted() throws Exception {
    Regions regions = homes.regionsAt(writer);
    try (RegionBytes bytes = new RegionBytes(regions);
        RegionBytes others = new RegionBytes(regions);
        Region region = regions.open(INODE, ONE, false)) {
      takeExclusiveLease(bytes, region);
      HoldableFabric network = homes.hold(writer, other);
      Thread program =
          new Thread(
              () ->
                  assertThatThrownBy(() -> bytes.write(region, 0, block(1)))
                      .isInstanceOfSatisfying(
                          FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EINTR)));
      program.start();
      network.awaitTransfer();
      program.interrupt();
      program.join();
      byte[] read = others.read(region, 0, BLOCK);
      assertThat(read).isEqualTo(block(1));
      homes.kill(ONE);
      network.release();
      assertThat(others.read(region, 0, BLOCK)).isEqualTo(read);
    }
  }
}
