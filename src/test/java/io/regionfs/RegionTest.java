package io.regionfs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.management.ThreadMXBean;
import io.regionfs.RegionException.Reason;
import io.regionfs.net.verbs.AtomicCapability;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.NonWritableChannelException;
import java.nio.file.Path;
import java.nio.file.ProviderMismatchException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class RegionTest {
  private static final int PAGE = 4096;

  private static void fails(Reason reason, Callable<?> operation) {
    assertThatThrownBy(operation::call)
        .isInstanceOfSatisfying(
            RegionException.class, e -> assertThat(e.reason()).isEqualTo(reason));
  }

  @SuppressWarnings({"MustBeClosedChecker", "NullAway.Init"}) // closed in stop()
  abstract static class OfADevice {
    private final AtomicCapability atomics;
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private RegionFixture cluster;
    private Region one;
    private Region two;
    private RegionBuffer buffer;

    OfADevice(AtomicCapability atomics) {
      this.atomics = atomics;
    }

    @BeforeEach
    void start() throws IOException {
      cluster = new RegionFixture(atomics);
      one = cluster.open(0);
      two = cluster.open(1);
      one.resize(100 * PAGE);
      buffer = RegionFixture.buffer(one, 4 * PAGE);
    }

    @AfterEach
    void stop() {
      threads.shutdownNow();
      buffer.close();
      one.close();
      two.close();
      cluster.close();
    }

    @Test
    void oneHostReadsWhatAnotherWrote() throws IOException {
      buffer.bytes().putLong(8, 42);
      one.write(3 * PAGE - 8, buffer, 0, 2 * PAGE);
      assertThat(two.getLong(3 * PAGE)).isEqualTo(Long.reverseBytes(42));
      two.putLong(3 * PAGE + 8, Long.reverseBytes(43));
      one.read(3 * PAGE, buffer, PAGE, 16);
      assertThat(buffer.bytes().getLong(PAGE)).isEqualTo(42);
      assertThat(buffer.bytes().getLong(PAGE + 8)).isEqualTo(43);
    }

    @Test
    void whatWasNeverWrittenIsZero() throws IOException {
      one.putLong(PAGE, 7);
      try (Region reader = cluster.open(1, false)) {
        assertThat(reader.getLong(PAGE)).isEqualTo(7);
        assertThat(reader.getLong(50 * PAGE)).isZero();
      }
    }

    @Test
    void aRegionEndsWhereItEnds() throws IOException {
      long end = 100 * PAGE;
      one.write(end - PAGE, buffer, 0, PAGE);
      fails(
          Reason.OUT_OF_BOUNDS,
          () -> {
            one.write(end - PAGE + 1, buffer, 0, PAGE);
            return 0;
          });
      fails(Reason.OUT_OF_BOUNDS, () -> two.getLong(end));
      assertThat(two.size()).isEqualTo(end);
      two.resize(end + 8);
      assertThat(one.getLong(end)).isZero();
      two.resize(PAGE);
      fails(Reason.OUT_OF_BOUNDS, () -> one.getLong(end - PAGE));
    }

    /** A key of before must not give bytes that a truncation has removed. */
    @Test
    void whatATruncationRemovedIsNeverReadAgain() throws Exception {
      AtomicLong removed = new AtomicLong();
      AtomicBoolean done = new AtomicBoolean();
      Future<Long> reader =
          threads.submit(() -> {
            long reads = 0;
            while (!done.get()) {
              long before = removed.get();
              try {
                long found = two.getLong(2 * PAGE);
                assertThat(found == 0 || found > before).as(found + ", " + before).isTrue();
                reads++;
              } catch (RegionException e) {
                assertThat(e.reason()).isEqualTo(Reason.OUT_OF_BOUNDS);
              }
            }
            return reads;
          });
      for (long round = 1; round <= 60; round++) {
        one.putLong(2 * PAGE, round);
        assertThat(one.getLong(2 * PAGE)).isEqualTo(round);
        one.resize(PAGE);
        one.resize(10 * PAGE);
        removed.set(round);
      }
      done.set(true);
      assertThat(reader.get(30, TimeUnit.SECONDS)).isPositive();
    }

    @Test
    void additionsOfAllHostsCount() throws Exception {
      int each = 300;
      List<Future<?>> all = new ArrayList<>();
      for (Region region : List.of(one, one, two, two)) {
        all.add(
            threads.submit(() -> {
              for (int i = 0; i < each; i++) {
                region.getAndAdd(16, 1);
                long old = region.getLong(24);
                while (region.compareAndExchange(24, old, old + 1) != old) {
                  old = region.getLong(24);
                }
              }
              return 0;
            }));
      }
      for (Future<?> one : all) {
        one.get(60, TimeUnit.SECONDS);
      }
      assertThat(one.getLong(16)).isEqualTo(4L * each);
      assertThat(two.getLong(24)).isEqualTo(4L * each);
      assertThat(one.compareAndExchange(24, -1, 0)).isEqualTo(4L * each);
      fails(Reason.OUT_OF_BOUNDS, () -> one.getAndAdd(100 * PAGE, 1));
    }

    @Test
    void aRegionOutlivesARestartOfItsHome() throws IOException {
      one.putLong(8, 9);
      assertThat(two.getLong(8)).isEqualTo(9);
      cluster.home.stop();
      cluster.home.start();
      assertThat(two.getLong(8)).isEqualTo(9);
      assertThat(one.getLong(8)).isEqualTo(9);
      assertThat(one.getAndAdd(8, 1)).isEqualTo(9);
    }
  }

  @Nested
  class WithGlobalAtomics extends OfADevice {
    WithGlobalAtomics() {
      super(AtomicCapability.GLOBAL);
    }
  }

  @Nested
  @Tag("slow")
  class WithAtomicsOfTheDevice extends OfADevice {
    WithAtomicsOfTheDevice() {
      super(AtomicCapability.DEVICE);
    }
  }

  @Nested
  class WithoutAtomics extends OfADevice {
    WithoutAtomics() {
      super(AtomicCapability.NONE);
    }
  }

  @Test
  void aBatchIsCarriedOutInOrder() throws IOException {
    try (RegionFixture cluster = new RegionFixture(AtomicCapability.GLOBAL);
        Region region = cluster.open(0);
        RegionBuffer buffer = RegionFixture.buffer(region, PAGE)) {
      region.resize(PAGE);
      RegionBatch batch = region.newBatch();
      for (int i = 0; i < 40; i++) {
        buffer.bytes().putLong(8 * i, i + 1);
        batch.write(0, buffer, 8 * i, 8).read(0, buffer, 1000 + 8 * i, 8);
      }
      batch.execute();
      for (int i = 0; i < 40; i++) {
        assertThat(buffer.bytes().getLong(1000 + 8 * i)).isEqualTo(i + 1);
      }
      batch.clear();
      batch.execute();
      batch.read(16, buffer, 0, 8).executeAsync(Runnable::run).join();
      assertThat(buffer.bytes().getLong(0)).isZero();
      batch.clear();
      batch.read(PAGE, buffer, 0, 1);
      assertThat(batch.executeAsync(Runnable::run))
          .isCompletedExceptionally()
          .failsWithin(Duration.ofSeconds(1))
          .withThrowableThat()
          .withCauseInstanceOf(RegionException.class);
      fails(
          Reason.OUT_OF_BOUNDS,
          () -> {
            batch.execute();
            return 0;
          });
    }
  }

  /** Pools interrupt their threads when they end. Other threads must not notice. */
  @Test
  void anInterruptDisturbsNobody() throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(2);
    try (RegionFixture cluster = new RegionFixture(AtomicCapability.GLOBAL);
        Region region = cluster.open(0)) {
      region.resize(PAGE);
      region.putLong(8, 0); // connects, and takes memory
      AtomicBoolean done = new AtomicBoolean();
      Future<Long> adding =
          threads.submit(() -> {
            long count = 0;
            for (; !done.get(); count++) {
              region.getAndAdd(0, 1);
            }
            return count;
          });
      for (int i = 0; i < 200; i++) {
        Thread.currentThread().interrupt();
        assertThat(region.getLong(8)).isZero();
        assertThat(Thread.interrupted()).isTrue();
      }
      done.set(true);
      long added = adding.get(30, TimeUnit.SECONDS);
      assertThat(region.getLong(0)).isEqualTo(added);
    } finally {
      threads.shutdownNow();
    }
  }

  @Test
  void readsAndWritesAllocateNothing() throws IOException {
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    try (RegionFixture cluster = new RegionFixture(AtomicCapability.GLOBAL);
        Region region = cluster.open(0);
        RegionBuffer buffer = RegionFixture.buffer(region, 64 * PAGE)) {
      region.resize(64 * PAGE);
      RegionBatch batch = region.newBatch();
      long bytes = 0;
      for (int run = 0; run < 2; run++) {
        long before = threads.getThreadAllocatedBytes(Thread.currentThread().threadId());
        for (int i = 0; i < 3_000; i++) {
          region.write(0, buffer, 0, PAGE);
          region.read(0, buffer, 0, i % 100 == 0 ? 64 * PAGE : PAGE);
          region.getAndAdd(8, 1);
          batch.clear();
          batch.read(0, buffer, 0, 8).write(PAGE, buffer, 0, 8);
          batch.execute();
        }
        bytes = threads.getThreadAllocatedBytes(Thread.currentThread().threadId()) - before;
      }
      // The software device may refill a pool now and then.
      assertThat(bytes / 3_000).as("bytes of one round, in the second run").isZero();
    }
  }

  @Test
  void waitsForAChange() throws Exception {
    ExecutorService threads = Executors.newSingleThreadExecutor();
    try (RegionFixture cluster = new RegionFixture(AtomicCapability.GLOBAL);
        Region one = cluster.open(0);
        Region two = cluster.open(1);
        RegionBuffer buffer = RegionFixture.buffer(one, PAGE)) {
      one.resize(PAGE);
      assertThat(one.awaitChange(8, 0, Duration.ofMillis(1))).isZero();
      assertThat(one.awaitChange(0, buffer, 0, PAGE, Duration.ofMillis(1))).isFalse();
      Future<Long> word = threads.submit(() -> one.awaitChange(8, 0, Duration.ofMinutes(1)));
      two.putLong(8, 5);
      assertThat(word.get(30, TimeUnit.SECONDS)).isEqualTo(5);
      assertThat(one.awaitChange(0, buffer, 0, PAGE, Duration.ofMinutes(1))).isTrue();
      assertThat(buffer.bytes().get(8)).isEqualTo((byte) 5);
    } finally {
      threads.shutdownNow();
    }
  }

  @Test
  @SuppressWarnings("try") // closed under a wait
  void aLongWaitSleepsUntilItsValueItsTimeOrTheClose() throws Exception {
    ExecutorService threads = Executors.newSingleThreadExecutor();
    try (RegionFixture cluster = new RegionFixture(AtomicCapability.GLOBAL);
        Region one = cluster.open(0);
        Region two = cluster.open(1)) {
      one.resize(PAGE);
      Future<Long> word = threads.submit(() -> one.awaitAtLeast(8, 2, Duration.ofMinutes(1)));
      assertThat(two.getAndAdd(8, 1)).isZero();
      assertThat(two.awaitChange(8, 1, Duration.ofMillis(200))).isEqualTo(1);
      assertThat(word).isNotDone();
      two.putLong(8, -1);
      assertThat(word.get(30, TimeUnit.SECONDS)).isEqualTo(-1);

      Future<Long> ended = threads.submit(() -> one.awaitChange(0, 0, Duration.ofMinutes(1)));
      assertThat(two.awaitAtLeast(0, 1, Duration.ofMillis(100))).isZero();
      one.close();
      assertThatThrownBy(() -> ended.get(30, TimeUnit.SECONDS))
          .hasCauseInstanceOf(ClosedChannelException.class);
    } finally {
      threads.shutdownNow();
    }
  }

  @Test
  @SuppressWarnings("try") // closed twice
  void mistakesAreNamed() throws IOException {
    assertThatThrownBy(() -> Region.open(Path.of("/etc/passwd")))
        .isInstanceOf(ProviderMismatchException.class)
        .hasMessageContaining("regionfs://");
    try (RegionFixture cluster = new RegionFixture(AtomicCapability.GLOBAL);
        Region region = cluster.open(0);
        Region other = cluster.open(1);
        Region reader = cluster.open(0, false);
        RegionBuffer buffer = RegionFixture.buffer(region, PAGE)) {
      region.resize(PAGE);
      assertThatThrownBy(() -> region.register(ByteBuffer.allocate(8)))
          .hasMessageContaining("allocateDirect");
      assertThatThrownBy(() -> other.read(0, buffer, 0, 8)).hasMessageContaining("another file");
      assertThatThrownBy(() -> region.read(0, buffer, PAGE - 7, 8))
          .isInstanceOf(IndexOutOfBoundsException.class);
      assertThatThrownBy(() -> region.getLong(4)).hasMessageContaining("multiple of 8");
      assertThatThrownBy(() -> reader.putLong(0, 1))
          .isInstanceOf(NonWritableChannelException.class);
      buffer.close();
      assertThatThrownBy(() -> region.read(0, buffer, 0, 8)).hasMessageContaining("closed");
      cluster.leave(1);
      fails(Reason.LOST, () -> other.getLong(0));
      region.close();
      assertThatThrownBy(() -> region.getLong(0)).isInstanceOf(ClosedChannelException.class);
    }
  }
}
