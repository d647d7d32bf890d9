package io.regionfs.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.testing.Polling;
import io.regionfs.testing.Rounds;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.DeviceUnderTest;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** A region that moves between two homes while both of them and a third host use it. */
@SuppressWarnings("MustBeClosedChecker") // closed after each test
class MovingRegionTest {
  private static final InodeId INODE = new InodeId(1);

  /** After this time there are pauses between moves. Without any, writers may wait for minutes. */
  private static final long RELENTLESS_NANOS = TimeUnit.SECONDS.toNanos(Rounds.of(1, 5));

  abstract static class WhileItMoves extends SharedRegionContract {
    private final DeviceUnderTest device;
    private final Fabric fabric;
    private final MovingHomes homes;
    private final RemoteRegions third;
    private final List<Regions> ways;
    private final AtomicBoolean over = new AtomicBoolean();
    private final AtomicInteger moves = new AtomicInteger();
    private final Thread mover = new Thread(this::moveOnAndOn, "mover");

    WhileItMoves(DeviceUnderTest device) throws IOException {
      this.device = device;
      fabric = device.open();
      homes = new MovingHomes(device);
      third = homes.remote(fabric);
      ways =
          List.of(
              homes.regionsAt(MovingHomes.ONE),
              homes.regionsAt(MovingHomes.TWO),
              homes.following(third));
      ways.get(0).open(INODE, MovingHomes.ONE, true).close();
      mover.start();
    }

    private void moveOnAndOn() {
      long start = System.nanoTime();
      try {
        while (!over.get()) {
          if (System.nanoTime() - start > RELENTLESS_NANOS) {
            Thread.sleep(ThreadLocalRandom.current().nextInt(20));
          }
          if (homes.move(INODE).isEmpty()) {
            moves.incrementAndGet();
          }
        }
      } catch (Exception e) {
        throw new AssertionError(e);
      }
    }

    @Override
    List<Regions> ways() {
      return ways;
    }

    @Override
    Region open(int way) {
      return ways.get(way).open(INODE, homes.attributes(INODE).home(), false);
    }

    /** If the connection breaks during an addition, the program is told that nobody knows. */
    @Test
    void wordsAreChangedOnce() throws Exception {
      try (Region region = open(0)) {
        region.truncate(4096);
      }
      AtomicInteger done = new AtomicInteger();
      AtomicInteger unknown = new AtomicInteger();
      try (RemoteMemory memory = third.openMemory(INODE, homes.attributes(INODE).layout())) {
        Parallel.run(4, index -> add(memory, done, unknown));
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
    void close() throws Exception {
      over.set(true);
      mover.join();
      assertThat(moves).hasPositiveValue();
      third.close();
      homes.close();
      assertThat(fabric.registrations()).isZero();
      fabric.close();
      device.close();
    }
  }

  @Nested
  class WithGlobalAtomics extends WhileItMoves {
    WithGlobalAtomics() throws IOException {
      super(new SeatedDevice(Atomics.GLOBAL));
    }
  }

  @Nested
  class WithAtomicsOfTheDevice extends WhileItMoves {
    WithAtomicsOfTheDevice() throws IOException {
      super(new SeatedDevice(Atomics.DEVICE));
    }
  }

  @Nested
  class WithoutAtomics extends WhileItMoves {
    WithoutAtomics() throws IOException {
      super(new SeatedDevice(Atomics.NONE));
    }
  }

  @Test
  void smallHolesTakeNoMemoryAfterAMove() throws Exception {
    byte[] data = RegionBytes.pattern(100, 1);
    byte[] whole = new byte[1 << 20];
    try (DeviceUnderTest device = new SeatedDevice(Atomics.GLOBAL);
        MovingHomes homes = new MovingHomes(device)) {
      Regions one = homes.regionsAt(MovingHomes.ONE);
      try (RegionBytes bytes = new RegionBytes(one);
          Region region = one.open(INODE, MovingHomes.ONE, true)) {
        region.truncate(whole.length);
        for (int start : new int[] {70_000, 200_000, 800_000}) {
          bytes.write(region, start, data);
          System.arraycopy(data, 0, whole, start, data.length);
        }
        long allocated = region.stat().allocatedBytes();
        assertThat(homes.move(INODE)).isEmpty();
        assertThat(region.stat().allocatedBytes()).isEqualTo(allocated);
        assertThat(bytes.read(region, 0, whole.length)).isEqualTo(whole);
      }
    }
  }

  @Test
  void aLargeFileArrivesWithItsHoles() throws Exception {
    int mib = 1 << 20;
    int[] starts = {0, 7 * mib, 30 * mib, 38 * mib + 5000};
    try (DeviceUnderTest device = new SeatedDevice(Atomics.GLOBAL);
        MovingHomes homes = new MovingHomes(device)) {
      Regions one = homes.regionsAt(MovingHomes.ONE);
      Regions two = homes.regionsAt(MovingHomes.TWO);
      byte[] data = RegionBytes.pattern(7 * mib + 5, 1);
      long allocated;
      try (RegionBytes bytes = new RegionBytes(one);
          Region region = one.open(INODE, MovingHomes.ONE, true)) {
        for (int start : starts) {
          bytes.write(region, start, data);
        }
        allocated = region.stat().allocatedBytes();
      }
      assertThat(homes.move(INODE)).isEmpty();
      try (RegionBytes bytes = new RegionBytes(two);
          Region region = two.open(INODE, MovingHomes.TWO, false)) {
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

  /** The old home ends at the moment when it tells the metadata service. */
  @Nested
  class WhenTheOldHomeIsKilled {
    private final DeviceUnderTest device = new SeatedDevice(Atomics.GLOBAL);

    private void killed(boolean told) throws Exception {
      fails(Errno.EINTR, told);
    }

    /**
     * @param failure EINTR: the old home ends and starts again; ETIMEDOUT: it asks the service
     *     again
     */
    private void fails(Errno failure, boolean told) throws Exception {
      try (MovingHomes homes = new MovingHomes(device)) {
        byte[] data = RegionBytes.pattern(3_000_000, 1);
        Regions one = homes.regionsAt(MovingHomes.ONE);
        try (RegionBytes bytes = new RegionBytes(one);
            Region region = one.open(INODE, MovingHomes.ONE, true)) {
          bytes.write(region, 0, data);
        }
        homes.failNext(new FsException(failure, "as a test asked"), told);
        CompletableFuture<String> outcome = new CompletableFuture<>();
        Thread mover =
            new Thread(
                () -> {
                  try {
                    outcome.complete(homes.move(INODE));
                  } catch (Exception e) {
                    outcome.completeExceptionally(e);
                  }
                });
        mover.start();
        Polling.await(() -> homes.hasFailed());
        if (failure == Errno.EINTR) {
          homes.restart(MovingHomes.ONE);
        }
        boolean moved = outcome.get(1, TimeUnit.MINUTES).isEmpty();
        assertThat(homes.attributes(INODE).home())
            .isEqualTo(moved ? MovingHomes.TWO : MovingHomes.ONE);
        assertThat(moved || !told).isTrue();
        for (var node : List.of(MovingHomes.ONE, MovingHomes.TWO)) {
          Regions regions = homes.regionsAt(node);
          try (RegionBytes bytes = new RegionBytes(regions);
              Region region = regions.open(INODE, MovingHomes.ONE, false)) {
            assertThat(region.stat().size()).isEqualTo(data.length);
            assertThat(bytes.read(region, 0, data.length)).isEqualTo(data);
          }
        }
        assertThat(homes.move(INODE)).isEmpty();
        assertThat(homes.move(INODE)).isEmpty();
      }
    }

    @Test
    void theFileIsAtItsNewHomeIfTheServiceHasHeardOfIt() throws Exception {
      killed(true);
    }

    @Test
    void otherwiseItIsWhereItWas() throws Exception {
      killed(false);
    }

    @Test
    void aServiceThatDoesNotAnswerIsAskedAgain() throws Exception {
      fails(Errno.ETIMEDOUT, true);
      fails(Errno.ETIMEDOUT, false);
    }

    @AfterEach
    void close() {
      device.close();
    }
  }
}
