package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDONLY;
import static io.regionfs.daemon.ModelFiles.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.caching.copies.CacheStatus;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What hosts fetch for reads of more than fits into them. Every read checks its bytes. */
@SuppressWarnings("NullAway.Init") // JUnit sets the directory
@Tag("slow")
class CacheTrafficTest {
  private static final int KIB = 1 << 10;
  private static final int PIECE = CachedCopy.PIECE_BYTES;
  private static final int HOST_BYTES = 8 * MIB;

  @TempDir private Path origin;
  private final SimulatedCluster cluster =
      new SimulatedCluster(SimulatedCluster.SEED, Duration.ZERO);
  private final Random random = new Random(SimulatedCluster.SEED);
  private final ModelFiles made = new ModelFiles();
  private final List<Shard> shards = new ArrayList<>();

  /** By host, with each read counted as at least 64 KiB. */
  private final Map<NodeHost, Long> readBytes = new HashMap<>();

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Shard(InodeId inode, byte[] bytes) {}

  enum Pattern {
    SAMPLES,
    ANY_RANGES,
    /** Just enough of a piece to earn it memory, and never the rest. */
    STARTS_OF_PIECES,
    /** Two bytes, of two pieces. */
    BORDERS,
    /** Ends as soon as pieces are read ahead. */
    SHORT_RUNS,
    /** An ordinary file takes the memory and frees it, so that there is always free memory. */
    SAMPLES_BETWEEN_WRITES
  }

  CacheTrafficTest() throws IOException {
    cluster.checkInvariants();
  }

  @AfterEach
  void stop() throws IOException {
    cluster.close();
  }

  private NodeHost host(int index) {
    return cluster.nodes.get(index);
  }

  /** Three small hosts, and a large one that is the home. */
  private void seal(int... sizes) {
    cluster.addAll(3, HOST_BYTES);
    cluster.addAll(1, 64 * MIB);
    for (int size : sizes) {
      ModelFile file = made.sealed(host(3), InodeId.ROOT, size);
      try (OpenFile open = host(3).files().open(file.inode, O_RDONLY, CALLER)) {
        shards.add(new Shard(file.inode, TestCache.read(host(3), open)));
      }
    }
  }

  private void addCache(int hosts, int... sizes) throws IOException {
    cluster.addAll(hosts, HOST_BYTES);
    for (NodeHost host : cluster.running()) {
      cluster.eventually(() ->
          assertThat(host.metadata().recentNodes())
              .hasSize(hosts)
              .allMatch(node -> node.capacityBytes() == HOST_BYTES));
    }
    List<byte[]> contents =
        IntStream.range(0, sizes.length)
            .mapToObj(i -> TestCache.write(origin.resolve("f" + i), sizes[i], i))
            .toList();
    TestCache cache = new TestCache(cluster, host(0), origin.toRealPath());
    cache.refresh(host(0));
    for (int i = 0; i < sizes.length; i++) {
      shards.add(new Shard(cache.inode(host(0), "f" + i), contents.get(i)));
    }
  }

  /** Opens the shard, and reads a range in requests of this size. */
  private void read(NodeHost host, Shard shard, int from, int length, int request) {
    try (OpenFile file = host.files().open(shard.inode, O_RDONLY, CALLER)) {
      int end = Math.min(shard.bytes.length, from + length);
      for (int at = from; at < end; at += request) {
        read(host, file, shard, at, Math.min(request, end - at));
      }
    }
  }

  private void read(NodeHost host, OpenFile file, Shard shard, int at, int length) {
    byte[] found = new byte[length];
    try (TransferBuffer buffer = host.files().newBuffer(length)) {
      file.read(at, length, buffer, (address, count) -> RawMemory.get(address, found, 0, count));
    }
    assertThat(Arrays.mismatch(found, 0, length, shard.bytes, at, at + length))
        .as("the first wrong byte of %d at %d", length, at)
        .isNegative();
    readBytes.merge(host, Math.max(64L * KIB, length), Long::sum);
  }

  private void readAll(NodeHost host, Shard shard) {
    read(host, shard, 0, shard.bytes.length, MIB);
  }

  private void step(NodeHost host, Pattern pattern) {
    Shard shard = shards.get(random.nextInt(shards.size()));
    int at = random.nextInt(shard.bytes.length);
    int start = at / PIECE * PIECE;
    switch (pattern) {
      case SAMPLES, SAMPLES_BETWEEN_WRITES -> read(host, shard, at, 4 * KIB, MIB);
      case ANY_RANGES -> read(host, shard, at, 1 << random.nextInt(23), MIB);
      case STARTS_OF_PIECES -> read(host, shard, start, PIECE / 4, MIB);
      case BORDERS -> read(host, shard, Math.max(0, start - 1), 2, MIB);
      case SHORT_RUNS -> read(host, shard, start, PIECE + 1, MIB);
    }
    if (pattern == Pattern.SAMPLES_BETWEEN_WRITES && random.nextInt(4) == 0) {
      ModelFile filler = made.create(host, InodeId.ROOT, HOST_BYTES - MIB);
      filler.truncate(host, 0);
      filler.close(host);
    }
  }

  private static long fetchedBy(NodeHost host) {
    CacheStatus status = host.cached().status();
    return status.peerBytes() + status.sourceBytes();
  }

  private long fromSources() {
    return cluster.running().stream().mapToLong(host -> host.cached().status().sourceBytes()).sum();
  }

  private long bound(NodeHost reader) {
    return shards.stream().mapToLong(shard -> shard.bytes.length).sum()
        + 4 * readBytes.getOrDefault(reader, 0L);
  }

  @ParameterizedTest
  @EnumSource
  void sealedFilesCostEachHostAtMostTheirSizeAndFourTimesItsReads(Pattern pattern) {
    seal(11 * MIB + 5, 4 * MIB, MIB + 1, 250 * KIB);
    cluster.inParallel(
        IntStream.range(0, 2)
            .mapToObj(this::host)
            .<Runnable>map(reader ->
                () -> {
                  for (int i = 0; i < 60; i++) {
                    step(reader, pattern);
                    assertThat(fetchedBy(reader)).isLessThanOrEqualTo(bound(reader));
                    assertThat(reader.cached().status().bytes()).isLessThanOrEqualTo(HOST_BYTES);
                  }
                })
            .toList());
  }

  @ParameterizedTest
  @EnumSource
  void aCacheCostsAtMostItsSizeAndFourTimesTheReads(Pattern pattern) throws IOException {
    addCache(2, 13 * MIB + 5, 5 * MIB, 4 * MIB, MIB + 1, 250 * KIB);
    for (int i = 0; i < 80; i++) {
      step(host(1), pattern);
      assertThat(fetchedBy(host(1))).isLessThanOrEqualTo(bound(host(1)));
      assertThat(fromSources()).isLessThanOrEqualTo(bound(host(1)));
    }
  }

  @Test
  void samplesDisplaceNothingUntilAPieceIsReadOften() {
    seal(HOST_BYTES, 6 * MIB);
    readAll(host(0), shards.get(0));
    for (int i = 0; i < 50; i++) {
      read(host(0), shards.get(1), random.nextInt(5 * MIB), 4 * KIB, MIB);
    }
    readAll(host(0), shards.get(0));
    assertThat(fetchedBy(host(0))).isEqualTo(HOST_BYTES + 50 * 4 * KIB);

    for (int i = 0; i < 100; i++) {
      read(host(0), shards.get(1), 3 * MIB, 128 * KIB, MIB);
    }
    assertThat(fetchedBy(host(0))).isLessThan(HOST_BYTES + 2 * PIECE + MIB);
  }

  @Test
  void readAheadGrowsWithWhatIsReadInSequence() {
    seal(HOST_BYTES);
    List<Long> pieces = new ArrayList<>();
    for (int at = 0; at < PIECE; at += PIECE / 4) {
      read(host(0), shards.get(0), at, PIECE / 4, 128 * KIB);
      cluster.pass(Duration.ofMillis(200));
      pieces.add(fetchedBy(host(0)) / PIECE);
    }
    assertThat(pieces).containsExactly(1L, 2L, 2L, 3L);
  }

  @Test
  void aLoopOverASealedFileLargerThanItsReaderKeepsAPart() {
    seal(12 * MIB);
    readAll(host(0), shards.get(0));
    readAll(host(0), shards.get(0));
    long before = fetchedBy(host(0));
    readAll(host(0), shards.get(0));
    assertThat(fetchedBy(host(0)) - before).isLessThanOrEqualTo(6 * MIB);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aFileLargerThanEveryHostIsLoadedOnce(boolean prefetched) throws IOException {
    int size = 11 * MIB;
    addCache(6, size);
    if (prefetched) {
      assertThat(cluster.operator().prefetch(host(0), List.of(shards.get(0).inode), size))
          .allMatch(outcome -> outcome.error().isEmpty());
      assertThat(fromSources()).isEqualTo(size);
    }
    for (int reader : List.of(0, 0, 1)) {
      readAll(host(reader), shards.get(0));
    }
    assertThat(fromSources()).isEqualTo(size);
  }

  @Test
  void aPieceThatAWholePeerHasLostComesFromTheHome() {
    seal(6 * MIB);
    Shard shard = shards.get(0);
    readAll(host(0), shard);
    made.create(host(1), InodeId.ROOT, 7 * MIB).close(host(1));
    try (OpenFile file = host(1).files().open(shard.inode, O_RDONLY, CALLER)) {
      read(host(1), file, shard, 0, KIB);
      made.create(host(0), InodeId.ROOT, 3 * MIB).close(host(0));
      for (int at = 0; at < shard.bytes.length; at += MIB) {
        read(host(1), file, shard, at, MIB);
      }
    }
    assertThat(host(1).cached().status().sourceBytes()).isEqualTo(PIECE);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void readersOutliveAPeerWhileAllOfThemEvict(boolean sealed) throws IOException {
    if (sealed) {
      seal(13 * MIB, 5 * MIB);
    } else {
      addCache(3, 21 * MIB, 7 * MIB);
    }
    shards.forEach(shard -> readAll(host(2), shard));
    List<Runnable> work = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      NodeHost reader = host(i % 2);
      int killsAt = i == 0 ? random.nextInt(12) : -1;
      work.add(() -> {
        for (int n = 0; n < 12; n++) {
          step(reader, random.nextBoolean() ? Pattern.SHORT_RUNS : Pattern.ANY_RANGES);
          if (n == killsAt) {
            host(2).kill();
          }
        }
      });
    }
    cluster.inParallel(work);
    cluster.startAgain(host(2));
    shards.forEach(shard -> readAll(host(2), shard));

    for (NodeHost host : cluster.running()) {
      host.cached().all().forEach(host.cached()::evict);
      assertThat(host.cached().status().bytes()).isZero();
    }
  }

  @Test
  void aCopyThatHasLostAndRegainedAPieceRestoresItsFile() {
    seal(6 * MIB);
    Shard shard = shards.get(0);
    readAll(host(0), shard);
    made.create(host(0), InodeId.ROOT, 3 * MIB).truncate(host(0), 0);
    readAll(host(0), shard);
    assertThat(fetchedBy(host(0))).isEqualTo(6 * MIB + PIECE);
    read(host(1), shard, PIECE, 1, 1);
    host(3).kill();
    cluster.awaitLeaseEnd(host(3));

    cluster.eventually(
        () -> assertThat(host(1).files().attributes(shard.inode).home()).isEqualTo(host(0).id()));
    readAll(host(1), shard);
  }
}
