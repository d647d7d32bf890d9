package io.regionfs.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.daemon.admin.CachedCopyMessages.Outcome;
import io.regionfs.fs.OpenFile;
import io.regionfs.net.s3.BucketException;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedBucket;
import io.regionfs.simulation.SimulatedCluster;
import io.regionfs.simulation.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Jobs on two simulated hosts with disks, whose data sets exceed their memory. */
@Tag("slow")
class KeeperDiskTest {
  private static final int MIB = 1 << 20;
  private static final int SAMPLE = 323_000;

  private final Random random = new Random(SimulatedCluster.SEED);
  private final Map<String, byte[]> files = new TreeMap<>();
  private final Path here;
  private Path origin;
  private String disks = "disks";
  private boolean bucket;
  private long diskBytes = 200 * MIB;
  private int hostsWithDisks = 2;
  private boolean fromLoginHost;
  private int jobs;
  private @Nullable Job last;

  KeeperDiskTest(@TempDir Path here) throws IOException {
    this.here = here.toRealPath();
    this.origin = this.here.resolve("origin");
  }

  @AfterEach
  void endJob() throws IOException {
    if (last != null) {
      last.cluster.close();
    }
    last = null;
  }

  private void write(int count, int size) {
    for (int i = 0; i < count; i++) {
      String name = size + "-" + i;
      byte[] bytes = new byte[size];
      for (int at = 0, length; bucket && at < size; at += length) {
        length = Math.min(MIB, size - at);
        SimulatedBucket.bytesOf(name, at, length).get(bytes, at, length);
      }
      files.put(
          name, bucket ? bytes : TestCache.write(origin.resolve(name), size, random.nextLong()));
    }
  }

  private long bytes() {
    return files.values().stream().mapToLong(file -> file.length).sum();
  }

  /** A later job has more memory, and other numbers of inodes. */
  private final class Job {
    final SimulatedCluster cluster;
    final TestCache cache;

    Job(long memory) throws IOException {
      endJob();
      cluster = new SimulatedCluster(SimulatedCluster.SEED + jobs, Duration.ZERO);
      last = this;
      cluster.pass(Duration.ofMinutes(3L * jobs));
      cluster.useDisks(here.resolve(disks), diskBytes);
      cluster.addAll(1, memory);
      cluster.addAll(hostsWithDisks - 1, memory + jobs * (memory / 2));
      if (fromLoginHost) {
        cluster.useNoDisks();
        cluster.addAll(1, memory);
      }
      for (NodeHost host : cluster.nodes) {
        cluster.eventually(() ->
            assertThat(host.metadata().recentNodes())
                .hasSize(cluster.nodes.size())
                .allMatch(node -> node.capacityBytes() > 0));
      }
      NodeHost first = cluster.nodes.get(fromLoginHost ? hostsWithDisks : 0);
      if (fromLoginHost) {
        first.node().core().lent().takeNoFiles(true);
        cluster.pass(Duration.ofMinutes(1));
      }
      if (bucket) {
        cluster.bucket.sizes.put("0-" + jobs, 0L);
        files.forEach((name, bytes) -> cluster.bucket.sizes.put(name, (long) bytes.length));
      } else {
        TestCache.write(origin.resolve("0-" + jobs), 0, 0);
      }
      jobs++;
      cache = bucket ? new TestCache(cluster, first) : new TestCache(cluster, first, origin);
      assertThat(cache.refresh(first).failed()).isZero();
    }

    CacheMessages.Cache listed() {
      return cache.listed(cluster.nodes.get(0));
    }

    /** Returns the share of the bytes that has come from the origin. */
    double epoch() {
      long before = listed().loadedBytes();
      List<String> names = new ArrayList<>(files.keySet());
      Collections.shuffle(names, random);
      for (String name : names) {
        CacheHosts.assertSame(
            cache.read(cluster.nodes.get(random.nextInt(2)), name),
            files.getOrDefault(name, new byte[0]));
      }
      cluster.pass(Duration.ofMillis(200));
      return (double) (listed().loadedBytes() - before) / bytes();
    }

    /** Streams all files at once. Returns the share of the bytes that has come from the origin. */
    double streamAll(int pauseMillis) {
      long before = listed().loadedBytes();
      files.keySet().stream()
          .map(name -> cluster.runInBackground(() -> stream(name, pauseMillis)))
          .toList()
          .forEach(cluster::join);
      return (double) (listed().loadedBytes() - before) / bytes();
    }

    /** Reads a file in order, with a pause after each read. */
    void stream(String name, int pauseMillis) {
      NodeHost host = cluster.nodes.get(random.nextInt(2));
      byte[] bytes = Objects.requireNonNull(files.get(name));
      try (OpenFile file = cache.open(host, name)) {
        for (int at = 0; at < bytes.length; at += MIB / 4) {
          CacheHosts.assertSame(
              CacheHosts.read(host, file, at, MIB / 4),
              Arrays.copyOfRange(bytes, at, at + MIB / 4));
          cluster.pass(Duration.ofMillis(random.nextInt(pauseMillis + 1)));
        }
      }
    }

    List<Outcome> prefetch() {
      NodeHost host = cluster.nodes.get(0);
      List<InodeId> all = files.keySet().stream().map(name -> cache.inode(host, name)).toList();
      return cluster.operator().prefetch(host, all, bytes());
    }

    Duration timeOfEpoch() {
      long start = cluster.environment().nanos();
      var _ = epoch();
      return Duration.ofNanos(cluster.environment().nanos() - start);
    }

    void eachDisk(Consumer<SimulatedDisk> action) {
      cluster.nodes.forEach(host -> action.accept(host.disk()));
    }

    String trouble() {
      return cluster.nodes.get(0).node().core().diskTrouble();
    }
  }

  /** Hosts with 64 KiB have no memory for any piece. */
  @ParameterizedTest
  @CsvSource({
    "false, 323000, 64, 2048",
    "false, 10000000, 4, 4096",
    "false, 323000, 16, 64",
    "false, 1048576, 6, 64",
    "false, 5000000, 4, 64",
    "true, 323000, 64, 2048",
    "true, 10000000, 4, 4096",
    "true, 5000000, 4, 64"
  })
  void laterEpochsAndJobsLoadNothing(boolean bucket, int size, int count, long memoryKib)
      throws IOException {
    this.bucket = bucket;
    write(count, size);
    Job first = new Job(memoryKib << 10);
    assertThat(first.epoch()).as("the first epoch").isBetween(1.0, 1.02);
    assertThat(first.epoch()).as("the second epoch").isZero();
    assertThat(first.listed().diskBytes()).isEqualTo(bytes());
    assertThat(first.listed().diskReadBytes()).isGreaterThan(bytes() / 2);

    Job second = new Job(memoryKib << 10);
    assertThat(second.epoch()).as("the next job").isZero();
    assertThat(second.listed().misses()).isZero();
    assertThat(second.trouble()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aJobFindsTheDisksFromWhereverItStarts(boolean bucket) throws IOException {
    this.bucket = bucket;
    write(20, SAMPLE);
    fromLoginHost = true;
    assertThat(new Job(MIB).epoch()).isEqualTo(1);
    fromLoginHost = false;
    assertThat(new Job(MIB).epoch()).isZero();
    fromLoginHost = true;
    assertThat(new Job(MIB).epoch()).isZero();
  }

  @Test
  void fullDisksGiveUpTheSharesOfNewHosts() throws IOException {
    diskBytes = 7 * MIB;
    write(60, SAMPLE);
    assertThat(new Job(MIB).epoch()).isEqualTo(1);
    hostsWithDisks = 5;
    Job more = new Job(MIB);
    assertThat(more.epoch()).as("what a host still keeps is found").isLessThan(0.85);
    assertThat(more.epoch()).isZero();
    assertThat(more.trouble()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"false, 323000, 40", "false, 9000000, 3", "true, 323000, 40", "true, 9000000, 3"})
  void aPrefetchBeyondTheMemoryWarmsTheDisksForTheNextJob(boolean bucket, int size, int count)
      throws IOException {
    this.bucket = bucket;
    write(count, size);
    Job cheap = new Job(2 * MIB);
    assertThat(cheap.prefetch())
        .allMatch(one -> one.error().isEmpty() && one.diskBytes() == size)
        .anyMatch(Outcome::onlyOnDisks);
    assertThat(cheap.listed().loadedBytes()).isEqualTo(bytes());
    assertThat(cheap.listed().diskBytes()).isEqualTo(bytes());

    Job next = new Job(32 * MIB);
    assertThat(next.prefetch()).containsOnly(new Outcome(true, size, "", size, false));
    assertThat(next.epoch()).isZero();
    assertThat(next.listed().loadedBytes()).isZero();
  }

  @Test
  void aKeeperDoesNotAskTheServiceForEachFileOfAPrefetch() throws IOException {
    write(200, 10_000);
    Job job = new Job(64 << 10);
    String keeper = job.cluster.nodes.get(1).toString();
    var queries =
        job.cluster.network.record(call -> call.from().equals(keeper) && call.request().hasQuery());

    assertThat(job.prefetch()).allMatch(one -> one.error().isEmpty());

    assertThat(queries.size()).isLessThan(files.size() / 4);
  }

  @ParameterizedTest
  @ValueSource(strings = {"full", "fails", "hangs"})
  void aPrefetchFailsOnlyForFilesThatAreNowhere(String fault) throws IOException {
    diskBytes = 4 * MIB;
    write(50, SAMPLE);
    Job job = new Job(2 * MIB);
    job.eachDisk(disk -> disk.fails = fault.equals("fails"));
    job.eachDisk(disk -> disk.hangs = fault.equals("hangs"));
    List<Outcome> outcomes = job.prefetch();

    assertThat(outcomes).anyMatch(one -> one.error().isEmpty());
    assertThat(outcomes)
        .filteredOn(one -> !one.error().isEmpty())
        .isNotEmpty()
        .allMatch(one -> one.error().matches(".*no free memory.*disk cache of node.*"));
    assertThat(outcomes.stream().mapToLong(Outcome::diskBytes).sum())
        .isEqualTo(job.listed().diskBytes());
    job.eachDisk(disk -> disk.hangs = false);
  }

  @Test
  void aNewCacheAsksTheOriginOnceForEachFile() throws IOException {
    bucket = true;
    write(20, SAMPLE);
    assertThat(new Job(MIB).epoch()).isEqualTo(1);

    Job second = new Job(MIB);
    second.cluster.bucket.failures = host -> Optional.of(BucketException.Kind.DENIED);
    assertThatThrownBy(() -> second.cache.read(second.cluster.nodes.get(0), SAMPLE + "-0"))
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EACCES));
    second.cluster.bucket.failures = host -> Optional.empty();
    second.cluster.bucket.gets.clear();
    assertThat(second.epoch() + second.epoch()).isZero();
    assertThat(second.cluster.bucket.gets).hasSize(20).allMatch(bytes -> bytes <= Long.BYTES);
  }

  @ParameterizedTest
  @ValueSource(ints = {SAMPLE, 3 * MIB})
  void aFileThatChangesBetweenJobsOrAfterTheImportIsLoadedAgain(int size) throws IOException {
    write(4, size);
    assertThat(new Job(4 * MIB).epoch()).isEqualTo(1);
    write(1, size);
    assertThat(new Job(4 * MIB).epoch()).isEqualTo(0.25);
    Job third = new Job(4 * MIB);
    write(2, size);
    assertThat(third.epoch()).isEqualTo(0.5);
    assertThat(third.cluster.nodes.stream().mapToLong(host -> host.disk().bytes()).sum())
        .as("old versions are replaced")
        .isLessThan(bytes() + size);
  }

  @ParameterizedTest
  @ValueSource(ints = {SAMPLE, 3 * MIB})
  void aFileWithTheSameSizeAndTimesIsNotTakenFromTheDisk(int size) throws IOException {
    Path labels = origin.resolve("fold/labels");
    files.put("fold/labels", TestCache.write(labels, size, 1));
    byte[] twin = TestCache.writeTwin(labels);
    assertThat(new Job(4 * MIB).epoch()).isEqualTo(1);
    TestCache.swapInTwin(labels);
    files.put("fold/labels", twin);
    assertThat(new Job(4 * MIB).epoch()).isEqualTo(1);
    assertThat(new Job(4 * MIB).epoch()).isZero();
  }

  @Test
  void aDataSetThatExceedsTheDisksKeepsAFixedPartUntilAnotherReplacesIt() throws IOException {
    diskBytes = 5 * MIB;
    write(64, SAMPLE);
    Job first = new Job(MIB);
    assertThat(first.epoch()).isEqualTo(1);
    List<Path> kept = first.cluster.nodes.get(0).disk().files();
    assertThat(first.epoch()).isLessThan(0.55);
    assertThat(first.trouble()).contains("is full", "--disk-cache-size");
    Job second = new Job(MIB);
    assertThat(second.epoch()).isLessThan(0.55);
    assertThat(second.cluster.nodes.get(0).disk().files()).isEqualTo(kept);

    origin = here.resolve("other");
    files.clear();
    write(14, SAMPLE);
    Job third = new Job(MIB);
    assertThat(third.epoch()).isEqualTo(1);
    assertThat(third.epoch()).isZero();
    third.eachDisk(disk -> assertThat(disk.bytes()).isLessThan(diskBytes + 4096));
  }

  @ParameterizedTest
  @CsvSource({"damage, damaged", "clean, lost pieces", "fail, Input/output error", "hang, hangs"})
  void aHurtDiskCostsOnlySpeedAndIsUsedAgain(String fault, String told) throws IOException {
    write(24, SAMPLE);
    write(2, 5 * MIB);
    Job job = new Job(2 * MIB);
    assertThat(job.epoch()).isEqualTo(1);
    job.eachDisk(disk -> {
      switch (fault) {
        case "damage" -> disk.damage(random);
        case "clean" -> disk.clean();
        case "fail" -> disk.fails = true;
        default -> disk.hangs = true;
      }
    });
    assertThat(job.timeOfEpoch()).isLessThan(Duration.ofSeconds(8));
    assertThat(job.trouble()).containsOnlyOnce(told).startsWith("the disk cache");

    job.eachDisk(disk -> disk.hangs = disk.fails = false);
    job.cluster.pass(Duration.ofMinutes(1));
    var _ = job.epoch();
    assertThat(job.epoch()).isZero();
  }

  @Test
  void aSlowDiskDoesNotSlowTheFirstEpoch() throws IOException {
    bucket = true;
    write(200, 50_000);
    Duration quick = new Job(MIB).timeOfEpoch();
    Job slow = new Job(MIB);
    slow.eachDisk(SimulatedDisk::clean);
    slow.eachDisk(disk -> disk.delay = Duration.ofMillis(100));
    // Each of the two disks is asked four times, and then for a twentieth of the time.
    Duration most = quick.plusMillis(2 * 4 * 100).multipliedBy(10).dividedBy(9);
    assertThat(slow.timeOfEpoch()).isLessThan(most);
  }

  @ParameterizedTest
  @CsvSource({"false, 2048", "true, 2048", "true, 64"})
  void aDiskThatIsSlowerThanTheOriginIsLeftAloneUntilItRecovers(boolean laterJob, long memoryKib)
      throws IOException {
    write(100, SAMPLE);
    Job first = new Job(memoryKib << 10);
    Duration fromOrigin = first.timeOfEpoch();
    Job job = laterJob ? new Job(memoryKib << 10) : first;
    job.eachDisk(disk -> disk.delay = Duration.ofMillis(100));

    // Each of the two disks is asked four times, and then for a twentieth of the time.
    Duration most = fromOrigin.plusMillis(2 * 4 * 100).multipliedBy(10).dividedBy(9);
    assertThat(job.timeOfEpoch()).isLessThan(most);
    assertThat(job.trouble()).containsOnlyOnce("is too slow");

    job.eachDisk(disk -> disk.delay = Duration.ofMillis(1));
    job.cluster.pass(Duration.ofSeconds(30));
    assertThat(job.epoch()).isZero();
  }

  @Test
  void aDiskThatWasSlowAndHasLostItsPiecesIsFilledAgain() throws IOException {
    write(40, SAMPLE);
    Job job = new Job(MIB);
    assertThat(job.epoch()).isEqualTo(1);
    job.eachDisk(disk -> disk.delay = Duration.ofMillis(100));
    assertThat(job.epoch()).isPositive();

    job.eachDisk(SimulatedDisk::clean);
    job.eachDisk(disk -> disk.delay = Duration.ofMillis(1));
    job.cluster.pass(Duration.ofSeconds(30));
    assertThat(job.epoch()).isPositive();
    assertThat(job.epoch()).isZero();
  }

  @Test
  void aSlowDiskIsUsedIfTheOriginIsSlowerStill() throws IOException {
    bucket = true;
    write(40, SAMPLE);
    assertThat(new Job(MIB).epoch()).isEqualTo(1);
    Job job = new Job(MIB);
    job.cluster.bucket.delay = Duration.ofMillis(200);
    job.eachDisk(disk -> disk.delay = Duration.ofMillis(100));

    assertThat(job.epoch()).as("each host tries the origin once").isEqualTo(2.0 / 40);
    assertThat(job.epoch()).isZero();
    assertThat(job.trouble()).isEmpty();
  }

  /** All shards are read at once. The disks have room for a third of them. */
  @ParameterizedTest
  @ValueSource(ints = {0, 400})
  void shardsThatExceedTheDisksLoadOnlyTheRest(int pauseMillis) throws IOException {
    diskBytes = 25 * MIB;
    write(9, 16 * MIB);
    DoubleSummaryStatistics first = new DoubleSummaryStatistics();
    for (int run = 0; run < 3; run++) { // a single one varies by a tenth with the schedule
      disks = "disks-" + run;
      Job job = new Job(16 * MIB);
      first.accept(job.streamAll(pauseMillis));
      assertThat(job.streamAll(pauseMillis)).isLessThan(2.0 / 3);
    }
    assertThat(first.getAverage()).isLessThan(1.15);
  }

  @Test
  void readersOfOneFileShareItsLoads() throws IOException {
    write(1, 9 * MIB);
    Job job = new Job(2 * MIB);
    var reads =
        IntStream.range(0, 4)
            .mapToObj(i -> job.cluster.nodes.get(i % 2))
            .map(host -> job.cluster.inBackground(() -> job.cache.read(host, 9 * MIB + "-0")))
            .toList();
    reads.forEach(read -> assertThat(job.cluster.join(read)).isEqualTo(files.get(9 * MIB + "-0")));
    assertThat(job.listed().loadedBytes()).isEqualTo(9 * MIB);
  }

  @Test
  void shortReadsAtFullHostsLoadEachPieceOnceButAFooterLoadsNone() throws IOException {
    write(1, 8 * MIB);
    byte[] bytes = files.values().iterator().next();
    Job job = new Job(64 << 10);
    for (NodeHost host : job.cluster.nodes) {
      try (OpenFile file = job.cache.open(host, 8 * MIB + "-0")) {
        for (int i = 0; i < 100; i++) {
          int offset = random.nextInt(bytes.length - 5000);
          assertThat(CacheHosts.read(host, file, offset, 5000))
              .isEqualTo(Arrays.copyOfRange(bytes, offset, offset + 5000));
          if (i == 0 && host == job.cluster.nodes.get(0)) {
            assertThat(job.listed().loadedBytes()).isEqualTo(5000);
          }
        }
      }
    }
    assertThat(job.listed().loadedBytes()).isEqualTo(8 * MIB + 5000);
  }
}
