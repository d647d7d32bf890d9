package io.regionfs.memory.remote;

import static io.regionfs.memory.SimulatedHomes.ONE;
import static io.regionfs.memory.SimulatedHomes.THREE;
import static io.regionfs.memory.SimulatedHomes.TWO;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.FanOut;
import io.regionfs.memory.Region;
import io.regionfs.memory.RegionBytes;
import io.regionfs.memory.Regions;
import io.regionfs.memory.SimulatedHomes;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A host that writes alone to a region with copies. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class WriteLeaseTest {
  private static final int BLOCK = 4096;

  /** Longer than a read or a write takes, and shorter than any deadline. */
  private static final Duration A_WHILE = Duration.ofMillis(200);

  private final SimulatedHomes homes = new SimulatedHomes(3);
  private final InodeId inode = homes.make(2);

  /** The home is the first host. This one has a copy, and the last one writes. */
  private final NodeId other = homes.layout(inode).part(0).inSync().get(0);

  private final NodeId writer = other.equals(TWO) ? THREE : TWO;

  WriteLeaseTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    homes.close();
  }

  private static byte[] block(int number) {
    return RegionBytes.pattern(BLOCK, number);
  }

  @Test
  void writesWithoutCallsOnceItHasWrittenAFewTimes() {
    Regions regions = homes.regionsAt(writer);
    try (RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(inode, ONE, false)) {
      for (int i = 0; i < 200; i++) {
        bytes.write(region, (long) i * BLOCK, block(i));
      }
      bytes.overwrite(region, 0, block(500), 10, 20);
      assertThat(homes.calls(ONE, "store")).isLessThan(10);
      assertThat(bytes.read(region, 199L * BLOCK, 2 * BLOCK)).isEqualTo(block(199));
      homes.assertCopiesAreEqual(inode);
      bytes.write(region, 300L * BLOCK, block(300)); // beyond the end
      assertThat(region.stat().size()).isEqualTo(301L * BLOCK);
      homes.assertCopiesAreEqual(inode);
    }
  }

  @Test
  void memoryAheadOfWritesDoesNotCountInTheEnd() {
    Regions regions = homes.regionsAt(writer);
    try (RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(inode, ONE, false)) {
      for (int i = 0; i < 200; i++) {
        bytes.write(region, (long) i * BLOCK, block(i));
      }
      assertThat(region.stat().allocatedBytes()).isGreaterThan(200L * BLOCK);
      assertThat(region.finalStat().allocatedBytes()).isEqualTo(200L * BLOCK);
    }
  }

  /** Two copies get them at the same time. */
  @Test
  void largeWritesReachAllCopies() {
    InodeId inode = homes.make(3);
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
  void othersSeeEachWriteAndMayWriteToo() {
    Regions first = homes.regionsAt(writer);
    Regions second = homes.regionsAt(ONE);
    try (RegionBytes ones = new RegionBytes(first);
        RegionBytes twos = new RegionBytes(second);
        Region mine = first.open(inode, ONE, false);
        Region theirs = second.open(inode, ONE, false)) {
      for (int i = 0; i < 300; i++) {
        ones.write(mine, 0, block(i));
        assertThat(twos.read(theirs, 0, BLOCK)).isEqualTo(block(i));
        if (i % 50 == 49) {
          twos.write(theirs, 0, block(1000 + i));
          assertThat(ones.read(mine, 0, BLOCK)).isEqualTo(block(1000 + i));
        }
      }
      homes.assertCopiesAreEqual(inode);
    }
  }

  @Test
  void readersEndOnlyTheExclusiveLease() {
    Regions first = homes.regionsAt(writer);
    Regions second = homes.regionsAt(ONE);
    try (RegionBytes ones = new RegionBytes(first);
        RegionBytes twos = new RegionBytes(second);
        Region mine = first.open(inode, ONE, false);
        Region theirs = second.open(inode, ONE, false)) {
      for (int i = 0; i < 300; i++) {
        ones.write(mine, 0, block(i));
        assertThat(twos.read(theirs, 0, BLOCK)).isEqualTo(block(i));
      }
      assertThat(homes.calls(ONE, "store")).isLessThan(40);
    }
  }

  @Test
  void copiesAreEqualAfterItHasEndedInTheMiddleOfWrites() {
    AtomicInteger written = new AtomicInteger();
    atWriter((bytes, region) -> {
      while (true) {
        int number = written.getAndIncrement();
        bytes.write(region, number % 64 * (long) BLOCK, block(number));
      }
    });
    homes.cluster.await(() -> written.get() >= 100, () -> "the writer hangs");
    homes.pause(Duration.ofMillis(2));
    homes.kill(writer);
    Regions regions = homes.regionsAt(other);
    try (RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(inode, ONE, false)) {
      bytes.write(region, 70L * BLOCK, block(1));
      homes.assertCopiesAreEqual(inode);
      assertThat(bytes.read(region, 70L * BLOCK, BLOCK)).isEqualTo(block(1));
      assertThat(homes.layout(inode).part(0).inSync()).containsExactly(other);
    }
  }

  /** Starts a thread that ends with the writer's process. */
  private void atWriter(BiConsumer<RegionBytes, Region> program) {
    Regions regions = homes.regionsAt(writer);
    homes
        .host(writer)
        .process()
        .execute(() -> {
          try (RegionBytes bytes = new RegionBytes(regions);
              Region region = regions.open(inode, ONE, false)) {
            program.accept(bytes, region);
          }
        });
  }

  /** Writes until the lease is there. Nobody else has read the region. */
  private void takeExclusiveLease(RegionBytes bytes, Region region) {
    for (int i = 0; i < 20; i++) {
      bytes.write(region, 0, block(0));
    }
  }

  /** Writes reach only the home from now on. Returns what heals it. */
  private Runnable cutFromCopy() {
    return homes.network.cut(homes.host(writer).name, homes.host(other).name);
  }

  /** The home has the bytes, and they are lost if it ends before the copy has them. */
  @Test
  void nobodyReadsWhatTheCopyDoesNotHaveYet() {
    AtomicBoolean released = new AtomicBoolean();
    Regions regions = homes.regionsAt(writer);
    try (RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(inode, ONE, false)) {
      takeExclusiveLease(bytes, region);
      assertThat(bytes.read(region, 0, BLOCK)).isEqualTo(block(0));
      Runnable heal = cutFromCopy();
      homes.inParallel(
          5,
          index -> {
            if (index == 0) {
              bytes.write(region, 0, block(1));
              return;
            }
            homes.cluster.pass(A_WHILE);
            if (index == 1) {
              homes.cluster.pass(A_WHILE); // the others could read too early
              released.set(true);
              heal.run();
              return;
            }
            Regions way = homes.regionsAt(List.of(writer, ONE, other).get(index - 2));
            byte[] small = way.readSmall(List.of(inode), ONE).get(inode);
            assertThat(small == null || released.get() || Arrays.equals(small, block(0))).isTrue();
            try (RegionBytes theirs = new RegionBytes(way);
                Region same = way.open(inode, ONE, false)) {
              byte[] read = theirs.read(same, 0, BLOCK);
              assertThat(released.get() || Arrays.equals(read, block(0))).isTrue();
            }
          });
      assertThat(bytes.read(region, 0, BLOCK)).isEqualTo(block(1));
      homes.assertCopiesAreEqual(inode);
    }
  }

  @Test
  void whatWasReadStaysWhenTheWriterAndThenTheHomeEnd() {
    AtomicBoolean cut = new AtomicBoolean();
    atWriter((bytes, region) -> {
      bytes.write(region, 0, new byte[10 * BLOCK]);
      takeExclusiveLease(bytes, region);
      var _ = cutFromCopy();
      cut.set(true);
      bytes.write(region, 5L * BLOCK + 7, block(1));
      throw new AssertionError("the write has ended without the copy");
    });
    homes.cluster.await(cut::get, () -> "the writer hangs");
    homes.cluster.pass(A_WHILE);
    homes.kill(writer);
    Regions left = homes.regionsAt(other);
    try (RegionBytes theirs = new RegionBytes(left);
        Region same = left.open(inode, ONE, false)) {
      byte[] read = theirs.read(same, 0, 10 * BLOCK);
      assertThat(Arrays.copyOfRange(read, 5 * BLOCK + 7, 6 * BLOCK + 7)).isEqualTo(block(1));
      homes.kill(ONE);
      assertThat(theirs.read(same, 0, 10 * BLOCK)).isEqualTo(read);
    }
  }

  @Test
  void aWriterReadsAtTheNewHomeAfterTheFormerOneHasEndedDuringItsWrite() {
    Regions regions = homes.regionsAt(writer);
    try (RegionBytes bytes = new RegionBytes(regions);
        Region region = regions.open(inode, ONE, false)) {
      takeExclusiveLease(bytes, region);
      Runnable heal = cutFromCopy();
      var write = homes.cluster.runInBackground(() -> bytes.write(region, 0, block(1)));
      homes.cluster.pass(A_WHILE);
      homes.kill(ONE);
      heal.run();
      homes.cluster.join(write);

      assertThat(bytes.read(region, 0, BLOCK)).isEqualTo(block(1));
    }
  }

  /** A program is killed while it writes. */
  @Test
  void whatWasReadStaysWhenAWriteWasInterrupted() {
    Regions regions = homes.regionsAt(writer);
    try (RegionBytes bytes = new RegionBytes(regions);
        RegionBytes others = new RegionBytes(regions);
        Region region = regions.open(inode, ONE, false)) {
      takeExclusiveLease(bytes, region);
      Runnable heal = cutFromCopy();
      CompletableFuture<Thread> program = new CompletableFuture<>();
      var write =
          homes.cluster.runInBackground(() -> {
            program.complete(Thread.currentThread());
            assertThatThrownBy(() -> bytes.write(region, 0, block(1)))
                .isInstanceOfSatisfying(
                    FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EINTR));
          });
      homes.cluster.pass(A_WHILE);
      homes.cluster.join(program).interrupt();
      homes.cluster.join(write);
      byte[] read = others.read(region, 0, BLOCK);
      assertThat(read).isEqualTo(block(1));
      homes.kill(ONE);
      heal.run();
      assertThat(others.read(region, 0, BLOCK)).isEqualTo(read);
    }
  }
}
