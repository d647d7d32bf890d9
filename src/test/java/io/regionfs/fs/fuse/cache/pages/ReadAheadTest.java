package io.regionfs.fs.fuse.cache.pages;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Counts what readers cost. Each page of the file begins with its offset. */
class ReadAheadTest {
  private static final int PAGE = PageRequest.PAGE;
  private static final int MIB = 1 << 20;
  private static final int READ = 128 << 10;
  private static final long GIB = 1L << 30;
  private static final int MOST_PIECES = 32;

  private final AtomicInteger buffers = new AtomicInteger();
  private final AtomicInteger fetches = new AtomicInteger();
  private final AtomicInteger hanging = new AtomicInteger();
  private final AtomicLong movedBytes = new AtomicLong();
  private volatile long spareBytes = GIB;
  private volatile boolean hangs;
  private volatile boolean fails;
  private long size = 16 * GIB;

  /** Tasks run at once unless the home hangs, and no wait lasts long. */
  private final ManualEnvironment environment =
      new ManualEnvironment() {
        @Override
        public void execute(Runnable task) {
          if (hangs) {
            super.execute(task);
          } else {
            task.run();
          }
        }

        @Override
        public boolean await(CompletableFuture<?> future, Duration most)
            throws InterruptedException {
          return super.await(future, most.dividedBy(100));
        }
      };

  private final Fetchers fetchers =
      new Fetchers(
          environment,
          new PieceBuffers.Limits(MIB, MOST_PIECES, () -> spareBytes),
          bytes -> new Buffer());
  private final ReadAhead readAhead = new ReadAhead(fetchers);
  private final Buffer staging = new Buffer();
  private final Region region =
      (Region)
          Proxy.newProxyInstance(
              getClass().getClassLoader(),
              new Class<?>[] {Region.class},
              (proxy, method, with) -> {
                failIfAsked();
                fetch((Long) with[0], (Integer) with[1], (Buffer) with[2], (ReadSink) with[3]);
                return null;
              });

  private final class Buffer implements TransferBuffer {
    private final long address = RawMemory.allocate(MIB);

    Buffer() {
      buffers.incrementAndGet();
    }

    @Override
    public long address() {
      return address;
    }

    @Override
    public int capacity() {
      return MIB;
    }

    @Override
    public void close() {
      RawMemory.free(address);
      buffers.decrementAndGet();
    }
  }

  private void failIfAsked() {
    if (fails) {
      throw new FsException(Errno.EIO, "the home is lost");
    }
    if (hangs) {
      hanging.incrementAndGet();
      try {
        new CountDownLatch(1).await();
      } catch (InterruptedException e) {
        throw new FsException(Errno.EINTR, "interrupted", e);
      } finally {
        hanging.decrementAndGet();
      }
    }
  }

  private void fetch(long offset, int length, Buffer target, ReadSink sink) {
    int count = (int) Math.min(length, size - offset);
    for (int at = 0; at < count; at += PAGE) {
      RawMemory.putLong(target.address + at, offset + at);
    }
    fetches.incrementAndGet();
    movedBytes.addAndGet(count);
    sink.accept(target.address, count);
  }

  private void read(long offset, int length, int thread) {
    ReadSink check =
        (address, count) -> {
          assertThat(count).isEqualTo(Math.min(length, size - offset));
          for (int at = 0; at < count; at += PAGE) {
            if (RawMemory.getLong(address + at) != offset + at) {
              throw new AssertionError("a wrong page at " + (offset + at));
            }
          }
        };
    PageRequest read = new PageRequest(offset, length, thread, 0);
    if (!readAhead.tryRead(read, new ReadAhead.Source(region, 0, size), staging, check)) {
      fetch(offset, length, staging, check);
    }
  }

  private void scan(long from, long bytes, int length) {
    for (long at = from; at < from + bytes; at += length) {
      read(at, length, 1);
    }
  }

  /** Lets so many threads read in turn, each at its own place. */
  private void scanBy(int threads, long from, long bytes) {
    for (long at = from; at < from + bytes; at += READ) {
      for (int thread = 0; thread < threads; thread++) {
        read(thread * GIB / 4 + at, READ, thread);
      }
      environment.pass(Duration.ZERO);
    }
  }

  private int piecesInMemory() {
    return buffers.get() - 1;
  }

  @AfterEach
  void noBufferIsLeft() {
    readAhead.onLastClose();
    fetchers.close();
    staging.close();
    assertThat(buffers).hasValue(0);
  }

  @ParameterizedTest
  @ValueSource(ints = {READ / 2, READ, 3 * READ, MIB})
  void aGibInSequenceTakesAFetchForEachMibAndMovesNoByteTwice(int length) {
    size = GIB - 100;
    scan(0, size, length);
    assertThat(fetches.get()).isLessThanOrEqualTo(1_100);
    assertThat(movedBytes).hasValue(size);
  }

  @Test
  void readsThatOvertakeEachOtherAreInSequence() {
    size = GIB;
    for (long at = 0; at < size; at += 2 * READ) {
      read(at + READ, READ, 1);
      read(at, READ, 1);
    }
    assertThat(fetches.get()).isLessThanOrEqualTo(1_100);
    assertThat(movedBytes).hasValue(size);
  }

  @Test
  void threadsThatTakeTurnsShareTheirPiecesBesideARandomReader() {
    size = 256 * MIB;
    Random random = new Random(1);
    int reads = (int) (size / READ);
    for (int i = 0; i < reads; i++) {
      read((long) i * READ, READ, i % 2);
      read((long) PAGE * random.nextInt((int) (size / PAGE)), PAGE, 2);
    }
    assertThat(fetches.get() - reads).isLessThanOrEqualTo(300);
    assertThat(movedBytes).hasValue(size + (long) reads * PAGE);
  }

  @Test
  void eachOfSeveralReadersHasItsOwnPieces() {
    scanBy(4, 0, GIB / 4);
    assertThat(fetches.get()).isLessThanOrEqualTo(1_200);
  }

  /** One thread reads columns of 64 MiB in turn, a step of each at a time. */
  private void scanColumns(int columns, int step) {
    for (long at = 0; at < 64 * MIB; at += step) {
      for (int column = 0; column < columns; column++) {
        scan(column * GIB + at, step, Math.min(step, READ));
      }
      environment.pass(Duration.ZERO);
    }
  }

  @ParameterizedTest
  @CsvSource({"2, 128", "3, 32", "4, 1024", "5, 4096", "8, 128"})
  void eachStreamOfOneThreadHasItsOwnPieces(int streams, int stepKib) {
    scanColumns(streams, stepKib << 10);
    long reads = streams * 64L * MIB / Math.min(stepKib << 10, READ);
    assertThat(fetchers.answeredReads.sum()).isGreaterThan(reads * 3 / 4);
    assertThat(movedBytes.get()).isLessThanOrEqualTo(streams * (64L + 3) * MIB);
  }

  @Test
  void aStreamGoesOnBetweenTheRandomReadsOfItsThread() {
    Random random = new Random(1);
    int reads = 64 * MIB / READ;
    for (int i = 0; i < reads; i++) {
      read((long) i * READ, READ, 1);
      read(GIB + (long) PAGE * random.nextInt(1 << 16), PAGE, 1);
    }
    assertThat(fetches.get() - reads).isLessThanOrEqualTo(90);
  }

  @ParameterizedTest
  @CsvSource({"16, 128, 0", "16, 512, 0", "256, 4096, 30"}) // the waste of neighbours in sequence
  void randomRecordsThatOftenMeetAreNoStreams(int fileMib, int recordKib, long wastedMib) {
    size = (long) fileMib * MIB;
    int record = recordKib << 10;
    List<Long> offsets =
        LongStream.range(0, size / record)
            .map(i -> i * record)
            .boxed()
            .collect(Collectors.toList());
    Random random = new Random(record);
    for (int epoch = 0; epoch < 10; epoch++) {
      Collections.shuffle(offsets, random);
      offsets.forEach(offset -> scan(offset, record, READ));
    }
    assertThat(movedBytes.get()).isLessThanOrEqualTo(10 * size + wastedMib * MIB);
  }

  @ParameterizedTest
  @ValueSource(ints = {READ / 2, READ, MIB})
  void aRandomReaderMovesOnlyItsBytes(int record) {
    size = 256 * MIB;
    Random random = new Random(record);
    for (int i = 0; i < 1_000; i++) {
      scan((long) record * random.nextInt((int) (size / record)), record, Math.min(record, READ));
    }
    assertThat(movedBytes).hasValue(1_000L * record);
  }

  @Test
  void aReaderThatSkipsHalfOrGoesBackwardsMovesOnlyItsBytes() {
    for (long at = 0; at < 64 * MIB; at += 2 * READ) {
      read(at, READ, 1);
      read(GIB - at / 2, READ, 2);
    }
    assertThat(movedBytes).hasValue(64 * MIB);
  }

  @Test
  void onlyTheFirstOfManyLongRecordsIsFetchedBeyondItsEnd() {
    for (int record = 0; record < 16; record++) {
      read(0, PAGE, 1);
      scan((16 - record) * GIB / 2, 16 * MIB, READ);
    }
    assertThat(movedBytes.get()).isBetween(256L * MIB, 259L * MIB);
    assertThat(fetches.get()).isLessThan(16 * 32);
  }

  @Test
  void manyReadersStayWithinTheBudgetWhichFollowsTheSpareMemory() {
    scanBy(16, 0, 16 * MIB);
    assertThat(piecesInMemory()).isEqualTo(MOST_PIECES);
    spareBytes = -GIB;
    for (int round = 1; round <= 2; round++) {
      environment.pass(PieceBuffers.REVIEW_INTERVAL);
      scanBy(16, round * 16L * MIB, 16 * MIB);
    }
    assertThat(piecesInMemory()).isEqualTo(PieceBuffers.LEAST);
  }

  @Test
  void aReaderThatPausesLeavesNoBufferAndNoTimer() {
    scan(0, 8 * MIB, READ);
    assertThat(piecesInMemory()).isPositive();
    environment.pass(ReadAhead.IDLE.multipliedBy(3));
    assertThat(piecesInMemory()).isZero();
    assertThat(environment.timers()).isZero();
    scan(8 * MIB, 8 * MIB, READ);
  }

  @Test
  void aFailedFetchIsLeftToTheRead() {
    fails = true;
    scan(0, 8 * MIB, READ);
    assertThat(fetchers.fetches.sum()).isPositive();
    assertThat(movedBytes).hasValue(8 * MIB);
  }

  @Test
  void neitherAReadNorTheCloseHangsWithAFetch() throws Exception {
    hangs = true;
    scan(0, 2 * MIB, READ);
    await("the fetch has begun", () -> hanging.get() == 1);
    Thread.currentThread().interrupt();
    assertThatThrownBy(() -> read(2 * MIB, READ, 1))
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EINTR));
    read(2 * MIB, READ, 1);
    readAhead.onLastClose();
    assertThat(hanging).hasValue(0);
  }
}
