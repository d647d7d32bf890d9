package io.regionfs.memory.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Block;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.AnonymousBuffer;
import io.regionfs.memory.Region;
import io.regionfs.memory.store.keys.KeyRequest;
import io.regionfs.memory.store.keys.Wanted;
import io.regionfs.memory.store.slots.RegionSlot;
import io.regionfs.net.verbs.Access;
import io.regionfs.testing.Seeds;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Many threads at one region: memory is never touched, exposed or counted once it is freed. */
@SuppressWarnings("MustBeClosedChecker") // local regions hold nothing
class LentMemoryRaceTest {
  private static final int REGION_BYTES = 2 << 20;
  private static final int STEPS = 400;

  /** One step of one thread. */
  interface Step {
    void run(Region region, AnonymousBuffer buffer, Random random);
  }

  private static void write(Region region, AnonymousBuffer buffer, Random random) {
    int length = 1 + random.nextInt(50_000);
    region.write(random.nextInt(REGION_BYTES - length), buffer, 0, length);
  }

  private static void read(Region region, AnonymousBuffer buffer, Random random) {
    region.read(
        random.nextInt(REGION_BYTES),
        100_000,
        buffer,
        (address, length) -> {
          for (int i = 0; i < length; i++) {
            byte read = RawMemory.getByte(address + i);
            if (read != 0 && read != 9) {
              throw new AssertionError("read " + read);
            }
          }
        });
  }

  private static void free(Region region, AnonymousBuffer buffer, Random random) {
    int length = 1 + random.nextInt(200_000);
    switch (random.nextInt(4)) {
      case 0 -> region.truncate(random.nextInt(REGION_BYTES));
      case 1 -> region.allocate(FallocateMode.ZERO_RANGE, random.nextInt(REGION_BYTES), length);
      default -> region.allocate(FallocateMode.PUNCH_HOLE, random.nextInt(REGION_BYTES), length);
    }
  }

  @Test
  void freedMemoryIsTouchedByNobody() throws Exception {
    long seed = Seeds.choose();
    try (LentMemoryFixture host = new LentMemoryFixture(16 << 20, 1 << 20, 20, 2)) {
      Region region = host.open(1);
      LentRegion lent = host.memory.find(new InodeId(1));
      Step expose =
          (same, buffer, random) -> {
            long offset = random.nextInt(REGION_BYTES);
            Wanted wanted =
                Wanted.of(
                    random.nextBoolean(),
                    random.nextInt(4) == 0 ? Access.REMOTE_READ : Access.REMOTE_WRITE);
            LentRegion.Exposed exposed =
                lent.expose(new KeyRequest(offset, offset + 100_000, wanted, 0, 0, 0));
            assertThat(exposed.coveredTo()).isGreaterThan(offset);
          };
      List<Step> steps =
          List.of(
              LentMemoryRaceTest::write,
              LentMemoryRaceTest::write,
              LentMemoryRaceTest::read,
              LentMemoryRaceTest::free,
              expose);
      run(region, steps, seed);

      assertThat(host.bytesOnTmpfs(1)).isEqualTo(region.stat().allocatedBytes());
      assertThat(host.memory.status().allocatedBytes()).isEqualTo(region.stat().allocatedBytes());
      assertThat(lent.pinnedBytes()).isEqualTo(host.memory.status().pinnedBytes());
      region.truncate(0);
      assertThat(host.bytesOnTmpfs(1)).isZero();
      assertThat(host.memory.status().allocatedBytes()).isZero();
      assertThat(host.memory.status().pinnedBytes()).isZero();
      assertThat(host.memory.status().exposures()).isZero();
    }
  }

  /** A process may be killed at any of these moments, and the next one must find no loss. */
  @ParameterizedTest
  @ValueSource(longs = {0, Block.BYTES})
  void aSlotWithMemoryAlwaysHasItsFile(long firstOffset) throws Exception {
    try (LentMemoryFixture host = new LentMemoryFixture(16 << 20)) {
      AtomicReference<RegionSlot> latest = new AtomicReference<>();
      Future<?> writer =
          CompletableFuture.runAsync(() -> {
            for (long inode = 1; inode <= 5 * STEPS; inode++) {
              Region region = host.open(inode);
              latest.set(host.memory.find(new InodeId(inode)).slot());
              region.write(firstOffset, host.buffer, 0, 100);
              host.memory.drop(new InodeId(inode));
            }
          });
      Set<Long> withoutFile = new HashSet<>();
      while (!writer.isDone()) {
        RegionSlot slot = latest.get();
        long inode = slot == null ? 0 : slot.inode().value();
        if (slot != null
            && inode > 0
            && slot.allocatedBytes() != 0
            && !Files.exists(host.directory.resolve("%016x".formatted(inode)))
            && slot.inode().value() == inode) {
          withoutFile.add(inode);
        }
      }
      writer.get();
      assertThat(withoutFile.size()).isZero();
    }
  }

  private static void run(Region region, List<Step> steps, long seed) throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(steps.size());
    try {
      List<Future<?>> results = new ArrayList<>();
      for (int i = 0; i < steps.size(); i++) {
        Step step = steps.get(i);
        Random random = new Random(seed + i);
        results.add(
            threads.submit(() -> {
              try (AnonymousBuffer buffer = new AnonymousBuffer(200_000)) {
                RawMemory.fill(buffer.address(), 50_000, (byte) 9);
                for (int n = 0; n < STEPS; n++) {
                  step.run(region, buffer, random);
                  RawMemory.fill(buffer.address(), 50_000, (byte) 9);
                }
              }
            }));
      }
      for (Future<?> result : results) {
        result.get(120, TimeUnit.SECONDS);
      }
    } finally {
      threads.shutdownNow();
      assertThat(threads.awaitTermination(60, TimeUnit.SECONDS)).isTrue();
    }
  }
}
