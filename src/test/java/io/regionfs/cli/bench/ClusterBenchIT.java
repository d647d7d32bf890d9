package io.regionfs.cli.bench;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.daemon.admin.Json;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.FabricUnderTest;
import io.regionfs.testing.cluster.Shell;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code bench --cluster}, also in the guests with RDMA devices. */
@SuppressWarnings("try") // the fixture may be interrupted
class ClusterBenchIT {
  private static Shell.Result bench(ClusterFixture cluster, Object... options) throws Exception {
    return cluster.exec(
        1,
        Shell.words(
            options,
            Shell.REGIONFS,
            "bench",
            "--cluster",
            "--size=4M",
            "--seconds=1",
            cluster.mnt(1)));
  }

  @Test
  void reportsOnTheOtherHostWithoutNamingIt() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(2)) {
      Shell.Result report = bench(cluster).succeeded();

      assertThat(report.out() + report.err())
          .contains(
              System.getProperty("os.version"),
              "compiler C",
              FabricUnderTest.isRdma() ? "MTU" : "TCP")
          .containsPattern("(?m)^ +\\d .* MiB$")
          .doesNotContain("host-", "10.78.", cluster.directory.toString());
      assertThat(cluster.counter(2, "homeCalls", "total")).isPositive();
      assertThat(cluster.mnt(1)).isEmptyDirectory();
    }
  }

  @Test
  @Tag("full")
  void skipsHostsThatTakeNoFilesAndIgnoresTheDirectorysPlacement() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(3)) {
      cluster
          .exec(1, "setfattr", "-n", "user.regionfs.stripe", "-v", "2x64K", cluster.mnt(1))
          .succeeded();
      cluster
          .exec(1, "setfattr", "-n", "user.regionfs.sealed", "-v", "1", cluster.mnt(1))
          .succeeded();
      cluster.regionfs("drain", "host-3", cluster.mnt(1)).succeeded();

      ClusterReport report =
          Json.convert(
              Json.parseObject(bench(cluster, "--json").succeeded().out()), ClusterReport.class);
      assertThat(report.hosts())
          .extracting(ClusterReport.Peer::skipped)
          .containsExactlyInAnyOrder(null, "it is drained");

      cluster.regionfs("drain", "host-2", cluster.mnt(1)).succeeded();
      Shell.Result alone = bench(cluster);
      assertThat(alone.exit()).isEqualTo(1);
      assertThat(alone.err()).contains("no other host can take a file");
    }
  }
}
