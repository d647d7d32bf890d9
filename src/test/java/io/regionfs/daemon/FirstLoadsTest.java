package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFiles.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.OpenDirectory;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.net.s3.BucketException;
import io.regionfs.proto.FileBytesList;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.NodeHost;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The calls that a small file costs before and after its keeper has it. */
class FirstLoadsTest extends CacheHosts {
  private static final int FILES = 12;

  private final List<Network.Call> calls;

  FirstLoadsTest(@TempDir Path directory) throws IOException {
    super(directory);
    calls =
        cluster.network.record(call ->
            call.request().hasOrigin()
                || (call.request().hasHome()
                    && !call.request().getHome().getCache().hasAnnounce()));
  }

  /** The hosts have listed the files, and each keeper has made its first load. */
  private TestCache startWarm() {
    IntStream.range(0, FILES).forEach(i -> TestCache.write(origin.resolve("warm" + i), 1, i));
    TestCache cache = start(2, 64 * MIB);
    for (NodeHost host : cluster.running()) {
      try (OpenDirectory listing = host.files().openDirectory(cache.top)) {
        listing.list(0, (name, inode, type, cookie) -> true);
      }
    }
    IntStream.range(0, FILES).forEach(i -> assertThat(cache.read(host(1), "warm" + i)).hasSize(1));
    return cache;
  }

  @ParameterizedTest
  @CsvSource({"1,1000", "12,100"})
  void aKeeperThatHasNotListedTheFilesAsksTheServiceForFew(int directories, int filesInEach) {
    List<String> paths =
        IntStream.range(0, directories * filesInEach)
            .mapToObj(i -> "train/d" + i % directories + "/f" + i)
            .collect(Collectors.toList());
    paths.forEach(path -> TestCache.write(origin.resolve(path), 10, 1));
    TestCache cache = start(3, 64 * MIB);
    List<Network.Call> questions =
        cluster.network.record(call ->
            (call.request().hasQuery() && !call.request().getQuery().hasNodes())
                || call.request().hasOperation());
    Collections.shuffle(paths, new Random(1));

    paths.forEach(path -> assertThat(cache.read(host(1), path)).hasSize(10));

    assertThat(loaded(cache)).isEqualTo(10L * paths.size());
    assertThat(questions.size()).as("of three hosts").isLessThan(3 * (30 + 6 * directories));
  }

  @Test
  void aReadLeavesTheAccessTimeAloneAsOnAReadOnlyMount() {
    write(1, 100);
    TestCache cache = start(1, 16 * MIB);
    InodeId file = cache.inode(host(0), "f0");
    Instant before = host(0).files().attributes(file).atime();

    assertThat(cache.read(host(0), "f0")).hasSize(100);

    assertThat(host(0).files().attributes(file).atime()).isEqualTo(before);
  }

  /**
   * Host 1 reads all files. Returns the calls between the hosts for each file that host 0 keeps.
   */
  private double callsOfAnEpoch(TestCache cache, List<byte[]> files) {
    calls.clear();
    long transfers = cluster.network.transfers();
    for (int i = 0; i < files.size(); i++) {
      assertSame(cache.read(host(1), "f" + i), files.get(i));
    }
    long remote =
        IntStream.range(0, files.size())
            .filter(i -> host(0).cached().findWhole(cache.inode(host(0), "f" + i)) != null)
            .count();
    assertThat(remote).isPositive();
    assertThat(cluster.network.transfers()).as("one-sided reads").isEqualTo(transfers);
    return (double) calls.size() / remote;
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 323_000, MIB})
  void aFileCostsOneCallWhetherOrNotItsKeeperHasIt(int bytes) {
    List<byte[]> files = write(FILES, bytes);
    TestCache cache = startWarm();

    assertThat(callsOfAnEpoch(cache, files)).as("the first load").isEqualTo(1);
    assertThat(callsOfAnEpoch(cache, files)).as("a later read").isEqualTo(1);
    assertThat(loaded(cache)).isEqualTo(FILES * (bytes + 1L));
  }

  @Test
  void aReaderOfTheLastReleaseNeedsOneCallToo() {
    List<byte[]> files = write(FILES, 110_000);
    TestCache cache = startWarm();
    cluster.network.intercept((call, responder, next) -> {
      Request.Builder old = call.request().toBuilder();
      if (old.getHome().hasReadFiles()) {
        old.getHomeBuilder().getReadFilesBuilder().clearMayWait();
      }
      next.handle(old.build(), responder);
    });

    assertThat(callsOfAnEpoch(cache, files)).isEqualTo(1);
  }

  @Test
  void aKeeperOfTheLastReleaseLoadsEachFileOnceAndThenNeedsOneCall() {
    List<byte[]> files = write(FILES, 323_000);
    cluster.network.intercept((call, responder, next) -> {
      HomeCall home = call.request().getHome();
      if (home.getCache().hasCensus()) {
        responder.reply(ErrorReplies.of(Errno.EOPNOTSUPP, "an unknown call to the cache"));
      } else if (home.hasReadFiles()
          && host(0).cached().findWhole(new InodeId(home.getReadFiles().getInodes(0))) == null) {
        responder.reply(
            Reply.newBuilder()
                .setHome(HomeReply.newBuilder().setFiles(FileBytesList.getDefaultInstance()))
                .build());
      } else {
        next.handle(call.request(), responder);
      }
    });
    TestCache cache = startWarm();

    assertThat(callsOfAnEpoch(cache, files)).as("the first load").isEqualTo(4);
    assertThat(callsOfAnEpoch(cache, files)).as("a later read").isEqualTo(1);
    assertThat(loaded(cache)).isEqualTo(FILES * 323_001L);
  }

  @Test
  void readersOfAHungOriginLeaveRoomForOtherCalls() {
    List<byte[]> files = write(FILES, 1000);
    TestCache healthy = startWarm();
    IntStream.range(0, 80).forEach(i -> cluster.bucket.sizes.put("f" + i, 1000L));
    TestCache hung = new TestCache(cluster, host(0));
    hung.refresh(host(0));
    cluster.bucket.failures = host -> Optional.of(BucketException.Kind.UNAVAILABLE);
    var waiting =
        IntStream.range(0, 80)
            .mapToObj(i -> cluster.inBackground(() -> hung.read(host(1), "f" + i)))
            .toList();
    cluster.pass(Duration.ofMillis(500));

    long start = cluster.environment().nanos();
    IntStream.range(0, FILES)
        .forEach(i -> assertSame(healthy.read(host(1), "f" + i), files.get(i)));
    assertThat(Duration.ofNanos(cluster.environment().nanos() - start))
        .isLessThan(Duration.ofMillis(200));

    assertThat(waiting).noneMatch(CompletableFuture::isDone);
    cluster.bucket.failures = host -> Optional.empty();
    waiting.forEach(read -> assertThat(cluster.join(read)).hasSize(1000));
  }
}
