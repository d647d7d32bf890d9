package io.regionfs.caching;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What samples of shards cost through the kernel, if the shards exceed the reader's memory. */
@Tag("full")
class CacheTrafficIT extends SharedCluster {
  private static final int SHARDS = 6;
  private static final int SHARD_BYTES = 6 << 20;
  private static final int SAMPLES = 100;
  private static final long BOUND = (long) SHARDS * SHARD_BYTES + 4L * SAMPLES * (64 << 10);
  private static final List<String> WAYS = List.of("read", "start", "map");

  /** Compares samples with those of the originals. Each way begins without cached pages. */
  private static final String LOADER =
      """
      import mmap, os, random, sys
      shards, originals, way, samples = sys.argv[1:]
      names = sorted(os.listdir(originals))
      for name in names:
          with open(f"{shards}/{name}", "rb") as shard:
              os.posix_fadvise(shard.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
      random.seed(way)
      for name in random.choices(names, k=int(samples)):
          with open(f"{shards}/{name}", "rb", 0) as shard, open(f"{originals}/{name}", "rb", 0) as original:
              at = random.randrange(os.fstat(shard.fileno()).st_size)
              at, length = (at >> 20 << 20, 65536) if way == "start" else (at, 4096)
              if way == "map":
                  with mmap.mmap(shard.fileno(), 0, prot=mmap.PROT_READ) as pages:
                      found = pages[at:at + length]
              else:
                  found = os.pread(shard.fileno(), length, at)
              assert found == os.pread(original.fileno(), length, at), (name, at)
      """;

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.withMemory(3, "24M");
  }

  private static void writeShards(Path directory) throws IOException {
    for (int i = 0; i < SHARDS; i++) {
      byte[] bytes = new byte[SHARD_BYTES];
      new Random(i).nextBytes(bytes);
      Files.write(directory.resolve("s" + i), bytes);
    }
  }

  private long receivedByReader() throws IOException {
    String devices = Files.readString(Path.of("/proc/" + cluster.pid(3) + "/net/dev"));
    return Long.parseLong(devices.replaceFirst("(?s).*eth0: *(\\d+).*", "$1"));
  }

  private long loadedFromOrigin() throws Exception {
    String list = cluster.regionfs("cache", "list", "--json", cluster.mnt(1)).succeeded().out();
    return Long.parseLong(list.replaceFirst("(?s).*\"loadedBytes\": *(\\d+).*", "$1"));
  }

  private void sample(String directory, Path originals, String way) throws Exception {
    long before = receivedByReader();
    cluster
        .shell
        .run("python3", "-c", LOADER, cluster.mnt(3).resolve(directory), originals, way, SAMPLES)
        .succeeded();
    assertThat(receivedByReader() - before).as(directory + ", " + way).isLessThan(BOUND);
  }

  @Test
  void samplesCostAtMostTheShardsAndFourTimesTheReads(@TempDir Path disk) throws Exception {
    writeShards(disk);
    Path sealed = Files.createDirectory(cluster.mnt(1).resolve("sealed"));
    for (int i = 0; i < SHARDS; i++) {
      Files.copy(disk.resolve("s" + i), cluster.mnt(1 + i % 2).resolve("sealed/s" + i));
    }
    cluster.regionfs("seal", sealed).succeeded();
    for (String way : WAYS) {
      sample("sealed", disk, way);
    }

    // The sealed files stay, so the cache begins on full hosts.
    cluster.regionfs("cache", "add", disk, cluster.mnt(1).resolve("cache")).succeeded();
    long loaded = 0;
    for (String way : WAYS) {
      sample("cache", disk, way);
      long before = loaded;
      loaded = loadedFromOrigin();
      assertThat(loaded - before).as("from the origin, " + way).isLessThan(BOUND);
    }
  }
}
