package io.regionfs.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.model.Errno;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.testing.Polling;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.DeviceUnderTest;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** A region of which other hosts have copies. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class CopiedRegionTest {
  private static final InodeId INODE = new InodeId(1);
  private static final NodeId ONE = MovingHomes.ONE;
  private static final NodeId TWO = MovingHomes.TWO;
  private static final NodeId THREE = MovingHomes.THREE;

  abstract static class WhenManyWrite extends SharedRegionContract {
    private final DeviceUnderTest device;
    private final Fabric fabric;
    private final MovingHomes homes;
    private final RemoteRegions fourth;
    private final List<Regions> ways;

    WhenManyWrite(DeviceUnderTest device) throws IOException {
      this.device = device;
      fabric = device.open();
      homes = new MovingHomes(device, ONE, TWO, THREE);
      fourth = homes.remote(fabric);
      ways = List.of(homes.regionsAt(ONE), homes.regionsAt(TWO), homes.following(fourth));
      homes.make(INODE, 3);
    }

    @Override
    List<Regions> ways() {
      return ways;
    }

    @Override
    Region open(int way) {
      return ways.get(way).open(INODE, homes.attributes(INODE).home(), false);
    }

    @AfterEach
    void copiesAreEqual() throws Exception {
      homes.assertCopiesAreEqual(INODE);
      fourth.close();
      homes.close();
      assertThat(fabric.registrations()).isZero();
      fabric.close();
      device.close();
    }
  }

  @Nested
  class WithGlobalAtomics extends WhenManyWrite {
    WithGlobalAtomics() throws IOException {
      super(new SeatedDevice(Atomics.GLOBAL));
    }
  }

  @Nested
  class WithAtomicsOfTheDevice extends WhenManyWrite {
    WithAtomicsOfTheDevice() throws IOException {
      super(new SeatedDevice(Atomics.DEVICE));
    }
  }

  @Nested
  class WithoutAtomics extends WhenManyWrite {
    WithoutAtomics() throws IOException {
      super(new SeatedDevice(Atomics.NONE));
    }
  }

  /** A region with its home at the first host. */
  @Nested
  class WhenHostsEnd {
    private final DeviceUnderTest device = new SeatedDevice(Atomics.GLOBAL);
    private final MovingHomes homes;
    private final Regions two;

    WhenHostsEnd() throws IOException {
      homes = new MovingHomes(device, ONE, TWO, THREE);
      two = homes.regionsAt(TWO);
    }

    @AfterEach
    void close() throws IOException {
      homes.close();
      device.close();
    }

    @Test
    void anotherHostBecomesTheHome() throws Exception {
      homes.make(INODE, 3);
      Instant mtime = Instant.ofEpochSecond(1_000_000);
      byte[] first = RegionBytes.pattern(3_000_000, 1);
      byte[] second = RegionBytes.pattern(5_000, 2);
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(INODE, ONE, false)) {
        bytes.write(region, 0, first);
        long offset = bytes.append(region, second);
        bytes.overwrite(region, 0, second, 10, 20, 30, 40);
        region.allocate(FallocateMode.PUNCH_HOLE, 100_000, 50_000);
        region.truncate(offset + 100);
        region.setModified(mtime);
        byte[] before = bytes.read(region, 0, 8 << 20);
        assertThat(before).hasSize(3_000_100);
        homes.kill(ONE);
        assertThat(bytes.read(region, 0, 8 << 20)).isEqualTo(before);
        assertThat(region.stat().mtime()).isEqualTo(mtime);
        assertThat(homes.attributes(INODE).home()).isNotEqualTo(ONE);
        bytes.write(region, 0, second);
        assertThat(bytes.read(region, 0, second.length)).isEqualTo(second);
      }
    }

    @Test
    void anEmptyFileHasANewHomeToo() throws Exception {
      homes.make(INODE, 2);
      homes.kill(ONE);
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(INODE, ONE, false)) {
        assertThat(bytes.read(region, 0, 100)).isEmpty();
        bytes.write(region, 0, RegionBytes.pattern(5_000, 1));
        assertThat(bytes.read(region, 0, 8 << 20)).isEqualTo(RegionBytes.pattern(5_000, 1));
        homes.assertCopiesAreEqual(INODE);
      }
    }

    @Test
    void theNewHomeNeedNotHearThatItIsOne() throws Exception {
      homes.make(INODE, 2);
      byte[] data = RegionBytes.pattern(5_000, 1);
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(INODE, ONE, false)) {
        bytes.write(region, 0, data);
        homes.failNext(new FsException(Errno.ETIMEDOUT, "as the test wants it"), true);
        homes.kill(ONE);
        assertThat(bytes.read(region, 0, 8 << 20)).isEqualTo(data);
      }
      assertThat(homes.hasFailed()).isTrue();
    }

    /** It was cut off, and another host has replaced it since. */
    @Test
    void aFormerHomeMakesNoCopies() throws Exception {
      homes.make(INODE, 2);
      byte[] data = RegionBytes.pattern(5_000, 1);
      try (Fabric fabric = device.open();
          RemoteRegions former = homes.remote(fabric);
          RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(INODE, ONE, false)) {
        bytes.write(region, 0, data);
        NodeId copy = homes.attributes(INODE).layout().part(0).inSync().get(0);
        for (NodeId host : List.of(ONE, copy)) {
          assertThatThrownBy(() -> former.makeCopy(INODE, host, 5, other(copy)))
              .isInstanceOf(FsException.class)
              .hasMessageContaining("region 1 is at node " + ONE);
        }
        homes.kill(ONE);
        assertThat(bytes.read(region, 0, 8 << 20)).isEqualTo(data);
      }
    }

    /** Else it would have no copies until the last program has closed it. */
    @Test
    void theNewHomeGivesNoFileToTheKernel() throws Exception {
      homes.make(INODE, 2);
      homes.kill(other(homes.attributes(INODE).layout().part(0).inSync().get(0)));
      homes.kill(ONE);
      NodeId home = homes.homeAfter(ONE, INODE);
      Regions regions = homes.regionsAt(home);
      try (Region region = regions.open(INODE, home, false);
          Region another = regions.open(new InodeId(2), home, true);
          BackingFile file = another.passThrough()) {
        assertThat(region.passThrough()).isNull();
        assertThat(file).isNotNull();
      }
    }

    @Test
    void aHomeWithoutCopiesMakesThemAfterItHasStartedAgain() throws Exception {
      homes.make(INODE, 2);
      NodeId home = homes.attributes(INODE).layout().part(0).inSync().get(0);
      homes.kill(other(home));
      homes.kill(ONE);
      assertThat(homes.homeAfter(ONE, INODE)).isEqualTo(home);
      homes.restart(home);
      homes.start(ONE);
      homes.assertCopiesAreEqual(INODE);
    }

    @Test
    void nothingThatWasWrittenIsLost() throws Exception {
      homes.make(INODE, 2);
      int records = 400;
      CompletableFuture<Void> killer = new CompletableFuture<>();
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(INODE, ONE, false)) {
        for (int i = 0; i < records; i++) {
          if (i == records / 2) {
            var unused =
                CompletableFuture.runAsync(() -> homes.kill(ONE))
                    .whenComplete((done, failure) -> killer.complete(null));
          }
          bytes.write(region, i * 1000L, RegionBytes.pattern(1000, i));
          byte[] read = bytes.read(region, i * 1000L, 1000);
          assertThat(read).as("record %d", i).isEqualTo(RegionBytes.pattern(1000, i));
        }
        killer.join();
        for (int i = 0; i < records; i++) {
          assertThat(bytes.read(region, i * 1000L, 1000))
              .as("record %d", i)
              .isEqualTo(RegionBytes.pattern(1000, i));
        }
      }
    }

    @Test
    void aHomeThatWasCutOffHearsThatItIsNoneAnyMore() throws Exception {
      homes.make(INODE, 2);
      Regions one = homes.regionsAt(ONE);
      byte[] old = RegionBytes.pattern(5_000, 1);
      byte[] late = RegionBytes.pattern(5_000, 2);
      try (RegionBytes ones = new RegionBytes(one);
          RegionBytes twos = new RegionBytes(two);
          Region atOne = one.open(INODE, ONE, false);
          Region atTwo = two.open(INODE, ONE, false)) {
        ones.write(atOne, 0, old);
        homes.cutOff(ONE, INODE);
        twos.write(atTwo, 0, late);
        assertThat(ones.read(atOne, 0, 8 << 20)).isEqualTo(late);
        ones.write(atOne, 0, old);
        assertThat(twos.read(atTwo, 0, 8 << 20)).isEqualTo(old);
        homes.assertCopiesAreEqual(INODE);
      }
    }

    /** The former home can still be reached. Neither a stat nor the end needs an exposure. */
    @Test
    void theSizeAtAFormerHomeIsNotBelieved() throws Exception {
      homes.make(INODE, 2);
      Regions three = homes.regionsAt(THREE);
      try (RegionBytes twos = new RegionBytes(two);
          RegionBytes threes = new RegionBytes(three);
          Region asksSize = two.open(INODE, ONE, false);
          Region readsEnd = two.open(INODE, ONE, false);
          Region seeks = two.open(INODE, ONE, false)) {
        twos.write(asksSize, 0, new byte[100]);
        assertThat(twos.read(readsEnd, 100, 1)).isEmpty();
        homes.setAlive(ONE, false);
        try (Region atThree = three.open(INODE, homes.homeAfter(ONE, INODE), false)) {
          threes.write(atThree, 100, new byte[] {7});
        }
        assertThat(seeks.seek(0, true)).isEqualTo(101);
        // A real fail-over comes seconds after the former home has noticed the end of its lease.
        Polling.await("the new size", () -> asksSize.stat().size() == 101);
        assertThat(twos.read(readsEnd, 100, 1)).containsExactly(7);
      } finally {
        homes.setAlive(ONE, true);
      }
    }

    /** Whatever the killed home has carried out without saying so. */
    @Test
    void noAppendIsMadeTwice() throws Exception {
      homes.make(INODE, 2);
      int threads = 4;
      int records = 300;
      AtomicInteger next = new AtomicInteger();
      Parallel.run(
          threads + 1,
          index -> {
            if (index == threads) {
              Polling.await(() -> next.get() >= records / 2);
              homes.kill(ONE);
              return;
            }
            try (RegionBytes bytes = new RegionBytes(two);
                Region region = two.open(INODE, ONE, false)) {
              for (int n = next.getAndIncrement(); n < records; n = next.getAndIncrement()) {
                bytes.append(region, RegionBytes.pattern(n % 10 == 0 ? 20_000 : 1000, n));
              }
            }
          });
      try (Region region = two.open(INODE, homes.attributes(INODE).home(), false)) {
        assertThat(region.stat().size()).isEqualTo(records / 10 * (20_000 + 9 * 1000L));
      }
    }

    @Test
    void aLostCopyIsMadeAnew() throws Exception {
      homes.make(INODE, 2);
      NodeId lost = homes.attributes(INODE).layout().part(0).inSync().get(0);
      Regions one = homes.regionsAt(ONE);
      try (RegionBytes bytes = new RegionBytes(one);
          Region region = one.open(INODE, ONE, false)) {
        bytes.write(region, 0, RegionBytes.pattern(3_000_000, 1));
        homes.kill(lost);
        bytes.write(region, 2_000_000, RegionBytes.pattern(3_000_000, 2));
        Polling.await(
            () -> homes.attributes(INODE).layout().part(0).inSync().equals(List.of(other(lost))));
        homes.assertCopiesAreEqual(INODE);
      }
    }

    private static NodeId other(NodeId host) {
      return host.equals(TWO) ? THREE : TWO;
    }

    @Test
    void aHomeThatStartsAgainGoesOn() throws Exception {
      homes.make(INODE, 2);
      byte[] data = RegionBytes.pattern(2_000_000, 1);
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(INODE, ONE, false)) {
        bytes.write(region, 0, data);
        homes.restart(ONE);
        assertThat(bytes.read(region, 0, 8 << 20)).isEqualTo(data);
        bytes.write(region, 1_000_000, data);
        homes.assertCopiesAreEqual(INODE);
      }
    }

    /** Nobody but the home knows that it has lost the region. */
    @Test
    void aHomeThatHasLostItsMemoryIsReplaced() throws Exception {
      homes.make(INODE, 2);
      byte[] data = RegionBytes.pattern(2_000_000, 1);
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(INODE, ONE, false)) {
        bytes.write(region, 0, data);
        homes.restartWithoutMemory(ONE);
        assertThat(bytes.read(region, 0, 8 << 20)).isEqualTo(data);
        homes.assertCopiesAreEqual(INODE);
      }
    }

    /** Also if nobody uses it. */
    @Test
    void aLostRegionIsFound() throws Exception {
      homes.make(INODE, 2);
      homes.restartWithoutMemory(ONE);
      assertThat(homes.homeAfter(ONE, INODE)).isNotEqualTo(ONE);
      homes.assertCopiesAreEqual(INODE);
    }

    @Test
    void aRegionWithCopiesMoves() throws Exception {
      homes.make(INODE, 2);
      byte[] data = RegionBytes.pattern(2_000_000, 1);
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(INODE, ONE, false)) {
        bytes.write(region, 0, data);
        assertThat(homes.move(INODE)).isEmpty();
        assertThat(bytes.read(region, 0, 8 << 20)).isEqualTo(data);
        homes.assertCopiesAreEqual(INODE);
      }
    }
  }
}
