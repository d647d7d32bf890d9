package io.regionfs.fs.pages;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Polling;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Host 2 is lost while it has stores in its mappings of host 1's files. Copies name the files. */
@Tag("full")
@Timeout(300)
@SuppressWarnings("try") // the fixture's close may be interrupted
class LostMappersIT {
  /** Only two of its files are mapped for writing. One of these has all its pages already. */
  private static final String RANK =
      """
      import mmap, os, sys, time
      os.chdir(os.environ["REGIONFS_MOUNT"] + "/job")
      log, both = os.open("log", os.O_WRONLY | os.O_APPEND), os.open("unmapped", os.O_RDWR)
      os.write(log, b"line"), os.write(os.open("written", os.O_RDWR), b"x" * 5000)
      os.read(both, 100), os.write(both, b"x" * 8192)
      weights = mmap.mmap(os.open("weights", os.O_RDWR), 0, prot=mmap.PROT_READ)
      weights[0]
      cached = os.open("cached", os.O_RDWR)
      os.read(cached, 8192)
      cached = mmap.mmap(cached, 0)
      cached[0] = 7
      time.sleep(3)
      buffer = mmap.mmap(os.open("buffer", os.O_RDWR), 0)
      buffer[0] = 7
      print(flush=True)
      sys.stdin.read()
      """;

  private static final String FILES =
      "mkdir job; cd job; yes | head -c 8K | tee log written unmapped weights cached >buffer";

  @SuppressWarnings("NullAway.Init") // set before each test
  @TempDir
  private Path outside;

  private static Shell.Result onHost1(ClusterFixture cluster, String script) throws Exception {
    return cluster.shell.run("env", "-C", cluster.mnt(1), "sh", "-ec", script);
  }

  private static Process startRank(ClusterFixture cluster) throws Exception {
    Process rank =
        cluster.shell.startWithInput(
            "env", "REGIONFS_MOUNT=" + cluster.mnt(2), "python3", "-c", RANK);
    assertThat(rank.getInputStream().read()).isEqualTo('\n');
    return rank;
  }

  private static boolean hasMarks(ClusterFixture cluster) {
    return String.valueOf(cluster.status(1).get("trouble")).contains("writes through mappings");
  }

  /** The node of another user cannot see which of the fetched files are mapped for writing. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void copiesNameTheMappedFilesAndKeepTheCheckpoint(boolean hidden) throws Exception {
    try (var cluster =
        hidden
            ? ClusterFixture.asUser(2, "after-5.15", "-o", "allow_other")
            : new ClusterFixture(2)) {
      Path job = cluster.mnt(1).resolve("job");
      Path target = outside.resolve("target");
      onHost1(cluster, FILES).succeeded();
      cluster.shell.regionfsInThisJvm("persist", job, target).succeeded();
      Process rank = startRank(cluster);
      try {
        onHost1(cluster, "mkdir job/step-1; echo 1 >job/step-1/model").succeeded();
        cluster.cluster("power-off", 2).succeeded();
      } finally {
        rank.destroyForcibly();
      }

      Shell.Result persisted = cluster.shell.regionfsInThisJvm("persist", job, target);
      assertThat(persisted.exit()).isOne();
      String marked = hidden ? "buffer, cached, unmapped, weights" : "buffer, cached";
      assertThat(persisted.err()).contains(": " + marked + " may be incomplete");
      Path loaded = outside.resolve("loaded");
      cluster.shell.regionfsInThisJvm("load", target, loaded).succeeded();
      assertThat(loaded.resolve("step-1/model")).hasContent("1");
      assertThat(Files.size(loaded.resolve("buffer"))).isEqualTo(8192);

      onHost1(cluster, "dd of=job/buffer count=0 conv=notrunc,fsync").succeeded();
      Shell.Result saved = cluster.shell.regionfsInThisJvm("save", job, outside.resolve("tar"));
      assertThat(saved.err()).contains("buffer: it is missing: writes through its mapping may");
      onHost1(cluster, "cd job; rm cached unmapped weights; ! sync buffer && sync buffer")
          .succeeded();
      cluster.shell.regionfsInThisJvm("persist", job, target).succeeded();
    }
  }

  @Test
  void aHostThatReturnsWithItsMappingsTakesTheMarksBack() throws Exception {
    try (var cluster = ClusterFixture.asUser(2, "after-6.8", "-o", "allow_other")) {
      onHost1(cluster, FILES).succeeded();
      Process rank = startRank(cluster);
      try {
        for (int outage = 0; outage < 2; outage++) {
          cluster.cluster("pause", 2).succeeded();
          Polling.await("the files are marked", () -> hasMarks(cluster));
          cluster.cluster("resume", 2).succeeded();
          Polling.await("no file is marked", () -> !hasMarks(cluster));
        }
      } finally {
        rank.getOutputStream().close();
        assertThat(rank.waitFor()).isZero();
      }
      assertThat(Files.readAllBytes(cluster.mnt(1).resolve("job/buffer"))[0]).isEqualTo((byte) 7);
    }
  }
}
