package io.regionfs.caching;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.MemoryLimit;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Path;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * A user's node shares a memory cgroup with a DataLoader, or with {@code from_pretrained}. The
 * group has room for their gigabyte only once.
 */
@EnabledIfSystemProperty(
    named = "regionfs.frameworks",
    matches = ".+",
    disabledReason = "scripts/test --frameworks runs it")
@SuppressWarnings("try") // the fixture may be interrupted
class LimitedJobIT {
  private static Object[] python(Object... arguments) {
    return Shell.words(
        arguments,
        "env",
        "HF_HUB_OFFLINE=1",
        "OMP_NUM_THREADS=1",
        System.getProperty("regionfs.frameworks") + "/bin/python",
        "-B",
        Shell.TOP.resolve("src/test/resources/frameworks/under_a_limit.py"));
  }

  @ParameterizedTest
  @CsvSource({"make_samples, train", "make_model, load_model"})
  void aJobGetsTheMemoryOfPrefetchedCopies(String maker, String job, @TempDir Path origin)
      throws Exception {
    try (MemoryLimit limit = new MemoryLimit(2100L << 20);
        ClusterFixture cluster = ClusterFixture.asUserWithMemory(2, "after-6.8", "1500M")) {
      Path cache = cluster.mnt(2).resolve("cache");
      cluster.shell.run(python(maker, origin, cache)).succeeded();
      cluster.shell.run("chmod", "-R", "a+rX", origin).succeeded();
      cluster.restartBehind(2, limit.with());
      cluster
          .exec(1, Shell.REGIONFS, "cache", "add", origin, cluster.mnt(1).resolve("cache"))
          .succeeded();
      cluster.exec(2, Shell.REGIONFS, "prefetch", cache).succeeded();

      Object[] onHost =
          Shell.words(python(job, origin, cache), Shell.TOP.resolve("scripts/cluster"), "exec", 2);
      System.out.print(cluster.shell.run(limit.with(onHost)).succeeded().out());
      assertThat(cluster.node(cluster.mnt(2)).isRunning()).isTrue();
    }
  }
}
