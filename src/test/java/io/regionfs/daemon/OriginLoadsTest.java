package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFiles.MIB;
import static io.regionfs.fs.FileSystem.OPEN_PAGED;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.daemon.admin.CachedCopyMessages;
import io.regionfs.fs.OpenFile;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** How many bytes an origin has to send. Every read checks its bytes. */
class OriginLoadsTest extends CacheHosts {
  private static final int PIECE = CachedCopy.PIECE_BYTES;
  private static final int PAGE = 4096;

  OriginLoadsTest(@TempDir Path directory) throws IOException {
    super(directory);
  }

  private static void check(NodeHost host, OpenFile file, byte[] bytes, int offset, int length) {
    assertSame(
        read(host, file, offset, length), Arrays.copyOfRange(bytes, offset, offset + length));
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void anOpenLoadsNothingAFooterItselfAndALaterReadItsPiece(int reader) {
    byte[] bytes = write(1, 3 * PIECE).get(0);
    TestCache cache = start(2, 16 * MIB);
    try (OpenFile file = cache.open(host(reader), "f0")) {
      assertThat(loaded(cache)).isZero();
      check(host(reader), file, bytes, bytes.length - PAGE, PAGE);
      assertThat(loaded(cache)).isEqualTo(PAGE);
      check(host(reader), file, bytes, PIECE, PAGE);
      assertThat(loaded(cache)).isEqualTo(PAGE + PIECE);
      assertThat(cache.listed(host(0)).misses()).isOne();
    }
  }

  @ParameterizedTest
  @CsvSource({"1, 36", "9, 4"})
  void randomReadsOfADataSetThatFitsTheClusterLoadItOnce(int count, int mibOfEach) {
    List<byte[]> files = write(count, mibOfEach * MIB);
    TestCache cache = start(3, 24 * MIB);
    Random random = new Random(SimulatedCluster.SEED);
    for (int i = 0; i < 600; i++) {
      int index = random.nextInt(count);
      try (OpenFile file = cache.open(host(i % 3), "f" + index)) {
        check(
            host(i % 3),
            file,
            files.get(index),
            random.nextInt(mibOfEach * 8) * (MIB / 8),
            MIB / 8);
      }
    }
    assertThat(loaded(cache)).isEqualTo(36 * MIB);
  }

  @ParameterizedTest
  @CsvSource({"1, 1099511627776", "3, 1099511627776", "2, 12582912"})
  void holesTakeNoMemoryAndNoTransfer(int hosts, long size) throws IOException {
    byte[] data = write(1, PIECE).get(0);
    long middle = size / 2;
    try (RandomAccessFile sparse = new RandomAccessFile(origin.resolve("f0").toFile(), "rw")) {
      sparse.setLength(size + 5);
      sparse.seek(middle);
      sparse.write(data);
    }
    TestCache cache = start(hosts, 16 * MIB);

    assertThat(cluster.operator().prefetch(host(0), List.of(cache.inode(host(0), "f0")), size))
        .containsOnly(new CachedCopyMessages.Outcome(true, size + 5, ""));

    for (NodeHost host : cluster.running()) {
      try (OpenFile file = cache.open(host, "f0")) {
        for (int at = -2 * PIECE; at < 3 * PIECE; at += MIB) {
          assertSame(
              read(host, file, middle + at, MIB),
              at >= 0 && at < PIECE ? Arrays.copyOfRange(data, at, at + MIB) : new byte[MIB]);
        }
        assertSame(read(host, file, PIECE - 1, 2), new byte[] {data[PIECE - 1], 0});
        assertSame(read(host, file, size, 5), new byte[5]);
        assertThat(file.stat().allocatedBytes()).isBetween(2L * PIECE, 3L * PIECE);
        assertThat(List.of(file.seek(1, true), file.seek(middle, true), file.seek(size, true)))
            .containsExactly((long) PIECE, middle + PIECE, size);
        assertThat(List.of(file.seek(1, false), file.seek(PIECE, false)))
            .containsExactly(1L, middle);
        assertThatThrownBy(() -> file.seek(middle + PIECE, false))
            .isInstanceOfSatisfying(
                FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENXIO));
      }
      assertThat(host.cached().status().bytes()).isLessThanOrEqualTo(2 * PIECE);
    }
    assertThat(loaded(cache)).isEqualTo(2 * PIECE);
  }

  /** Gives so many pages of a new sparse file random bytes. Returns the file's bytes. */
  private byte[] scatter(int size, int pages) throws IOException {
    Random random = new Random(SimulatedCluster.SEED);
    byte[] bytes = new byte[size];
    try (RandomAccessFile sparse = new RandomAccessFile(origin.resolve("f0").toFile(), "rw")) {
      sparse.setLength(size);
      for (int page : random.ints(0, size / PAGE).distinct().limit(pages).toArray()) {
        byte[] data = new byte[PAGE];
        random.nextBytes(data);
        System.arraycopy(data, 0, bytes, page * PAGE, PAGE);
        sparse.seek((long) page * PAGE);
        sparse.write(data);
      }
    }
    return bytes;
  }

  /** The file is ten times a host's memory. */
  @ParameterizedTest
  @CsvSource({"1, 20, true", "3, 20, true", "3, 20, false", "3, 300, true", "3, 300, false"})
  void holesWithinPiecesTakeNoMemoryAndNoTransfer(int hosts, int pages, boolean prefetched)
      throws IOException {
    byte[] bytes = scatter(40 * MIB + 5, pages);
    TestCache cache = start(hosts, 4 * MIB);
    if (prefetched) {
      assertThat(cluster.operator().prefetch(host(0), List.of(cache.inode(host(0), "f0")), 0))
          .containsOnly(new CachedCopyMessages.Outcome(true, bytes.length, ""));
    }

    for (NodeHost host : cluster.running()) {
      assertSame(cache.read(host, "f0"), bytes);
      assertThat(host.cached().status().bytes()).isLessThanOrEqualTo((long) pages * PAGE);
    }

    assertThat(loaded(cache)).isEqualTo((long) pages * PAGE);
    assertThat(cache.listed(host(0)).cachedBytes()).isBetween(loaded(cache), hosts * loaded(cache));
  }

  @Test
  void ofTooManyHolesTheSmallestAreLoadedButTakeNoMemory() throws IOException {
    byte[] bytes = scatter(16 * MIB, 2000);
    try (RandomAccessFile sparse = new RandomAccessFile(origin.resolve("f0").toFile(), "rw")) {
      sparse.setLength(1L << 40);
    }
    TestCache cache = start(1, 12 * MIB);

    assertThat(cluster.operator().prefetch(host(0), List.of(cache.inode(host(0), "f0")), 0))
        .containsOnly(new CachedCopyMessages.Outcome(true, 1L << 40, ""));

    try (OpenFile file = cache.open(host(0), "f0")) {
      IntStream.range(0, 16).forEach(mib -> check(host(0), file, bytes, mib * MIB, MIB));
    }
    assertThat(host(0).cached().status().bytes()).isBetween(2000L * PAGE, 2002L * PAGE);
    assertThat(loaded(cache)).isLessThan(12 * MIB);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void aFileWhoseUnknownHolesExceedAHostIsPrefetchedThere(int hosts) throws IOException {
    int size = scatter(96 * MIB, 2500).length;
    TestCache cache = start(hosts, 14 * MIB);

    assertThat(cluster.operator().prefetch(host(0), List.of(cache.inode(host(0), "f0")), 0))
        .containsOnly(new CachedCopyMessages.Outcome(true, size, ""));
    assertThat(host(0).cached().status().bytes()).isEqualTo(2500L * PAGE);
  }

  @ParameterizedTest
  @ValueSource(ints = {MIB / 2, 3 * MIB / 2, 2 * PIECE})
  void aHostThatKnowsNoHolesReadsThemFromAnother(int size) throws IOException {
    byte[] bytes = scatter(size, 30);
    TestCache cache = start(3, 16 * MIB);
    assertSame(cache.read(host(0), "f0"), bytes);
    Files.delete(origin.resolve("f0"));

    for (NodeHost host : cluster.running()) {
      assertSame(cache.read(host, "f0"), bytes);
      assertThat(host.cached().status().bytes()).isLessThanOrEqualTo(30 * PAGE);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {5000, PIECE + 1})
  void aHostThatHasJustJoinedLoadsNothingThatAnotherHas(int size) {
    List<byte[]> files = write(8, size);
    TestCache cache = start(1, 32 * MIB);
    IntStream.range(0, 8).forEach(i -> assertSame(cache.read(host(0), "f" + i), files.get(i)));

    NodeHost late = cluster.add(32 * MIB);
    IntStream.range(0, 8).forEach(i -> assertSame(cache.read(late, "f" + i), files.get(i)));

    assertThat(loaded(cache)).isEqualTo(8L * size);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 3})
  void aSpreadFileIsNotLoadedAgainWhenAHostJoins(int reader) {
    byte[] bytes = write(1, 26 * MIB).get(0);
    TestCache cache = start(3, 24 * MIB);
    assertSame(cache.read(host(0), "f0"), bytes);
    long once = loaded(cache);

    NodeHost late = cluster.add(24 * MIB);
    awaitHosts(4);
    assertSame(cache.read(host(reader), "f0"), bytes);

    assertThat(loaded(cache)).isEqualTo(once);
    assertThat(late.cached().status().bytes()).isPositive();
  }

  @Test
  void opensWithCachedPagesLoadFilesBeforeTheHostsKnowThatTheirKeeperHasLeft() {
    write(12, 5000);
    TestCache cache = start(3, 16 * MIB);
    IntStream.range(0, 12).forEach(i -> assertThat(cache.read(host(0), "f" + i)).hasSize(5000));
    assertThat(host(2).cached().all()).isNotEmpty();
    cluster.pass(Duration.ofMillis(200)); // until the keeper's last answer no longer counts
    host(2).stop();

    for (int i = 0; i < 12; i++) {
      InodeId file = cache.inode(host(0), "f" + i);
      host(0).files().open(file, OPEN_PAGED, ModelFile.CALLER).close();
      assertThat(IntStream.of(0, 1)).anyMatch(at -> host(at).cached().findWhole(file) != null);
    }
  }

  @Test
  void theFilesOfAHostThatHasLeftAreLoadedAgainAlthoughTheKernelHasTheirPages() {
    write(12, 5000);
    TestCache cache = start(3, 16 * MIB);
    IntStream.range(0, 12).forEach(i -> assertThat(cache.read(host(0), "f" + i)).hasSize(5000));
    assertThat(host(2).cached().all()).isNotEmpty();
    host(2).kill();
    cluster.awaitLeaseEnd(host(2));
    awaitHosts(2);

    for (int i = 0; i < 12; i++) {
      host(0).files().open(cache.inode(host(0), "f" + i), OPEN_PAGED, ModelFile.CALLER).close();
    }

    assertThat(cache.listed(host(0)).cachedBytes()).isEqualTo(12 * 5000);
  }
}
