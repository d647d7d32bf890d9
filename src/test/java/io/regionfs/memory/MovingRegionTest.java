package io.regionfs.memory;

import static io.regionfs.memory.SimulatedHomes.ONE;
import static io.regionfs.memory.SimulatedHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.remote.MemoryBatch;
import io.regionfs.memory.remote.RemoteMemory;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.testing.Rounds;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A region that moves between two homes while both of them and a third host use it. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class MovingRegionTest {

  /** After so many moves there are pauses. Without any, writers may wait for minutes. */
  private static final int RELENTLESS_MOVES = Rounds.of(20, 100);

  /** Moves the region to the other home. Returns why it did not move, or an empty text. */
  private static String move(SimulatedHomes homes, InodeId inode) {
    NodeId from = homes.layout(inode).home();
    return homes.move(inode, from, from.equals(ONE) ? TWO : ONE);
  }

  abstract static class WhileItMoves extends SimulatedRegionContract {
    private final CompletableFuture<Integer> moves = homes.cluster.inBackground(this::moveOnAndOn);
    private boolean over;

    WhileItMoves(AtomicCapability atomics) throws IOException {
      super(atomics, 2, 1);
    }

    private int moveOnAndOn() {
      int count = 0;
      while (!over) {
        if (count > RELENTLESS_MOVES) {
          homes.pause(Duration.ofMillis(100));
        }
        count += move(homes, inode).isEmpty() ? 1 : 0;
      }
      return count;
    }

    /** If the connection breaks during an addition, the program is told that nobody knows. */
    @Test
    void wordsAreChangedOnce() {
      try (Region region = open(0)) {
        region.truncate(4096);
      }
      AtomicInteger done = new AtomicInteger();
      AtomicInteger unknown = new AtomicInteger();
      try (RemoteMemory memory = homes.outsider.remote().openMemory(inode, homes.layout(inode))) {
        homes.inParallel(4, index -> add(memory, done, unknown));
        MemoryBatch batch = memory.take();
        batch.readWord(8);
        memory.execute(batch);
        assertThat(batch.old(0)).isBetween((long) done.get(), (long) done.get() + unknown.get());
        memory.giveBack(batch);
      }
      assertThat(done).hasValueGreaterThan(500);
    }

    private static void add(RemoteMemory memory, AtomicInteger done, AtomicInteger unknown) {
      MemoryBatch batch = memory.take();
      for (int i = 0; i < 250; i++) {
        batch.clear();
        batch.fetchAndAdd(8, 1);
        try {
          memory.execute(batch);
          done.incrementAndGet();
        } catch (FsException e) {
          assertThat(e.errno()).isEqualTo(Errno.ECONNRESET);
          unknown.incrementAndGet();
        }
      }
      memory.giveBack(batch);
    }

    @AfterEach
    void itHasMoved() {
      over = true;
      assertThat(homes.cluster.join(moves)).isPositive();
    }
  }

  @Nested
  class WithGlobalAtomics extends WhileItMoves {
    WithGlobalAtomics() throws IOException {
      super(AtomicCapability.GLOBAL);
    }
  }

  @Nested
  @Tag("slow")
  class WithAtomicsOfTheDevice extends WhileItMoves {
    WithAtomicsOfTheDevice() throws IOException {
      super(AtomicCapability.DEVICE);
    }
  }

  @Nested
  @Tag("slow")
  class WithoutAtomics extends WhileItMoves {
    WithoutAtomics() throws IOException {
      super(AtomicCapability.NONE);
    }
  }

  @Test
  void smallHolesTakeNoMemoryAfterAMove() throws IOException {
    byte[] data = RegionBytes.pattern(100, 1);
    byte[] whole = new byte[1 << 20];
    try (SimulatedHomes homes = new SimulatedHomes(2)) {
      InodeId inode = homes.declare(Layout.plain(ONE));
      Regions one = homes.regionsAt(ONE);
      try (RegionBytes bytes = new RegionBytes(one);
          Region region = one.open(inode, ONE, true)) {
        region.truncate(whole.length);
        for (int start : new int[] {70_000, 200_000, 800_000}) {
          bytes.write(region, start, data);
          System.arraycopy(data, 0, whole, start, data.length);
        }
        long allocated = region.stat().allocatedBytes();
        assertThat(move(homes, inode)).isEmpty();
        assertThat(region.stat().allocatedBytes()).isEqualTo(allocated);
        assertThat(bytes.read(region, 0, whole.length)).isEqualTo(whole);
      }
    }
  }

  @Test
  void aLargeFileArrivesWithItsHoles() throws IOException {
    int mib = 1 << 20;
    int[] starts = {0, 7 * mib, 30 * mib, 38 * mib + 5000};
    try (SimulatedHomes homes = new SimulatedHomes(2)) {
      InodeId inode = homes.declare(Layout.plain(ONE));
      Regions one = homes.regionsAt(ONE);
      Regions two = homes.regionsAt(TWO);
      byte[] data = RegionBytes.pattern(7 * mib + 5, 1);
      long allocated;
      try (RegionBytes bytes = new RegionBytes(one);
          Region region = one.open(inode, ONE, true)) {
        for (int start : starts) {
          bytes.write(region, start, data);
        }
        allocated = region.stat().allocatedBytes();
      }
      assertThat(move(homes, inode)).isEmpty();
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(inode, TWO, false)) {
        assertThat(region.stat().size()).isEqualTo(starts[3] + data.length);
        assertThat(region.stat().allocatedBytes()).isEqualTo(allocated);
        for (int start : starts) {
          boolean overwritten = start == 0; // its last bytes are those of the next part
          int length = overwritten ? starts[1] : data.length;
          assertThat(bytes.read(region, start, length)).isEqualTo(Arrays.copyOf(data, length));
        }
        assertThat(bytes.read(region, 20L * mib, mib)).isEqualTo(new byte[mib]);
      }
    }
  }

  /**
   * The old home gets no answer when it tells the metadata service. It asks again, or it is killed
   * and starts again.
   *
   * @param told whether the service has carried out the request
   */
  @ParameterizedTest
  @CsvSource({"true, true", "true, false", "false, true", "false, false"})
  void theFileIsWhereTheServiceSays(boolean killed, boolean told) throws IOException {
    try (SimulatedHomes homes = new SimulatedHomes(2)) {
      InodeId inode = homes.declare(Layout.plain(ONE));
      byte[] data = RegionBytes.pattern(3_000_000, 1);
      Regions one = homes.regionsAt(ONE);
      try (RegionBytes bytes = new RegionBytes(one);
          Region region = one.open(inode, ONE, true)) {
        bytes.write(region, 0, data);
      }
      var failure = homes.failPromotion(Errno.ETIMEDOUT, told);
      var outcome = homes.cluster.inBackground(() -> move(homes, inode));
      homes.cluster.await(failure::isDone, () -> "the service is not told");
      if (killed) {
        homes.host(ONE).kill();
        if (told) {
          assertThat(homes.homeAfter(ONE, inode)).isEqualTo(TWO);
        }
        homes.start(ONE);
      }
      boolean moved = homes.cluster.join(outcome).isEmpty();
      assertThat(homes.layout(inode).home()).isEqualTo(moved ? TWO : ONE);
      assertThat(moved || !told).isTrue();
      for (var node : List.of(ONE, TWO)) {
        Regions regions = homes.regionsAt(node);
        try (RegionBytes bytes = new RegionBytes(regions);
            Region region = regions.open(inode, ONE, false)) {
          assertThat(region.stat().size()).isEqualTo(data.length);
          assertThat(bytes.read(region, 0, data.length)).isEqualTo(data);
        }
      }
      assertThat(move(homes, inode)).isEmpty();
      assertThat(move(homes, inode)).isEmpty();
    }
  }
}
