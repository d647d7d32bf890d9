package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.testing.Polling;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** In a user's mounts, only new bytes move, from their own hosts, and leave no second copy. */
@SuppressWarnings("try") // an interrupt while the hosts are removed ends the test
@Tag("full")
class PersistTrafficIT {
  private static final int HOSTS = 4;
  private static final long SHARD = 24 << 20;
  private static final long FEW = HOSTS * SHARD / 20;

  @Test
  void shardsStayOnTheirHosts() throws Exception {
    try (Job job = new Job(HOSTS, "-o", "nocache")) {
      for (int host = 1; host <= HOSTS; host++) {
        job.on(host, "mkdir -p $D; head -c " + SHARD + " /dev/urandom >$D/shard-" + host);
      }
      job.startCopiers();
      assertThat(job.crossing("$R persist $D $T")).as("persist").isLessThan(FEW);
      job.on(1, "mv $D $D.first");
      assertThat(job.crossing("$R load $T $D")).as("load").isLessThan(FEW);
      job.assertLoaded();

      job.killCopiers();
      assertThat(job.crossing("echo line >$D/log; $R persist $D $T"))
          .as("after a load")
          .isLessThan(FEW);
      job.on(1, "rm -r $D; $R load $T $D");
      job.assertLoaded();

      job.on(
          2, "python3 -c 'import mmap; mmap.mmap(3, 0)[100000:100008] = bytes(8)' 3<>$D/shard-2");
      job.awaitVersion("shard-2");
      assertThat(job.crossing("$R persist $D $T"))
          .as("a changed shard")
          .isBetween(SHARD, SHARD + FEW);
      assertThat(job.crossing("$R persist $D $T")).as("no change").isLessThan(FEW);

      int files = Rounds.of(400, 5_000);
      job.on(1, "mkdir $D/many; seq %d | split -l 1 -a 5 - $D/many/".formatted(files));
      assertThat(job.on(1, "ulimit -n 256; $R persist $D $T; $R persist $D $T"))
          .contains("is unchanged");

      Path shared = Files.createDirectory(job.cluster.mnt(1).resolve("shared"));
      Files.setAttribute(shared, "unix:mode", 01777);
      job.on(
          1,
          "cd $D/../shared; echo x >own; $R persist . $T/2; $R load --overwrite $T/2 .; $R persist . $T/2");
    }
  }

  /** The ranges arrive out of order, and the full host must keep room for those that are late. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aFileThatExceedsItsHostIsLoadedInRanges(boolean asUser) throws Exception {
    try (ClusterFixture cluster =
        asUser
            ? ClusterFixture.asUserWithMemory(3, "", "96M")
            : ClusterFixture.withMemory(3, "96M")) {
      Path disk = Files.createDirectory(cluster.directory.resolve("disk"));
      Files.setAttribute(disk, "unix:mode", 0777);
      String script =
          """
          cd "$1"; mkdir tree; head -c 160M /dev/urandom >tree/weights
          export REGIONFS_JAVA_OPTS=-XX:ActiveProcessorCount=64
          "$0" persist tree target; "$0" load target "$REGIONFS_MOUNT/loaded"
          cmp tree/weights "$REGIONFS_MOUNT/loaded/weights"
          """;
      assertThat(cluster.exec(1, "sh", "-ec", script, Shell.REGIONFS, disk).succeeded().err())
          .doesNotContain("not loaded");
    }
  }

  @Test
  void noCopyOfACheckpointStaysInThePageCache() throws Exception {
    try (Job job = new Job(1)) {
      String cached = "fincore -nrb -o RES ";
      job.on(1, "mkdir $D; head -c " + SHARD + " /dev/urandom >$D/shard");
      job.awaitVersion("shard");
      job.on(1, "$R persist $D $T; $R save $D $T/tar");
      assertThat(job.on(1, cached + "$D/shard").strip()).isEqualTo("0");
      assertThat(job.on(1, "cksum $D/shard >&2; " + cached + "$D/shard").strip())
          .as("a program's read, which shows that the pages can be counted")
          .isEqualTo(Long.toString(SHARD));

      assumeFalse(
          Files.getFileStore(job.cluster.directory).type().equals("tmpfs"),
          "the target is in a tmpfs, which keeps its pages");
      assertThat(job.on(1, cached + "$T/files/*/shard").strip()).isEqualTo("0");
      job.on(1, "$R load $T $D.loaded; cmp $D/shard $D.loaded/shard");
      assertThat(job.on(1, cached + "$T/files/*/shard").strip()).isEqualTo("0");
    }
  }

  private static final class Job implements AutoCloseable {
    final ClusterFixture cluster;
    private final List<Process> copiers = new ArrayList<>();

    Job(int hosts, Object... options) throws Exception {
      cluster = ClusterFixture.asUser(hosts, "", options);
      Files.setAttribute(
          Files.createDirectory(cluster.directory.resolve("target")), "unix:mode", 0777);
    }

    private Object[] command(String script) {
      return new Object[] {
        "sh",
        "-ec",
        "R=$0 T=$1 D=$REGIONFS_MOUNT/job; " + script,
        Shell.REGIONFS,
        cluster.directory.resolve("target")
      };
    }

    @CanIgnoreReturnValue
    String on(int host, String script) throws Exception {
      return cluster.exec(host, command(script)).succeeded().out();
    }

    void awaitVersion(String name) {
      Polling.await(
          "a version",
          () ->
              ((byte[])
                          Files.getAttribute(
                              cluster.mnt(1).resolve("job/" + name), "user:regionfs.version"))
                      .length
                  > 0);
    }

    void startCopiers() throws IOException {
      for (int host = 2; host <= HOSTS; host++) {
        copiers.add(cluster.start(host, command("exec $R persist --assist $D $T >>$T/said")));
      }
      Path said = cluster.directory.resolve("target/said");
      Polling.await(
          "the copiers",
          () -> Files.exists(said) && Files.readAllLines(said).size() == copiers.size());
    }

    void killCopiers() {
      copiers.forEach(copier -> copier.destroyForcibly().onExit().join());
    }

    /** The bytes that all hosts receive while the first runs a script. */
    long crossing(String script) throws Exception {
      long before = received();
      on(1, script);
      return received() - before;
    }

    private long received() throws IOException {
      long bytes = 0;
      for (int host = 1; host <= HOSTS; host++) {
        String devices = Files.readString(Path.of("/proc/" + cluster.pid(host) + "/net/dev"));
        bytes += Long.parseLong(devices.replaceFirst("(?s).*eth0: *(\\d+).*", "$1"));
      }
      return bytes;
    }

    void assertLoaded() throws Exception {
      for (int host = 1; host <= HOSTS; host++) {
        assertThat(
                on(
                    host,
                    "f=shard-"
                        + host
                        + "; cmp $D/$f $D.first/$f; getfattr --only-values -n user.regionfs.home $D/$f"))
            .isEqualTo("host-" + host);
      }
      assertThat(on(1, "ls -A $D")).doesNotContain(".regionfs");
    }

    @Override
    public void close() throws IOException, InterruptedException {
      killCopiers();
      cluster.close();
    }
  }
}
