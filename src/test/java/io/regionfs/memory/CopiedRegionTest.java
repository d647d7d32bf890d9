package io.regionfs.memory;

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
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.net.verbs.AtomicCapability;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A region of which other hosts have copies. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class CopiedRegionTest {

  abstract static class WhenManyWrite extends SimulatedRegionContract {
    WhenManyWrite(AtomicCapability atomics) throws IOException {
      super(atomics, 3, 3);
    }

    @AfterEach
    void copiesAreEqual() {
      homes.assertCopiesAreEqual(inode);
    }
  }

  @Nested
  class WithGlobalAtomics extends WhenManyWrite {
    WithGlobalAtomics() throws IOException {
      super(AtomicCapability.GLOBAL);
    }
  }

  @Nested
  @Tag("slow")
  class WithAtomicsOfTheDevice extends WhenManyWrite {
    WithAtomicsOfTheDevice() throws IOException {
      super(AtomicCapability.DEVICE);
    }
  }

  @Nested
  @Tag("slow")
  class WithoutAtomics extends WhenManyWrite {
    WithoutAtomics() throws IOException {
      super(AtomicCapability.NONE);
    }
  }

  /** A region with its home at the first host. */
  @Nested
  class WhenHostsEnd {
    private final SimulatedHomes homes;
    private final Regions two;

    WhenHostsEnd() throws IOException {
      homes = new SimulatedHomes(3);
      two = homes.regionsAt(TWO);
    }

    @AfterEach
    void close() throws IOException {
      homes.close();
    }

    @Test
    void anotherHostBecomesTheHome() {
      InodeId inode = homes.make(3);
      Instant mtime = Instant.ofEpochSecond(1_000_000);
      byte[] first = RegionBytes.pattern(3_000_000, 1);
      byte[] second = RegionBytes.pattern(5_000, 2);
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(inode, ONE, false)) {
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
        assertThat(homes.layout(inode).home()).isNotEqualTo(ONE);
        bytes.write(region, 0, second);
        assertThat(bytes.read(region, 0, second.length)).isEqualTo(second);
      }
    }

    @Test
    void anEmptyFileHasANewHomeToo() {
      InodeId inode = homes.make(2);
      homes.kill(ONE);
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(inode, ONE, false)) {
        assertThat(bytes.read(region, 0, 100)).isEmpty();
        bytes.write(region, 0, RegionBytes.pattern(5_000, 1));
        assertThat(bytes.read(region, 0, 8 << 20)).isEqualTo(RegionBytes.pattern(5_000, 1));
        homes.assertCopiesAreEqual(inode);
      }
    }

    @Test
    void theNewHomeNeedNotHearThatItIsOne() {
      InodeId inode = homes.make(2);
      byte[] data = RegionBytes.pattern(5_000, 1);
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(inode, ONE, false)) {
        bytes.write(region, 0, data);
        var failure = homes.failPromotion(Errno.ETIMEDOUT, true);
        homes.kill(ONE);
        assertThat(bytes.read(region, 0, 8 << 20)).isEqualTo(data);
        assertThat(failure).isDone();
      }
    }

    /** It was cut off, and another host has replaced it since. */
    @Test
    void aFormerHomeMakesNoCopies() {
      InodeId inode = homes.make(2);
      byte[] data = RegionBytes.pattern(5_000, 1);
      RemoteRegions former = homes.outsider.remote();
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(inode, ONE, false)) {
        bytes.write(region, 0, data);
        NodeId copy = homes.layout(inode).part(0).inSync().get(0);
        for (NodeId host : List.of(ONE, copy)) {
          assertThatThrownBy(() -> former.makeCopy(inode, host, 5, other(copy), 0))
              .isInstanceOf(FsException.class)
              .hasMessageContaining("region " + inode + " is at host " + ONE);
        }
        homes.kill(ONE);
        assertThat(bytes.read(region, 0, 8 << 20)).isEqualTo(data);
      }
    }

    /** Else it would have no copies until the last program has closed it. */
    @Test
    void theNewHomeGivesNoFileToTheKernel() {
      InodeId inode = homes.make(2);
      homes.kill(other(homes.layout(inode).part(0).inSync().get(0)));
      homes.kill(ONE);
      NodeId home = homes.homeAfter(ONE, inode);
      Regions regions = homes.regionsAt(home);
      try (Region region = regions.open(inode, home, false);
          Region another = regions.open(homes.declare(Layout.plain(home)), home, true);
          BackingFile file = another.passThrough()) {
        assertThat(region.passThrough()).isNull();
        assertThat(file).isNotNull();
      }
    }

    @Test
    void aHomeWithoutCopiesMakesThemAfterItHasStartedAgain() {
      InodeId inode = homes.make(2);
      NodeId home = homes.layout(inode).part(0).inSync().get(0);
      homes.kill(other(home));
      homes.kill(ONE);
      assertThat(homes.homeAfter(ONE, inode)).isEqualTo(home);
      homes.restart(home);
      homes.start(ONE);
      homes.assertCopiesAreEqual(inode);
    }

    private void killHomeSoon() {
      var _ =
          homes.cluster.runInBackground(() -> {
            homes.pause(Duration.ofMillis(2));
            homes.host(ONE).kill();
          });
    }

    @Test
    void nothingThatWasWrittenIsLost() {
      InodeId inode = homes.make(2);
      int records = 400;
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(inode, ONE, false)) {
        for (int i = 0; i < records; i++) {
          if (i == records / 2) {
            killHomeSoon();
          }
          bytes.write(region, i * 1000L, RegionBytes.pattern(1000, i));
          byte[] read = bytes.read(region, i * 1000L, 1000);
          assertThat(read).as("record %d", i).isEqualTo(RegionBytes.pattern(1000, i));
        }
        assertThat(homes.host(ONE).isUp()).isFalse();
        for (int i = 0; i < records; i++) {
          assertThat(bytes.read(region, i * 1000L, 1000))
              .as("record %d", i)
              .isEqualTo(RegionBytes.pattern(1000, i));
        }
      }
    }

    @Test
    void aHomeThatWasCutOffHearsThatItIsNoneAnyMore() {
      InodeId inode = homes.make(2);
      Regions one = homes.regionsAt(ONE);
      byte[] old = RegionBytes.pattern(5_000, 1);
      byte[] late = RegionBytes.pattern(5_000, 2);
      try (RegionBytes ones = new RegionBytes(one);
          RegionBytes twos = new RegionBytes(two);
          Region atOne = one.open(inode, ONE, false);
          Region atTwo = two.open(inode, ONE, false)) {
        ones.write(atOne, 0, old);
        homes.cutOff(ONE, inode);
        twos.write(atTwo, 0, late);
        assertThat(ones.read(atOne, 0, 8 << 20)).isEqualTo(late);
        ones.write(atOne, 0, old);
        assertThat(twos.read(atTwo, 0, 8 << 20)).isEqualTo(old);
        homes.assertCopiesAreEqual(inode);
      }
    }

    /** The former home can still be reached. Neither a stat nor the end needs an exposure. */
    @Test
    void theSizeAtAFormerHomeIsNotBelieved() {
      InodeId inode = homes.make(2);
      Regions three = homes.regionsAt(THREE);
      try (RegionBytes twos = new RegionBytes(two);
          RegionBytes threes = new RegionBytes(three);
          Region asksSize = two.open(inode, ONE, false);
          Region readsEnd = two.open(inode, ONE, false);
          Region seeks = two.open(inode, ONE, false)) {
        twos.write(asksSize, 0, new byte[100]);
        assertThat(twos.read(readsEnd, 100, 1)).isEmpty();
        var _ = homes.cutFromService(ONE);
        try (Region atThree = three.open(inode, homes.homeAfter(ONE, inode), false)) {
          threes.write(atThree, 100, new byte[] {7});
        }
        assertThat(seeks.seek(0, true)).isEqualTo(101);
        assertThat(asksSize.stat().size()).isEqualTo(101);
        assertThat(twos.read(readsEnd, 100, 1)).containsExactly(7);
      }
    }

    /** Whatever the killed home has carried out without saying so. */
    @Test
    void noAppendIsMadeTwice() {
      InodeId inode = homes.make(2);
      int threads = 4;
      int records = 300;
      AtomicInteger next = new AtomicInteger();
      homes.inParallel(
          threads,
          index -> {
            try (RegionBytes bytes = new RegionBytes(two);
                Region region = two.open(inode, ONE, false)) {
              for (int n = next.getAndIncrement(); n < records; n = next.getAndIncrement()) {
                if (n == records / 2) {
                  killHomeSoon();
                }
                bytes.append(region, RegionBytes.pattern(n % 10 == 0 ? 20_000 : 1000, n));
              }
            }
          });
      try (Region region = two.open(inode, homes.layout(inode).home(), false)) {
        assertThat(region.stat().size()).isEqualTo(records / 10 * (20_000 + 9 * 1000L));
      }
    }

    @Test
    void aLostCopyIsMadeAnew() {
      InodeId inode = homes.make(2);
      NodeId lost = homes.layout(inode).part(0).inSync().get(0);
      Regions one = homes.regionsAt(ONE);
      try (RegionBytes bytes = new RegionBytes(one);
          Region region = one.open(inode, ONE, false)) {
        bytes.write(region, 0, RegionBytes.pattern(3_000_000, 1));
        homes.kill(lost);
        bytes.write(region, 2_000_000, RegionBytes.pattern(3_000_000, 2));
        homes.cluster.eventually(
            () -> assertThat(homes.layout(inode).part(0).inSync()).containsExactly(other(lost)));
        homes.assertCopiesAreEqual(inode);
      }
    }

    private static NodeId other(NodeId host) {
      return host.equals(TWO) ? THREE : TWO;
    }

    @Test
    void aHomeThatStartsAgainGoesOn() {
      InodeId inode = homes.make(2);
      byte[] data = RegionBytes.pattern(2_000_000, 1);
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(inode, ONE, false)) {
        bytes.write(region, 0, data);
        homes.restart(ONE);
        assertThat(bytes.read(region, 0, 8 << 20)).isEqualTo(data);
        bytes.write(region, 1_000_000, data);
        homes.assertCopiesAreEqual(inode);
      }
    }

    /** Nobody but the home knows that it has lost the region. */
    @Test
    void aHomeThatHasLostItsMemoryIsReplaced() {
      InodeId inode = homes.make(2);
      byte[] data = RegionBytes.pattern(2_000_000, 1);
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(inode, ONE, false)) {
        bytes.write(region, 0, data);
        homes.restartWithoutMemory(ONE);
        assertThat(bytes.read(region, 0, 8 << 20)).isEqualTo(data);
        homes.assertCopiesAreEqual(inode);
      }
    }

    /** Also if nobody uses it. */
    @Test
    void aLostRegionIsFound() {
      InodeId inode = homes.make(2);
      homes.restartWithoutMemory(ONE);
      assertThat(homes.homeAfter(ONE, inode)).isNotEqualTo(ONE);
      homes.assertCopiesAreEqual(inode);
    }

    @Test
    void aRegionWithCopiesMoves() {
      InodeId inode = homes.make(2);
      byte[] data = RegionBytes.pattern(2_000_000, 1);
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(inode, ONE, false)) {
        bytes.write(region, 0, data);
        assertThat(homes.move(inode, ONE, TWO)).isEmpty();
        assertThat(bytes.read(region, 0, 8 << 20)).isEqualTo(data);
        homes.assertCopiesAreEqual(inode);
      }
    }
  }
}
