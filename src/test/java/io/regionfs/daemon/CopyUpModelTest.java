package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static io.regionfs.daemon.ModelFiles.MIB;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Name;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.fs.OpenFile;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * All hosts write their own byte of an origin's file at once, while a host is killed or cut off at
 * a random moment of the copy. Each write that has returned must be in the one copy, through each
 * descriptor, and no memory may stay behind. {@code -Dregionfs.seeds=N} makes a longer run.
 */
@Tag("slow")
class CopyUpModelTest {
  private static final int HOSTS = 4;
  private static final int[] SIZES = {HOSTS, 300_000, 3 * MIB + 1, 11 * MIB};

  static LongStream seeds() {
    return LongStream.range(SEED, SEED + Integer.getInteger("regionfs.seeds", 6));
  }

  @ParameterizedTest(name = "-Dregionfs.seed={0}")
  @MethodSource("seeds")
  void eachWriteThatHasReturnedIsInTheOneCopy(long seed, @TempDir Path here) throws Exception {
    Random random = new Random(new Random(seed).nextLong());
    Path origin = Files.createDirectory(here.toRealPath().resolve("origin"));
    byte[] bytes =
        TestCache.write(origin.resolve("data"), SIZES[random.nextInt(SIZES.length)], seed);
    try (SimulatedCluster cluster = new SimulatedCluster(seed)) {
      cluster.checkInvariants();
      cluster.addAll(HOSTS, 8 * MIB, "replicas=" + (1 + random.nextInt(2)));
      NodeHost first = cluster.nodes.getFirst();
      TestCache cache = new TestCache(cluster, first, origin);
      var _ =
          first
              .caches()
              .addOptions(new CacheMessages.Options(cache.top.value(), List.of(), true, null));
      cache.refresh(first);
      cluster.runWithStory(() -> race(cluster, cache, bytes, random));

      first.files().unlink(cache.top, Name.of("data"));
      cluster.pass(Duration.ofSeconds(70));
      assertThat(cluster.nodes).allSatisfy(host -> assertThat(host.lent().usedBytes()).isZero());
    }
  }

  private static void race(SimulatedCluster cluster, TestCache cache, byte[] bytes, Random random) {
    List<NodeHost> hosts = cluster.nodes;
    List<OpenFile> files =
        hosts.stream()
            .map(host -> host.files().open(cache.inode(host, "data"), O_RDWR, CALLER))
            .toList();
    int step = bytes.length / HOSTS;
    List<CompletableFuture<Boolean>> writes =
        IntStream.range(0, HOSTS)
            .mapToObj(at ->
                cluster.runInBackground(() ->
                    TestCache.write(
                        hosts.get(at), files.get(at), (long) at * step, (byte) ~bytes[at * step])))
            .toList();
    cluster.pass(Duration.ofNanos(random.nextLong(1L << random.nextInt(20, 29))));
    int victim = 1 + random.nextInt(HOSTS - 1);
    boolean killed = hurt(cluster, hosts.get(victim), random);

    byte[] expected = bytes.clone();
    for (int at = 0; at < HOSTS; at++) {
      if (at != victim || !killed) {
        cluster.join(writes.get(at));
        expected[at * step] = (byte) ~bytes[at * step];
      }
    }
    if (killed && cache.read(hosts.get(victim), "data")[victim * step] != bytes[victim * step]) {
      expected[victim * step] = (byte) ~bytes[victim * step];
    }
    for (int at = 0; at < HOSTS; at++) {
      if (at != victim || !killed) {
        try (OpenFile file = files.get(at)) {
          assertThat(TestCache.read(hosts.get(at), file)).isEqualTo(expected);
        }
      }
    }
  }

  /** The host keeps its memory, and is back before others give it up. Returns whether it died. */
  private static boolean hurt(SimulatedCluster cluster, NodeHost host, Random random) {
    boolean kills = random.nextBoolean();
    cluster.tell(host + (kills ? " is killed" : " is cut off"));
    Runnable end = kills ? () -> cluster.startAgain(host) : cluster.network.isolate(host.name);
    if (kills) {
      host.kill();
    }
    cluster.pass(Duration.ofMillis(random.nextInt(6000)));
    end.run();
    return kills;
  }
}
