package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFiles.MIB;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.net.s3.BucketException.Kind;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedBucket;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * What simulated hosts ask of a bucket that is far, slow or out of reach. Every read checks its
 * bytes.
 */
@SuppressWarnings("NullAway.Init") // each test adds the cache
@Tag("slow")
class BucketTrafficTest {
  private final SimulatedCluster cluster = new SimulatedCluster(SimulatedCluster.SEED);
  private final SimulatedBucket bucket = cluster.bucket;
  private final Random random = new Random(SimulatedCluster.SEED);
  private TestCache cache;
  private long allBytes;

  BucketTrafficTest() throws IOException {}

  @AfterEach
  void stop() throws IOException {
    cluster.close();
  }

  private void addCache(int hosts, long hostMib, int files, long fileMib, String... options) {
    cluster.addAll(hosts, hostMib * MIB, options);
    cluster.awaitRenewals();
    IntStream.range(0, files).forEach(i -> bucket.sizes.put("f" + i, fileMib * MIB));
    allBytes = files * fileMib * MIB;
    cache = new TestCache(cluster, host(0));
    cache.refresh(host(0));
  }

  private NodeHost host(int index) {
    return cluster.nodes.get(index);
  }

  private void read(NodeHost host, String key, long from, long length) {
    byte[] found = new byte[(int) Math.min(length, MIB / 2)];
    try (OpenFile file = cache.open(host, key);
        TransferBuffer buffer = host.files().newBuffer(found.length)) {
      for (long at = from; at < from + length; at += found.length) {
        file.read(
            at, found.length, buffer, (address, count) -> RawMemory.get(address, found, 0, count));
        assertThat(ByteBuffer.wrap(found).mismatch(SimulatedBucket.bytesOf(key, at, found.length)))
            .as("the first wrong byte of %s after %d", key, at)
            .isNegative();
      }
    }
  }

  private void readAll(NodeHost host) {
    bucket.sizes.forEach((key, size) -> read(host, key, 0, size));
  }

  private long requestedBytes() {
    return bucket.gets.stream().mapToLong(Long::longValue).sum();
  }

  @ParameterizedTest
  @CsvSource({"3,256,8,12", "1,64,3,32", "1,256,5,64", "2,64,6,32", "1,64,1,96", "3,64,1,224"})
  void aSequentialReaderMakesLargeRequestsInEachEpoch(
      int hosts, int hostMib, int files, int fileMib) {
    addCache(hosts, hostMib, files, fileMib);
    for (int epoch = 0; epoch < 2; epoch++) {
      bucket.gets.clear();
      readAll(host(0));
      assertThat(requestedBytes())
          .as("%s", bucket.gets)
          .isGreaterThanOrEqualTo(8L * MIB * bucket.gets.size())
          .isLessThan(allBytes * 11 / 10);
    }
    assertThat(requestedBytes()).as("a part has stayed").isLessThanOrEqualTo(allBytes - 32 * MIB);
  }

  @ParameterizedTest
  @CsvSource({"4096,48", "2621440,80"})
  void samplesCostAtMostTheDataSetAndFourTimesTheReads(int length, int fileMib) {
    addCache(2, 64, 4, fileMib);
    int samples = 50;
    for (int i = 0; i < samples; i++) {
      read(host(0), "f" + random.nextInt(4), (long) random.nextInt(fileMib / 4) * 4 * MIB, length);
    }
    assertThat(requestedBytes()).isLessThan(allBytes + 4L * samples * Math.max(length, 64 << 10));
  }

  @Test
  void aLargeHostFillsALongLink() {
    cluster.useProcessors(64);
    bucket.delay = Duration.ofMillis(500);
    addCache(1, 2048, 1, 1280);
    read(host(0), "f0", 0, 448 * MIB);
    assertThat(bucket.mostFlyingBytes()).isBetween(512L * MIB, 1040L * MIB);
  }

  @ParameterizedTest
  @CsvSource({"0,50000", "40,100000000"})
  void aSlowServerSendsEachByteOnce(int delaySeconds, long bytesPerSecond) {
    addCache(3, 64, 3, 6);
    bucket.delay = Duration.ofSeconds(delaySeconds);
    bucket.bytesPerSecond = bytesPerSecond;
    cluster.nodes.forEach(this::readAll);
    assertThat(requestedBytes()).isBetween(allBytes, allBytes * 11 / 10);
  }

  @ParameterizedTest
  @EnumSource(names = {"UNREACHABLE", "UNAVAILABLE", "DENIED", "BAD_KEYS", "OTHER"})
  void hostsWithoutAWayReadThroughTheOneThatHasIt(Kind kind) {
    addCache(4, 64, 12, 3);
    bucket.failures = host -> Optional.of(kind).filter(any -> !host.equals(host(0).name));
    long start = cluster.environment().nanos();
    readAll(host(3));
    assertThat(Duration.ofNanos(cluster.environment().nanos() - start))
        .isLessThan(Duration.ofSeconds(10));
    assertThat(requestedBytes()).isBetween(allBytes, allBytes * 11 / 10);
  }

  @Test
  void readersOutlastBrokenAnswersAndAHost() {
    addCache(3, 64, 3, 8);
    bucket.bytesPerSecond = 3 * MIB;
    bucket.failures = host -> Optional.of(Kind.UNAVAILABLE).filter(any -> random.nextInt(10) == 0);
    var other = cluster.runInBackground(() -> readAll(host(1)));
    cluster.pass(Duration.ofMillis(random.nextInt(3000)));
    host(0).kill();
    readAll(host(2));
    assertThat(cluster.join(other)).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"DENIED,EACCES", "OTHER,ENXIO", "UNREACHABLE,ETIMEDOUT"})
  void aFailureOfAllHostsReachesTheProgramAndPasses(Kind kind, Errno errno) {
    addCache(2, 64, 1, 3, "timeout=20");
    bucket.failures = host -> Optional.of(kind);
    assertThatThrownBy(() -> readAll(host(1)))
        .isInstanceOfSatisfying(FsException.class, e -> assertThat(e.errno()).isEqualTo(errno));
    bucket.failures = host -> Optional.empty();
    readAll(host(1));
  }
}
