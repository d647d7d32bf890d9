package io.regionfs.caching;

import static io.regionfs.testing.Polling.awaitPassed;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What goes on when a host loses its power, or a cleaner removes its memory. */
@SuppressWarnings("try") // the fixture may be interrupted
class SurvivorsIT {
  /** Maps a file, and compares it, also after further opens, locks and reads, until told to end. */
  private static final String MAPPER =
      """
      import fcntl, mmap, os, sys, time
      mapped = mmap.mmap(os.open(sys.argv[1], os.O_RDONLY), 0, prot=mmap.PROT_READ)
      expected = mapped[:]
      print("warm", flush=True)
      while not os.path.exists(sys.argv[2]):
          assert mapped[:] == expected
          time.sleep(0.2)
      with open(sys.argv[1], "rb") as again:
          fcntl.flock(again, fcntl.LOCK_SH)
          assert again.read() == expected
      assert mapped[:] == expected
      """;

  /** Runs a script in a host's mount. $R is RegionFS, and $M the host's memory directory. */
  private static String on(ClusterFixture cluster, int host, String script) throws Exception {
    return cluster
        .exec(
            host,
            "env",
            "-C",
            cluster.mnt(host),
            "R=" + Shell.REGIONFS,
            "M=" + cluster.node(cluster.mnt(host)).memoryDirectory(),
            "bash",
            "-exc",
            script)
        .succeeded()
        .out();
  }

  @Tag("full")
  @ParameterizedTest
  @ValueSource(strings = {"after-6.8", "after-5.15"})
  void sealedPagesAndCachedCopiesOutliveTheirHomeWithoutFurtherMemory(String without)
      throws Exception {
    try (ClusterFixture cluster = ClusterFixture.asUser(2, without)) {
      on(cluster, 1, "seq 1000000 | tee mapped >cached; $R seal mapped cached");
      Path end = cluster.directory.resolve("end");
      Process mapper =
          cluster.start(2, "python3", "-c", MAPPER, cluster.mnt(2).resolve("mapped"), end);
      try {
        assertThat(mapper.inputReader(StandardCharsets.UTF_8).readLine()).isEqualTo("warm");
        on(cluster, 2, "$R evict mapped; $R prefetch cached");
        String memory = on(cluster, 2, "stat -c %i $M/*/cached/0*");

        cluster.cluster("power-off", 1).succeeded();
        awaitPassed(() ->
            on(
                cluster,
                2,
                "$R region cached | grep host-2; test -z $(find $M/*/cached -name '0*')"));
        assertThat(on(cluster, 2, "stat -c %i $M/*/0*")).as("the same file").isEqualTo(memory);
        on(cluster, 2, "seq 1000000 | cmp - cached");
        Files.createFile(end);
        Shell.awaitSuccess(List.of(mapper));

        cluster.restartBehind(2, "env");
        on(cluster, 2, "seq 1000000 | cmp - cached");
      } finally {
        mapper.destroyForcibly();
      }
    }
  }

  @Test
  void aUsersHostGoesOnWithoutItsDirectory() throws Exception {
    try (ClusterFixture cluster = ClusterFixture.asUser(2, "after-6.8")) {
      clean(cluster, "mv $M $M.old; rm -r $M.old");
      cluster.restartBehind(2, "env");
      checkSurvivors(cluster);
    }
  }

  @Tag("full")
  @Test
  void rootsHostGoesOnWithoutItsFilesAndHandsItsMountOver() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(2, 1, "-o", "restart")) {
      clean(cluster, "rm -f $(find $M -type f)");
      awaitPassed(() -> on(cluster, 2, "$R status . | grep 'restart has no effect'"));
      on(cluster, 2, "exec 3<new; $R restart $PWD; seq 500000 | cmp - /dev/fd/3");
      checkSurvivors(cluster);
    }
  }

  private static void clean(ClusterFixture cluster, String cleaner) throws Exception {
    on(
        cluster,
        1,
        "mkdir safe; setfattr -n user.regionfs.replicas -v 2 safe; seq 500000 | tee safe/of-1 >sealed; $R seal sealed");
    on(
        cluster,
        2,
        "seq 500000 | tee safe/of-2 >lost; sync lost; $R prefetch sealed; "
            + cleaner
            + "; seq 500000 | cmp - sealed; ! echo more >>lost");

    awaitPassed(() -> on(cluster, 1, "$R status . | grep 'has lost the bytes of 1 file'"));
    awaitPassed(() -> on(cluster, 1, "$R check safe"));
    on(cluster, 2, "seq 500000 >new");
    checkSurvivors(cluster);
  }

  private static void checkSurvivors(ClusterFixture cluster) throws Exception {
    for (int host = 1; host <= 2; host++) {
      on(
          cluster,
          host,
          "for file in safe/* sealed new; do seq 500000 | cmp - $file; done; ! cat lost");
    }
  }
}
