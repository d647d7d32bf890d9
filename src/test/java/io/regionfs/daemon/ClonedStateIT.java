package io.regionfs.daemon;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Second processes with the state directory of a node or a replica that runs. */
@Tag("full")
class ClonedStateIT {
  private static final String OTHER_ADDRESS = "10.78.0.1:7480";

  private static Shell.Result mount(ClusterFixture cluster, Path state, Path own) throws Exception {
    return cluster.exec(
        1,
        Shell.REGIONFS,
        "mount",
        "--meta",
        ClusterFixture.METADATA,
        "--listen",
        OTHER_ADDRESS,
        "--name",
        "clone",
        "--state-dir",
        state,
        "--memory-dir",
        own,
        "--memory",
        "16M",
        own.resolve("mnt"));
  }

  private static Path copy(ClusterFixture cluster, String host, Path own) throws Exception {
    Path copy = own.resolve("copy-" + host);
    cluster.shell.run("cp", "-a", cluster.stateOfHost(host), copy).succeeded();
    return copy;
  }

  @Test
  @SuppressWarnings("try") // closing the cluster may be interrupted
  void twoProcessesNeverShareAnIdentity() throws Exception {
    Path own = Files.createTempDirectory(Path.of("/dev/shm"), "regionfs-clone");
    try (ClusterFixture cluster = ClusterFixture.withMemory(1, "16M")) {
      aCopyOfAReplicaIsRefused(cluster, own);
      aCopyOfANodeIsRefused(cluster, own);
      aNodeThatWasReplacedWhileItHungEnds(cluster, own);
    } finally {
      new Shell(Map.of()).run("rm", "-rf", "--one-file-system", own).succeeded();
    }
  }

  private static void aCopyOfAReplicaIsRefused(ClusterFixture cluster, Path own) throws Exception {
    Path copy = copy(cluster, "meta1", own);
    Shell.Result clone =
        cluster.exec(1, Shell.REGIONFS, "meta", "--listen", OTHER_ADDRESS, "--state-dir", copy);
    assertThat(clone.exit()).isEqualTo(1);
    assertThat(clone.err()).contains("is known in its cluster at " + ClusterFixture.METADATA);
  }

  private static void aCopyOfANodeIsRefused(ClusterFixture cluster, Path own) throws Exception {
    Shell.Result clone = mount(cluster, copy(cluster, "1", own), own);
    assertThat(clone.exit()).isEqualTo(1);
    assertThat(clone.err()).contains("is a copy of that of host host-1").hasLineCount(1);
    cluster.exec(1, "mkdir", cluster.mnt(1).resolve("after")).succeeded();
  }

  /** With a new lock in the same directory, the clone looks like the host after a reboot. */
  private static void aNodeThatWasReplacedWhileItHungEnds(ClusterFixture cluster, Path own)
      throws Exception {
    ProcessHandle original = ProcessHandle.of(cluster.pid(1)).orElseThrow();
    try {
      cluster.cluster("pause", 1).succeeded();
      Files.delete(cluster.stateOfHost("1").resolve("lock"));
      mount(cluster, cluster.stateOfHost("1"), own).succeeded();
      cluster.shell.run("sh", "-c", "kill -CONT " + original.pid()).succeeded();
      await("the original has ended", () -> original.info().command().isEmpty());
    } finally {
      original.destroyForcibly();
    }
    assertThat(Files.readString(Path.of("/proc/self/mountinfo")))
        .doesNotContain(cluster.mnt(1).toString());
    assertThat(cluster.stateOfHost("1").resolve("regionfs.log"))
        .content()
        .contains("host clone at " + OTHER_ADDRESS + " has joined with this node's identity");
    cluster.exec(1, "touch", own.resolve("mnt/by-the-clone")).succeeded();
    cluster.exec(1, "rm", own.resolve("mnt/by-the-clone")).succeeded();
  }
}
