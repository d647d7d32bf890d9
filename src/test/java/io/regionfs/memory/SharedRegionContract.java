package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.FallocateMode;
import io.regionfs.testing.Rounds;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import org.junit.jupiter.api.Test;

/** What holds for one region that several hosts change at once. */
abstract class SharedRegionContract {
  private static final int BLOCK = 777;
  private static final int BLOCKS = 400;
  private static final int THREADS = 6;
  private static final int SPAN = 256 << 10;

  /** How the region is reached. Several threads use each of them. */
  abstract List<Regions> ways();

  /** Opens the region. */
  abstract Region open(int way);

  void inParallel(int threads, IntConsumer work) throws Exception {
    Parallel.run(threads, work::accept);
  }

  /** A thread calls it before each change. */
  void letOthersRun() {}

  long seed() {
    return System.nanoTime();
  }

  @Test
  void noGrowthIsLost() throws Exception {
    AtomicInteger next = new AtomicInteger();
    inParallel(
        THREADS,
        index -> {
          try (RegionBytes own = new RegionBytes(ways().get(index % ways().size()));
              Region region = open(index % ways().size())) {
            for (int n = next.getAndIncrement(); n < BLOCKS; n = next.getAndIncrement()) {
              letOthersRun();
              long offset = (long) n * BLOCK;
              own.write(region, offset, RegionBytes.pattern(BLOCK, n));
              assertThat(region.stat().size()).isGreaterThanOrEqualTo(offset + BLOCK);
            }
          }
        });
    for (int way = 0; way < ways().size(); way++) {
      try (RegionBytes own = new RegionBytes(ways().get(way));
          Region region = open(way)) {
        assertThat(region.stat().size()).isEqualTo((long) BLOCKS * BLOCK);
        for (int n = 0; n < BLOCKS; n++) {
          assertThat(own.read(region, (long) n * BLOCK, BLOCK))
              .as("block %d", n)
              .isEqualTo(RegionBytes.pattern(BLOCK, n));
        }
      }
    }
  }

  @Test
  void noAppendIsLostBesideOtherGrowth() throws Exception {
    int appends = Rounds.of(30, 60);
    AtomicInteger written = new AtomicInteger();
    inParallel(
        THREADS,
        index -> {
          try (RegionBytes own = new RegionBytes(ways().get(index % ways().size()));
              Region region = open(index % ways().size())) {
            for (int i = 0; i < appends; i++) {
              letOthersRun();
              byte[] record = RegionBytes.pattern(i % 10 == 0 ? 20_000 : BLOCK, i);
              long offset = own.append(region, record);
              assertThat(own.read(region, offset, record.length)).isEqualTo(record);
              written.addAndGet(record.length);
            }
          }
        });
    for (int way = 0; way < ways().size(); way++) {
      try (Region region = open(way)) {
        assertThat(region.stat().size()).isEqualTo(written.get());
      }
    }
  }

  @Test
  void noGrowthIsLostBetweenTruncations() throws Exception {
    long seed = seed();
    System.out.println("noGrowthIsLostBetweenTruncations: seed " + seed);
    AtomicInteger begun = new AtomicInteger();
    AtomicInteger ended = new AtomicInteger();
    inParallel(
        THREADS,
        index -> {
          Random random = new Random(seed + index);
          try (RegionBytes own = new RegionBytes(ways().get(index % ways().size()));
              Region region = open(index % ways().size())) {
            for (int i = 0; i < Rounds.of(50, 150); i++) {
              letOthersRun();
              int before = begun.get();
              boolean quiet = ended.get() == before;
              long offset = random.nextInt(SPAN);
              int what = random.nextInt(10);
              if (what == 0) {
                begun.incrementAndGet();
                region.truncate(offset);
                ended.incrementAndGet();
                continue;
              }
              long end = offset + BLOCK;
              if (what == 1) {
                end = own.append(region, RegionBytes.pattern(BLOCK, i)) + BLOCK;
              } else if (what == 2) {
                region.allocate(FallocateMode.ALLOCATE, offset, BLOCK);
              } else {
                own.write(region, offset, RegionBytes.pattern(BLOCK, i));
              }
              long size = region.stat().size();
              if (quiet && begun.get() == before) {
                assertThat(size)
                    .as("seed %d, step %d of %d", seed, i, index)
                    .isGreaterThanOrEqualTo(end);
              }
            }
          }
        });
    byte[] expected = null;
    for (int way = 0; way < ways().size(); way++) {
      try (RegionBytes own = new RegionBytes(ways().get(way));
          Region region = open(way)) {
        byte[] all = own.read(region, 0, 8 << 20);
        assertThat(region.stat().size()).isEqualTo(all.length);
        expected = expected == null ? all : expected;
        assertThat(all).isEqualTo(expected);
      }
    }
  }
}
