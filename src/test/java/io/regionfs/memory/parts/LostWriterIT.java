package io.regionfs.memory.parts;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Polling;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.io.BufferedReader;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Host 2 fails while it has buffered writes to a file of host 1. Both are an ordinary user's. */
@Tag("full")
@Timeout(300)
class LostWriterIT extends SharedCluster {
  /** Kills its daemon right after a write, and prints the size that the file then had. */
  private static final String WRITER =
      """
      import os, signal, sys
      fd = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND)
      for _ in range(20_000):
          os.write(fd, b"x" * 100)
      os.kill(int(sys.argv[2]), signal.SIGKILL)
      print(20_000 * 100, flush=True)
      os._exit(0)
      """;

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUser(2, "after-5.15", "-o", "allow_other");
  }

  private long writeAndKill(String name) throws Exception {
    Files.write(cluster.mnt(1).resolve(name), new byte[0]);
    Process writer =
        cluster.shell.start("python3", "-c", WRITER, cluster.mnt(2).resolve(name), cluster.pid(2));
    try (BufferedReader out = writer.inputReader()) {
      return Long.parseLong(out.readLine());
    }
  }

  private Shell.Result read(Path file) throws Exception {
    return cluster.shell.run("sh", "-c", "cat $0 >/dev/null", file);
  }

  @Test
  void theFileGivesEioUntilTheNextDaemonHasDeliveredTheBuffer() throws Exception {
    long size = writeAndKill("killed");
    Path file = cluster.mnt(1).resolve("killed");
    assertThat(read(file).err()).contains("Input/output error");

    cluster.cluster("start", 2).succeeded();
    Polling.await("the buffer is delivered", () -> read(file).exit() == 0);
    assertThat(Files.readString(file)).isEqualTo("x".repeat((int) size));
    cluster.shell.run("sync", file).succeeded();
  }

  @Test
  void aReleasedWriterLeavesAMarkUntilTheLossIsAccepted() throws Exception {
    Path file = cluster.mnt(1).resolve("released");
    cluster.exec(1, "touch", file).succeeded(); // so root's sync is not that of the owner
    long size = writeAndKill("released");
    assertThat(read(file).err()).contains("Input/output error");
    assertThat(cluster.shell.run("getfattr", "-n", "regionfs.depends_on", file).out())
        .contains("host-2, which is down");
    cluster
        .exec(1, Shell.REGIONFS, "meta", "release", "host-2", "--meta", ClusterFixture.METADATA)
        .succeeded();
    Polling.await(
        "the file is marked",
        () -> String.valueOf(cluster.status(1).get("trouble")).contains("released"));
    assertThat(read(file).err()).contains("Input/output error");

    assertThat(cluster.shell.run("sync", file).err()).contains("Input/output error");
    String kept = Files.readString(file);
    assertThat(kept).matches("x+").hasSizeLessThanOrEqualTo((int) size);
    cluster.cluster("start", 2).succeeded();
    assertThat(cluster.mnt(2).resolve("released")).hasContent(kept);
  }

  @Test
  void racingCheckersSeeEachWriteThatHasReturnedWithoutNewerKernelFeatures() throws Exception {
    cluster
        .shell
        .run("python3", "-c", WriteBehindIT.RACE, "race", cluster.mnt(1), cluster.mnt(2))
        .succeeded();
  }
}
