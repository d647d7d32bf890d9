package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static io.regionfs.daemon.ModelFiles.MIB;
import static io.regionfs.daemon.ModelFiles.assertFails;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.caching.OriginFiles;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.daemon.admin.CachedCopyMessages;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.fs.OpenFile;
import io.regionfs.net.s3.BucketException;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Caches of other directories, on three hosts without mounts. */
@SuppressWarnings("NullAway.Init") // set before each test
class OriginCacheTest {
  private static final int HOST_BYTES = 8 * MIB;

  @TempDir private Path here;
  private final SimulatedCluster cluster = new SimulatedCluster(SEED, Duration.ZERO);
  private final Operator operator = cluster.operator();
  private Path origin;
  private NodeHost first;
  private NodeHost second;
  private NodeHost third;

  OriginCacheTest() throws IOException {
    cluster.checkInvariants();
  }

  @BeforeEach
  void start() throws Exception {
    origin = Files.createDirectory(here.toRealPath().resolve("origin"));
    cluster.addAll(3, HOST_BYTES);
    first = cluster.nodes.get(0);
    second = cluster.nodes.get(1);
    third = cluster.nodes.get(2);
    for (NodeHost host : cluster.running()) { // all choose the same keepers from now on
      cluster.eventually(() ->
          assertThat(host.metadata().recentNodes())
              .hasSize(3)
              .allMatch(node -> node.capacityBytes() == HOST_BYTES));
    }
  }

  @AfterEach
  void end() throws IOException {
    cluster.close();
  }

  private TestCache add() {
    TestCache cache = new TestCache(cluster, first, origin);
    assertThat(cache.refresh(first).failed()).isZero();
    return cache;
  }

  @Test
  void aPrefetchThatFitsLoadsEachFileOnceAndOnlyAtItsHost() throws Exception {
    List<byte[]> files = write(70, 10_000);
    TestCache cache = add();
    List<InodeId> inodes = inodes(cache, files.size());
    var whole = new CachedCopyMessages.Outcome(true, 10_000, "");

    assertThat(operator.prefetch(second, inodes, MIB)).containsOnly(whole);

    assertThat(second.cached().all()).hasSameSizeAs(files);
    assertThat(first.cached().all()).isEmpty();
    assertThat(third.cached().all()).isEmpty();
    assertThat(operator.prefetch(first, inodes, MIB)).containsOnly(whole);
    for (int i = 0; i < files.size(); i++) {
      assertThat(cache.read(first, "f" + i)).isEqualTo(files.get(i));
      assertThat(cache.read(third, "f" + i)).isEqualTo(files.get(i));
    }
    assertThat(cache.listed(first).loadedBytes()).isEqualTo(70 * 10_000);
  }

  @Test
  void aHungOriginDelaysNoOtherCacheAndIsNamedUntilItAnswers() throws Exception {
    write(3, 2 * MIB + 1);
    TestCache healthy = add();
    IntStream.range(0, 40).forEach(i -> cluster.bucket.sizes.put("f" + i, 1000L));
    TestCache hung = new TestCache(cluster, first);
    hung.refresh(first);
    cluster.bucket.failures = host -> Optional.of(BucketException.Kind.UNAVAILABLE);
    var waiting = cluster.inBackground(() -> operator.prefetch(second, inodes(hung, 40), MIB));
    cluster.pass(Duration.ofSeconds(11));

    long start = cluster.environment().nanos();
    assertThat(operator.prefetch(second, inodes(healthy, 3), 7 * MIB))
        .allMatch(outcome -> outcome.error().isEmpty());
    assertThat(Duration.ofNanos(cluster.environment().nanos() - start))
        .isLessThan(Duration.ofSeconds(1));
    OriginFiles files = second.node().core().home().sealed().origins();
    assertThat(files.counts(hung.top).getUnreachable()).startsWith("s3://data").contains("waiting");
    assertThat(files.counts(healthy.top).getUnreachable()).isEmpty();

    cluster.bucket.failures = host -> Optional.empty();
    assertThat(cluster.join(waiting)).allMatch(outcome -> outcome.error().isEmpty());
    assertThat(files.counts(hung.top).getUnreachable()).isEmpty();
  }

  @Test
  void aPrefetchLargerThanItsHostCountsWhatIsThereAndCanBeRepeated() throws Exception {
    int files = write(48, MIB / 4).size();
    TestCache cache = add();

    for (int run = 0; run < 2; run++) {
      List<CachedCopyMessages.Outcome> outcomes =
          operator.prefetch(second, inodes(cache, files), 12 * MIB);

      assertThat(outcomes).allMatch(outcome -> outcome.error().isEmpty());
      assertThat(outcomes.stream().mapToLong(CachedCopyMessages.Outcome::bytes).sum())
          .isEqualTo(second.cached().status().bytes());
      assertThat(cache.listed(first).loadedBytes()).isEqualTo(12 * MIB);
      assertThat(operator.prefetch(second, List.of(), 1))
          .isEmpty(); // as the end of a command, which fits
    }
  }

  private List<byte[]> write(int files, int bytes) throws Exception {
    List<byte[]> contents = new ArrayList<>();
    for (int i = 0; i < files; i++) {
      contents.add(TestCache.write(origin.resolve("f" + i), bytes, i));
    }
    return contents;
  }

  private List<InodeId> inodes(TestCache cache, int files) {
    return IntStream.range(0, files).mapToObj(i -> cache.inode(second, "f" + i)).toList();
  }

  @Test
  void theTreeIsReadOnlyAndEachFileIsLoadedOnce() throws Exception {
    byte[] large = TestCache.write(origin.resolve("d/large"), 5 * MIB + 1, 1);
    byte[] small = TestCache.write(origin.resolve("small"), 100, 2);
    Files.createFile(origin.resolve("empty"));
    Files.createSymbolicLink(origin.resolve("d/inside"), origin.resolve("small"));
    Files.createSymbolicLink(origin.resolve("outside"), here);
    TestCache cache = new TestCache(cluster, first, origin);
    assertThat(cache.listed(second).state()).isEqualTo("incomplete");
    assertThat(cache.refresh(second).remarks()).singleElement().asString().contains("outside");
    assertThat(cache.listed(second).loadedBytes()).isZero();

    cluster.running().stream()
        .map(host -> cluster.inBackground(() -> cache.read(host, "d/large")))
        .toList()
        .forEach(read -> assertThat(cluster.join(read)).isEqualTo(large));
    assertThat(cache.read(second, "small")).isEqualTo(small);
    assertThat(cache.read(third, "small")).isEqualTo(small);
    CacheMessages.Cache listed = cache.listed(third);
    assertThat(listed.loadedBytes()).isEqualTo(large.length + small.length);
    assertThat(List.of(listed.hits(), listed.misses())).containsExactly(3L, 2L);
    assertThat(cache.read(third, "empty")).isEmpty();
    assertThat(third.files().readLink(cache.inode(third, "d/inside")))
        .asString(UTF_8)
        .isEqualTo("../small");

    InodeId file = cache.inode(second, "small");
    Name name = Name.of("small");
    io.regionfs.fs.FileSystem files = second.files();
    assertFails(Errno.EROFS, () -> files.open(file, O_RDWR, CALLER).close());
    assertFails(Errno.EROFS, () -> files.unlink(cache.top, name));
    assertFails(Errno.EROFS, () -> files.makeFile(cache.top, Name.of("new"), 0644, CALLER));
    assertFails(Errno.EROFS, () -> files.link(file, InodeId.ROOT, name));
    assertFails(Errno.EROFS, () -> files.rename(cache.top, name, InodeId.ROOT, name, 0));
    assertFails(Errno.EROFS, () -> ModelFiles.seal(second, cache.top));
    for (String forged : List.of("cache", "origin")) {
      assertFails(Errno.EPERM, () -> ModelFiles.set(second, InodeId.ROOT, forged, "x"));
    }

    assertThat(third.caches().remove(new CacheMessages.Remove(cache.top.value())).finished())
        .isTrue();
    assertThat(first.caches().list().caches()).isEmpty();
    first.files().rmdir(InodeId.ROOT, Name.of("cache"));
    assertThat(origin.resolve("small")).hasBinaryContent(small);
  }

  @Test
  void aRefreshTakesOverOnlyWhatHasChanged() throws Exception {
    for (String name : List.of("same", "changed", "gone", "tree/a/b", "file")) {
      TestCache.write(origin.resolve(name), 10, 1);
    }
    TestCache cache = add();
    InodeId same = cache.inode(second, "same");
    byte[] old = cache.read(second, "changed");

    try (OpenFile open = cache.open(second, "changed")) {
      byte[] changed = TestCache.write(origin.resolve("changed"), 10, 2);
      Files.delete(origin.resolve("gone"));
      Files.move(origin.resolve("tree"), here.resolve("tree"));
      Files.move(origin.resolve("file"), origin.resolve("tree"));
      Files.move(here.resolve("tree"), origin.resolve("file"));
      assertThat(cache.refresh(third).files()).isEqualTo(4);

      assertThat(TestCache.read(second, open)).isEqualTo(old);
      assertThat(cache.read(second, "changed")).isEqualTo(changed);
    }
    assertThat(cache.inode(second, "same")).isEqualTo(same);
    assertFails(Errno.ENOENT, () -> cache.inode(second, "gone"));
    assertThat(cache.read(second, "tree")).isEqualTo(old);
    assertThat(cache.read(second, "file/a/b")).isEqualTo(old);
    CacheMessages.Import again = cache.refresh(first);
    assertThat(again.added() + again.replaced() + again.removed()).isZero();
  }

  @Test
  void aRefreshWaitsForAFileThatIsBeingReplaced() {
    TestCache.write(origin.resolve("file"), 10, 1);
    TestCache cache = add();
    assertThat(cache.read(second, "file")).hasSize(10);
    byte[] changed = TestCache.write(origin.resolve("file"), 11, 2);
    Runnable release = cluster.network.hold(call -> call.request().hasRecall());
    var replacing = cluster.inBackground(() -> cache.refresh(first));
    cluster.pass(Duration.ofMillis(300));

    var meanwhile = cluster.inBackground(() -> cache.refresh(third));
    cluster.pass(Duration.ofMillis(300));
    release.run();

    assertThat(cluster.join(replacing).failed()).isZero();
    assertThat(cluster.join(meanwhile).failed()).isZero();
    assertThat(cache.read(second, "file")).isEqualTo(changed);
  }

  private static void chmod(Path path, String permissions) throws IOException {
    Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(permissions));
  }

  @Test
  void aNewVersionClosesTheDirectoriesAboveItAndOnlyARefreshOpensThem() throws Exception {
    TestCache.write(origin.resolve("closes/opens/file"), 10, 1);
    chmod(origin.resolve("closes"), "rwxr-xr-x");
    chmod(origin.resolve("closes/opens"), "rwxr-x---");
    TestCache cache = add();
    chmod(origin.resolve("closes"), "rwx------");
    chmod(origin.resolve("closes/opens"), "rwxr-xr-x");
    byte[] secret = TestCache.write(origin.resolve("closes/opens/file"), 11, 2);

    assertThat(cache.read(second, "closes/opens/file")).isEqualTo(secret);

    assertThat(cache.mode(third, "closes")).isEqualTo("700");
    assertThat(cache.mode(third, "closes/opens")).isEqualTo("750");
    cache.refresh(first);
    assertThat(cache.mode(third, "closes")).isEqualTo("700");
    assertThat(cache.mode(third, "closes/opens")).isEqualTo("755");
  }

  @ParameterizedTest
  @CsvSource({
    "rwx------, 755, false, 700, true",
    "rwx------, 755, true, 755, false",
    "rwx--x--x, 755, false, 755, false",
    "rwxr-xr-x, 700, true, 700, false"
  })
  void theTopIsNoMoreOpenThanBeforeOrThanTheWayToTheOrigin(
      String above, String before, boolean share, String after, boolean told) throws Exception {
    chmod(here, above);
    chmod(origin, "rwxr-xr-x");
    TestCache cache = new TestCache(cluster, first, origin, Integer.parseInt(before, 8), share);
    for (NodeHost host : List.of(first, second)) {
      assertThat(cache.refresh(host).restricted() != null).isEqualTo(told);
      assertThat(cache.mode(third, "")).isEqualTo(after);
    }
  }

  @Test
  void allVersionsOfAFileShowOneNumberAndTheOriginsMode() throws Exception {
    TestCache.write(origin.resolve("file"), 1, 1);
    chmod(origin.resolve("file"), "rw-rw-r--");
    TestCache cache = add();
    InodeId oldest = cache.inode(second, "file");
    for (int size = 2; size <= 3; size++) {
      byte[] changed = TestCache.write(origin.resolve("file"), size, size);
      cache.refresh(first);
      assertThat(cache.read(second, "file")).isEqualTo(changed);
      assertThat(second.files().attributes(cache.inode(second, "file")).shownNumber())
          .isEqualTo(oldest.value());
    }
    assertThat(cache.mode(second, "file")).isEqualTo("664");
  }

  @Test
  void filesThatAQuotaRefusesAreNotCounted() throws Exception {
    var _ = write(120, 10);
    TestCache cache = new TestCache(cluster, first, origin);
    var set = operator.quotas().set(new QuotaMessages.SetLimits(50L, 0L, null, cache.top.value()));

    CacheMessages.Import done = cache.refresh(first);

    assertThat(set.unaware()).isEmpty();
    assertThat(done.failed()).isPositive();
    assertThat(List.of(done.files(), done.added(), cache.listed(second).files())).containsOnly(50L);
  }

  @Test
  void aPrefetchSpillsOverWhenKeepersAreFull() throws Exception {
    int files = write(3 * HOST_BYTES / (MIB / 4), MIB / 4).size();
    TestCache cache = add();

    assertThat(operator.prefetch(second, inodes(cache, files), 3 * HOST_BYTES))
        .allMatch(outcome -> outcome.error().isEmpty());

    assertThat(cache.listed(first).cachedBytes()).isEqualTo(3 * HOST_BYTES);
  }

  @Test
  void aFileThatIsPartlyInMemoryIsNeverAMixture() throws Exception {
    byte[] old = TestCache.write(origin.resolve("huge"), 3 * HOST_BYTES + MIB, 1);
    TestCache cache = add();
    try (OpenFile open = cache.open(second, "huge")) {
      assertThat(TestCache.read(second, open)).isEqualTo(old);
      byte[] changed = TestCache.write(origin.resolve("huge"), old.length, 2);

      assertThat(cache.read(third, "huge")).as("without a refresh").isEqualTo(changed);
      assertFails(Errno.ESTALE, () -> TestCache.read(second, open));
    }
  }

  @Test
  void aFileOfWhichOnlyTheStartWasReadOutlastsItsOriginAndFollowsIt() throws Exception {
    TestCache.write(origin.resolve("file"), 5 * MIB, 1);
    TestCache cache = add();
    try (OpenFile open = cache.open(second, "file")) {
      assertThat(CacheHosts.read(second, open, 0, MIB / 4)).hasSize(MIB / 4);
    }
    assertThat(cache.listed(first).loadedBytes()).isEqualTo(2 * MIB);
    Files.move(origin, here.resolve("away"));
    cache.open(second, "file").close();
    Files.move(here.resolve("away"), origin);

    byte[] changed = TestCache.write(origin.resolve("file"), 5 * MIB, 2);

    assertThat(cache.read(second, "file")).isEqualTo(changed);
  }

  @Test
  void aFileThatIsEvictedWhileOpenIsLoadedOnceMore() throws Exception {
    byte[] bytes = TestCache.write(origin.resolve("file"), MIB + 1, 1);
    TestCache cache = add();
    try (OpenFile open = cache.open(second, "file")) {
      assertThat(TestCache.read(second, open)).isEqualTo(bytes);
      for (NodeHost host : cluster.running()) {
        host.cached().all().forEach(replica -> assertThat(host.cached().evict(replica)).isTrue());
      }
      assertThat(TestCache.read(second, open)).isEqualTo(bytes);
      assertThat(TestCache.read(second, open)).isEqualTo(bytes);
    }
    assertThat(cache.listed(first).loadedBytes()).isEqualTo(2L * bytes.length);
  }

  @Test
  void anOriginThatIsGoneIsNamedAndItsCacheStays() throws Exception {
    byte[] loaded = TestCache.write(origin.resolve("loaded"), 10, 1);
    byte[] other = TestCache.write(origin.resolve("other"), 10, 2);
    TestCache cache = add();
    assertThat(cache.read(second, "loaded")).isEqualTo(loaded);

    Files.move(origin, here.resolve("away"));
    assertThat(cache.read(third, "loaded")).isEqualTo(loaded);
    assertThatThrownBy(() -> cache.read(third, "other"))
        .hasMessageStartingWith("ENXIO: no host can read the origin " + origin);
    assertThatThrownBy(() -> cache.refresh(third)).hasMessageContaining(origin.toString());
    assertThat(cache.listed(third).state()).isEqualTo("unreachable");

    Files.move(here.resolve("away"), origin);
    assertThat(cache.read(third, "other")).isEqualTo(other);
  }

  @Test
  @Tag("slow")
  void halfOfALoopOverMoreThanThePoolAreHits() throws Exception {
    int size = 128 << 10;
    List<String> names = new ArrayList<>();
    for (int i = 0; i < 3 * HOST_BYTES / size * 3 / 2; i++) {
      names.add("f" + i);
      TestCache.write(origin.resolve("f" + i), size, i);
    }
    TestCache.write(origin.resolve("later"), 2 * MIB, 0);
    TestCache cache = add();
    long loaded = 0;
    for (int epoch = 0; epoch < 5; epoch++) {
      if (epoch > 2) {
        Collections.shuffle(names, new Random(epoch));
      }
      names.forEach(name -> assertThat(cache.read(second, name).length).isEqualTo(size));
      long before = loaded;
      loaded = cache.listed(first).loadedBytes();
      if (epoch > 0) {
        assertThat((loaded - before) / size).as("misses").isLessThan(names.size() / 2);
      }
    }
    for (NodeHost host : cluster.running()) {
      assertThat(cache.read(host, "later").length).isEqualTo(2 * MIB);
    }
    assertThat(cache.listed(first).loadedBytes() - loaded).as("a new file").isEqualTo(2 * MIB);
  }
}
