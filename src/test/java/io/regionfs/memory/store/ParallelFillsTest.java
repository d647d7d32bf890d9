package io.regionfs.memory.store;

import static io.regionfs.memory.store.LentMemoryFixture.pattern;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.memory.AnonymousBuffer;
import io.regionfs.memory.Region;
import io.regionfs.memory.store.keys.KeyRequest;
import io.regionfs.memory.store.keys.Wanted;
import io.regionfs.net.verbs.Access;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Ranks that write new pages of one file, on a large host. */
@SuppressWarnings("MustBeClosedChecker") // local regions hold nothing
class ParallelFillsTest {
  private static final int MIB = 1 << 20;

  private final LentMemoryFixture host = new LentMemoryFixture(64 * MIB);
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final CompletableFuture<Void> copying = new CompletableFuture<>();
  private final CompletableFuture<Void> mayGoOn = new CompletableFuture<>();
  private final Region region;
  private final LentRegion lent;

  ParallelFillsTest() throws IOException {
    host.restart(
        new ManualEnvironment() {
          @Override
          public int processors() {
            return 64;
          }

          @Override
          public void execute(Runnable task) {
            task.run();
          }
        });
    region = host.open(1);
    host.write(region, 0, pattern(1, 0));
    lent = host.memory.find(new InodeId(1));
  }

  @AfterEach
  void end() throws Exception {
    mayGoOn.complete(null);
    threads.shutdown();
    assertThat(threads.awaitTermination(30, SECONDS)).isTrue();
    host.close();
  }

  private void write(long offset, byte[] bytes) {
    try (AnonymousBuffer buffer = new AnonymousBuffer(bytes.length)) {
      RawMemory.put(buffer.address(), bytes, 0, bytes.length);
      region.write(offset, buffer, 0, bytes.length);
    }
  }

  /** Writes the first MiB, and stops in the midst of that until {@link #mayGoOn}. */
  private Future<?> beginSlowWrite() throws Exception {
    long address = host.buffer.address() + 3 * MIB;
    RawMemory.put(address, pattern(MIB, 1), 0, MIB);
    MemoryBytes.Source slow =
        new MemoryBytes.Source() {
          @Override
          public void copy(long done, long target, long length) {
            RawMemory.copy(address + done, target, length);
            copying.complete(null);
            mayGoOn.join();
          }

          @Override
          public long addressOrZero() {
            return address;
          }
        };
    Future<?> written = threads.submit(() -> lent.write(0, MIB, slow));
    copying.get(30, SECONDS);
    return written;
  }

  private void assertWaitsFor(Future<?> slow, Runnable operation) throws Exception {
    Future<?> waiting = threads.submit(operation);
    assertThatThrownBy(() -> waiting.get(100, MILLISECONDS)).isInstanceOf(TimeoutException.class);
    mayGoOn.complete(null);
    slow.get(30, SECONDS);
    waiting.get(30, SECONDS);
  }

  private void assertCounted(long bytes) throws Exception {
    assertThat(host.bytesOnTmpfs(1)).isEqualTo(bytes);
    assertThat(region.stat().allocatedBytes()).isEqualTo(bytes);
    assertThat(host.memory.status().allocatedBytes()).isEqualTo(bytes);
  }

  @Test
  void otherWritersAndReadersGoOnDuringACopy() throws Exception {
    region.truncate(8 * MIB);
    Future<?> slow = beginSlowWrite();
    KeyRequest remote = new KeyRequest(4 * MIB, 5 * MIB, Wanted.of(true, Access.REMOTE_WRITE));

    threads.submit(() -> write(2 * MIB, pattern(MIB, 2))).get(30, SECONDS);
    assertThat(threads.submit(() -> lent.expose(remote)).get(30, SECONDS).exposures()).hasSize(1);
    assertThat(threads.submit(() -> host.read(region, 2 * MIB, MIB)).get(30, SECONDS))
        .isEqualTo(pattern(MIB, 2));

    mayGoOn.complete(null);
    slow.get(30, SECONDS);
    assertThat(host.read(region, 0, MIB)).isEqualTo(pattern(MIB, 1));
    assertCounted(3 * MIB);
  }

  @ParameterizedTest
  @ValueSource(strings = {"truncation", "hole", "removal"})
  void whatFreesMemoryWaitsForACopy(String how) throws Exception {
    assertWaitsFor(
        beginSlowWrite(),
        () -> {
          switch (how) {
            case "truncation" -> region.truncate(0);
            case "hole" -> region.allocate(FallocateMode.PUNCH_HOLE, 0, MIB);
            default -> host.memory.drop(new InodeId(1));
          }
        });
    assertThat(host.memory.status().allocatedBytes()).isZero();
  }

  @Test
  void theFenceOfAMoveWaitsForACopy() throws Exception {
    assertWaitsFor(beginSlowWrite(), lent::fence);
    assertThat(host.read(region, 0, MIB)).isEqualTo(pattern(MIB, 1));
  }

  @Test
  void aWriteOfTheSamePagesWaitsForACopy() throws Exception {
    region.truncate(8 * MIB);
    assertWaitsFor(beginSlowWrite(), () -> write(MIB / 2, pattern(MIB, 2)));
    assertThat(host.read(region, MIB / 2, MIB)).isEqualTo(pattern(MIB, 2));
    assertCounted(3 * MIB / 2);
  }

  @Test
  void bytesThatACopyHasPutBeyondTheSizeAreNotCleared() throws Exception {
    assertWaitsFor(beginSlowWrite(), () -> write(2 * MIB, pattern(MIB, 2)));
    assertThat(host.read(region, 0, MIB)).isEqualTo(pattern(MIB, 1));
  }

  @Test
  void ranksThatSharePagesWriteWhatOneWriterWould() throws Exception {
    long seed = Seeds.choose();
    Random random = new Random(seed);
    byte[] expected = pattern(3 * MIB, seed);
    for (int round = 0; round < 30; round++) {
      region.truncate(0);
      List<Runnable> writes = new ArrayList<>();
      for (int at = 0, end; at < expected.length; at = end) {
        int from = at;
        end = Math.min(expected.length, at + 1 + random.nextInt(400_000));
        byte[] bytes = Arrays.copyOfRange(expected, from, end);
        writes.add(() -> write(from, bytes));
      }
      Collections.shuffle(writes, random);
      for (Future<?> written : writes.stream().<Future<?>>map(threads::submit).toList()) {
        written.get(30, SECONDS);
      }
      assertThat(Arrays.mismatch(host.read(region, 0, 3 * MIB), expected))
          .as("seed %d", seed)
          .isEqualTo(-1);
    }
    assertCounted(3 * MIB);
  }

  @Test
  void aReaderOfAWholePieceHasTheRestOfItsChunkMapped() throws IOException {
    for (int at = 0; at < 8 * MIB; at += MIB) {
      write(at, pattern(MIB, at));
    }
    Wanted reading = Wanted.of(false, Access.REMOTE_READ);
    var unused = lent.expose(new KeyRequest(0, MIB, reading));
    assertThat(mappedKibibytes()).isLessThan(1024);
    unused = lent.expose(new KeyRequest(0, 2 * MIB, reading));
    assertThat(mappedKibibytes()).isGreaterThanOrEqualTo(6 * 1024);
  }

  private long mappedKibibytes() throws IOException {
    String all = Files.readString(Path.of("/proc/self/smaps"));
    String own = all.substring(all.indexOf(host.directory + "/0000000000000001"));
    return Long.parseLong(own.replaceFirst("(?s).*?Rss: *(\\d+).*", "$1"));
  }
}
