package io.regionfs.copy.persist;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.DurableFiles;
import io.regionfs.net.s3.S3Server;
import io.regionfs.testing.Polling;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checkpoints outlive the kills of everything that has a part in them. */
@SuppressWarnings("try") // an interrupt while the hosts are removed ends the test
class PersistIT {
  private static final String BUCKET = "s3://runs/7";

  private final Path top;
  private final String disk;
  private final List<String> targets;
  private final Map<String, Process> persisting = new HashMap<>();
  private Shell shell = new Shell(Map.of());

  PersistIT(@TempDir Path top) {
    this.top = top;
    this.disk = top.resolve("disk").toString();
    this.targets = List.of(BUCKET, disk);
  }

  @Test
  void eachRestoreGivesAWholeCheckpoint() throws Exception {
    try (S3Server server = S3Server.start(Files.createDirectory(top.resolve("server")))) {
      server.createBucket("runs").close();
      shell = new Shell(server.environment());
      try (ClusterFixture cluster = new ClusterFixture(3)) {
        List<Path> views =
            Stream.of(1, 2, 3).map(host -> cluster.mnt(host).resolve("job")).toList();
        Files.createDirectory(views.get(0));
        try {
          killPersistAndTheServer(views, server);
          killAHost(views, cluster);
          killTheCluster(views, cluster);
        } finally {
          killPersist();
        }
      }
      continueOnANewCluster();
    }
  }

  private void killPersistAndTheServer(List<Path> views, S3Server server) throws Exception {
    try (CheckpointJob job = new CheckpointJob(views, 0)) {
      startPersist(views.get(0));
      killPersist();
      verifyRestores(0);
      startPersist(views.get(1));
      server.kill();
      awaitGenerations(disk);
      server.restart();
      awaitGenerations(BUCKET);
      job.finish();
    }
    for (Process process : persisting.values()) {
      process.destroy();
      assertThat(process.waitFor(Shell.PATIENCE.toSeconds(), TimeUnit.SECONDS)).isTrue();
      assertThat(process.exitValue()).isZero();
    }
  }

  private void killAHost(List<Path> views, ClusterFixture cluster) throws Exception {
    int last = CheckpointJob.verify(views.get(0));
    Files.write(views.get(2).resolve("unsaved"), new byte[100_000]);
    DurableFiles.sync(views.get(2));
    cluster.cluster("power-off", 3).succeeded();
    cluster.cluster("start", 3).succeeded();
    Shell.Result lost = shell.regionfs("persist", views.get(0), disk);
    assertThat(lost.exit()).isOne();
    assertThat(lost.err()).contains("cannot be read", "save again", "the last generation");
    Files.delete(views.get(0).resolve("unsaved"));
    assertThat(shell.regionfs("load", disk, views.get(0)).err()).contains("--overwrite replaces");
    shell.regionfs("load", "--overwrite", BUCKET, views.get(0)).succeeded();
    assertThat(CheckpointJob.verify(views.get(2))).as("saved at SIGTERM").isEqualTo(last);
  }

  private void killTheCluster(List<Path> views, ClusterFixture cluster) throws Exception {
    try (CheckpointJob job = new CheckpointJob(views, 100_000)) {
      startPersist(views.get(0));
      for (Object host : List.of(3, 2, 1, "meta")) {
        cluster.cluster("kill", host).succeeded();
      }
      for (String target : targets) {
        await("a warning", () -> Files.readString(log(target)).contains("not connected"));
      }
    }
  }

  private void continueOnANewCluster() throws Exception {
    verifyRestores(100_000);
    try (ClusterFixture cluster = new ClusterFixture()) {
      Path mount = cluster.newMountPoint("new");
      cluster.mount(mount).succeeded();
      assertThat(shell.regionfs("persist", mount, disk).err())
          .contains("neither written nor loaded");
      shell.regionfs("load", disk, mount).succeeded();
      assertThat(CheckpointJob.verify(mount)).isGreaterThanOrEqualTo(100_000);
      assertThat(shell.regionfs("persist", "--json", mount, disk).succeeded().out())
          .contains("\"sentBytes\":0,");
      cluster.end(mount);
    }
  }

  private Path log(String target) {
    return top.resolve(targets.indexOf(target) + ".log");
  }

  private void startPersist(Path directory) throws IOException {
    String script = "exec \"$0\" persist --every 0.2s --keep 2 \"$1\" \"$2\" >>\"$3\" 2>&1";
    for (String target : targets) {
      Files.writeString(log(target), "");
      persisting.put(
          target, shell.start("sh", "-c", script, Shell.REGIONFS, directory, target, log(target)));
    }
    for (String target : targets) {
      awaitGenerations(target);
    }
  }

  private void awaitGenerations(String target) throws IOException {
    int before = Files.readString(log(target)).length();
    Polling.awaitPassed(() ->
        assertThat(Files.readString(log(target)).substring(before))
            .containsSubsequence("Persisted", "Persisted"));
  }

  private void killPersist() {
    persisting.values().forEach(process -> process.destroyForcibly().onExit().join());
  }

  private void verifyRestores(int leastStep) throws Exception {
    for (String target : targets) {
      Path loaded = Files.createTempDirectory(top, "loaded");
      shell.regionfs("load", target, loaded).succeeded();
      assertThat(CheckpointJob.verify(loaded)).isGreaterThanOrEqualTo(leastStep);
    }
  }

  @Test
  @Tag("full")
  void runFallsBackAndItsHostsCopyTheirOwnShards() throws Exception {
    String job =
        """
        job() {
          regionfs run /tmp/m --hosts gpu01,gpu02 --memory 32M --persist ck=saved -- ssh gpu02 "cd /tmp/m/ck; $1"
        }
        """;
    try (SshHosts hosts = new SshHosts(2)) {
      Shell.Result first =
          hosts.on(
              "gpu01",
              job
                  + "job 'mkdir 1; seq 400000 >1/shard; echo 1 >1/state; ls ../.regionfs-persist-*'");
      assertThat(first.succeeded().out()).contains(".copier");
      assertThat(first.err()).contains("; quiet").doesNotContain("copied through");
      assertThat(hosts.on("gpu01", job + "job 'mkdir 2; seq 400000 >2/shard; exit 137'").err())
          .containsPattern("; (recent|partial)");
      Shell.Result third =
          hosts.on("gpu01", job + "job 'ls; getfattr --only-values -n user.regionfs.home 1/shard'");
      assertThat(third.succeeded().out()).isEqualTo("1\ngpu02");
      assertThat(third.err())
          .contains("skipped 1 file: 2/shard", "--resume-from", "the last consistent one")
          .doesNotContain("copied through");
      assertThat(hosts.traces()).isEmpty();
    }
  }

  @Test
  @Tag("full")
  void theLogsOfADeadHostDoNotKeepLaterCheckpointsFromTheTarget() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(2)) {
      Path job = Files.createDirectory(cluster.mnt(1).resolve("job"));
      Path there = cluster.mnt(2).resolve("job");
      Files.write(job.resolve("model"), new byte[100_000]);
      Files.writeString(there.resolve("log"), "stored");
      shell.regionfs("persist", job, disk).succeeded();
      Process rank =
          shell.start(
              "sh",
              "-c",
              "exec >>\"$0/log\" 2>\"$0/errors\"; echo x >&2; echo lost; exec sleep 600",
              there);
      try {
        await("the rank has written", () -> Files.readString(job.resolve("log")).contains("lost"));
        DurableFiles.sync(there);
        cluster.cluster("power-off", 2).succeeded();
      } finally {
        rank.destroyForcibly().waitFor();
      }
      for (int size : List.of(200_000, 300_000)) {
        Files.write(job.resolve("model"), new byte[size]);
        assertThat(shell.regionfs("persist", "--keep=1", job, disk).succeeded().err())
            .containsPattern("log: .* stored copy is kept")
            .containsPattern("errors: .* left out");
      }
      cluster.cluster("start", 2).succeeded();
      assertThat(shell.regionfs("persist", job, disk).succeeded().out()).contains("unchanged");
    }
    shell.regionfs("load", disk, top.resolve("loaded")).succeeded();
    assertThat(top.resolve("loaded/model")).hasSize(300_000);
    assertThat(top.resolve("loaded/log")).hasContent("stored");
  }

  @Test
  @Tag("full")
  void theLogDirectoryOfADeadHostKeepsItsStoredCopy() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(2)) {
      Path job = Files.createDirectories(cluster.mnt(1).resolve("job/logs")).resolveSibling("");
      // It stays open. A closed file of this age could be a rank's part of the checkpoint.
      String script = "mkdir -p \"$0/train\"; while echo x; do sleep 0.4; done >>\"$0/train/loss\"";
      Process rank = shell.start("sh", "-c", script, cluster.mnt(2).resolve("job/logs/rank1"));
      try {
        await(
            "the rank has written",
            () -> job.resolve("logs/rank1/train/loss").toFile().length() > 0);
        shell.regionfs("persist", job, disk).succeeded();
        Files.write(job.resolve("step-1.pt"), new byte[2 << 20]);
        cluster.cluster("cut", 2).succeeded();
        cluster.cluster("power-off", 2).succeeded();
      } finally {
        rank.destroyForcibly().waitFor();
      }
      assertThat(shell.regionfs("persist", job, disk).succeeded().err())
          .containsPattern("logs/rank1.* stored copy is kept");
    }
    shell.regionfs("load", disk, top.resolve("loaded")).succeeded();
    assertThat(top.resolve("loaded/step-1.pt")).hasSize(2 << 20);
    assertThat(top.resolve("loaded/logs/rank1/train/loss")).content().startsWith("x\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {"trap \"\" TERM", "sleep 5"})
  @Tag("full")
  void aSaveThatRunHasEndedIsInDoubtWhateverItsScriptReturns(String step) throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      assertThat(
              hosts
                  .on(
                      "gpu01",
                      """
                      regionfs run /tmp/m --hosts gpu01 --memory 32M --persist ck=saved --persist-quiet-time 1h --grace 1s -- sh -c '
                        (seq 400000; %s; kill $PPID; exec sleep 600) >/tmp/m/ck/shard & wait'\
                      """
                          .formatted(step))
                  .err())
          .containsPattern("1 file.*; (recent|partial)");
    }
  }

  @Test
  void readOnlyDirectoriesNeedNoPrivilege() throws Exception {
    String script =
        """
        [ $(id -u) != 0 ] || plain='setpriv --bounding-set -dac_override'
        cd "$1"; mkdir -p job/step; echo x >job/step/shard; chmod 500 job job/step
        $plain "$0" persist job disk
        $plain "$0" load --overwrite disk job
        stat -c %a job job/step\
        """;
    assertThat(shell.run("sh", "-ec", script, Shell.REGIONFS, top).succeeded().out())
        .endsWith("500\n500\n");
  }

  @Test
  @Tag("full")
  void aFullTargetIsReportedWithItsCure() throws Exception {
    assumeThat(shell.run("unshare", "-rm", "true").exit()).as("a mount namespace").isZero();
    String script =
        """
        cd "$1"; mkdir job disk; seq 400000 >job/shard
        mount -t tmpfs -o size=1m small disk
        "$0" persist job disk\
        """;
    Shell.Result result = shell.run("unshare", "-rm", "sh", "-ec", script, Shell.REGIONFS, top);
    assertThat(result.exit()).isOne();
    assertThat(result.err()).contains("make room in the target");
  }

  @Test
  void aRequeuedJobGoesOnByItself() throws Exception {
    String job =
        """
        job() {
          regionfs run /tmp/m --hosts gpu01 --memory 32M --persist ck=saved --persist-every 1h -- sh -ec "$1"
        }
        """;
    try (SshHosts hosts = new SshHosts(1)) {
      String warned =
          """
          job 'trap "" USR1; echo warned >/tmp/m/ck/state; kill -USR1 $PPID
            until [ -e saved/manifests/00000002.jsonl ]; do sleep 0.1; done
            echo ended >>/tmp/m/ck/state; exit 7'\
          """;
      assertThat(hosts.on("gpu01", job + warned).exit()).isEqualTo(7);

      Shell.Result unsaved =
          hosts.on(
              "gpu01",
              job + "job 'cat /tmp/m/ck/state; echo late >/tmp/m/ck/state; mv saved away'");
      assertThat(unsaved.out()).isEqualTo("warned\nended\n");
      assertThat(unsaved.exit()).isOne();
      assertThat(unsaved.err()).contains("the last generation, 3, is", "stays up with its files");
      String remedy = unsaved.err().replaceFirst("(?s).*Save them with: ", "");
      hosts.on("gpu01", "mv away saved; " + remedy).succeeded();

      Shell.Result damaged =
          hosts.on("gpu01", job + "sed -i s/late/lost/ saved/files/*/state; job 'echo ran'");
      assertThat(damaged.exit()).isOne();
      assertThat(damaged.out()).isEmpty();
      assertThat(damaged.err())
          .contains("wrong checksum", "the command was not started", "--without=state");
      assertThat(hosts.traces()).isEmpty();
    }
  }
}
