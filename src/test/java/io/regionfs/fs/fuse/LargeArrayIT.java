package io.regionfs.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.testing.TimedOut;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.MemoryLimit;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A program changes another host's array that is larger than the memory cgroup which it shares with
 * its node. Neither may hang or be killed. {@code .ci/full cgroup-v2} repeats this in a guest.
 */
@Tag("full")
@SuppressWarnings("try") // the fixture may be interrupted
class LargeArrayIT {
  private static final long LIMIT_BYTES = 400L << 20;
  private static final long ARRAY_BYTES = 448L << 20;
  private static final String LENT = "1G";

  @Test
  void asRoot() throws Exception {
    try (MemoryLimit limit = new MemoryLimit(LIMIT_BYTES);
        ClusterFixture cluster = ClusterFixture.withMemory(2, LENT)) {
      moveNodeIntoJob(cluster, limit);
      changeArray(cluster, limit);
    }
  }

  /** A user cannot change the kernel's limit for dirty pages, which grows with the host. */
  @Test
  void asAUserOfALargeHost() throws Exception {
    try (MemoryLimit limit = new MemoryLimit(LIMIT_BYTES);
        ClusterFixture cluster = ClusterFixture.asUserWithMemory(2, "", LENT)) {
      moveNodeIntoJob(cluster, limit);
      String device = MountTable.now().at(cluster.mnt(2)).orElseThrow().device();
      Files.writeString(KernelSetting.ofMount(device, "max_ratio"), "100");
      changeArray(cluster, limit);
    }
  }

  private static void moveNodeIntoJob(ClusterFixture cluster, MemoryLimit limit) throws Exception {
    Path options = cluster.directory.resolve("hosts/mount-options");
    Files.writeString(options, Files.readString(options).replace(LENT, "16M"));
    cluster.restartBehind(2, limit.with());
  }

  private static void changeArray(ClusterFixture cluster, MemoryLimit limit) throws Exception {
    long node = cluster.pid(2);
    for (String name : new String[] {"array", "table"}) {
      String create = "echo >$0 && truncate -s " + ARRAY_BYTES + " $0";
      cluster.exec(1, "sh", "-c", create, cluster.mnt(1).resolve(name)).succeeded();
    }
    Path array = cluster.mnt(2).resolve("array");
    runInJob(cluster, limit, program("fill", array));
    runInJob(cluster, limit, program("add", array, cluster.mnt(2).resolve("table")));

    assertThat(cluster.pid(2)).isEqualTo(node);
    assertThat(cluster.node(cluster.mnt(2)).isRunning()).isTrue();
    cluster.exec(1, program("check", cluster.mnt(1).resolve("array"))).succeeded();
  }

  private static void runInJob(ClusterFixture cluster, MemoryLimit limit, Object[] program)
      throws Exception {
    try {
      Object[] onHost = Shell.words(program, Shell.TOP.resolve("scripts/cluster"), "exec", 2);
      cluster.shell.run(limit.with(onHost)).succeeded();
    } catch (TimedOut e) {
      cluster.shell.run("umount", "-fc", cluster.mnt(2)); // no signal ends a wait for a write-back
      throw e;
    }
  }

  private static Object[] program(Object... arguments) {
    return Shell.words(
        arguments, "/usr/bin/python3", Shell.TOP.resolve("src/test/resources/large_array.py"));
  }
}
