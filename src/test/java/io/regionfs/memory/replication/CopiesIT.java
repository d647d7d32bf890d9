package io.regionfs.memory.replication;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Files with copies on other hosts, one of which is killed. */
@Timeout(180)
class CopiesIT {
  /** Appends lines until it is told to stop, and prints how many. */
  private static final String WRITER =
      """
      import os, sys
      log, stop = sys.argv[1:]
      lines = 0
      with open(log, "a") as out:
          while not os.path.exists(stop):
              out.write("line %d\\n" % lines)
              out.flush()
              lines += 1
      print(lines)
      """;

  private static boolean hasACopy(ClusterFixture cluster, Path file) throws Exception {
    return cluster
        .regionfs("region", file)
        .out()
        .matches("(?s).*replicas: +\\S+; 2 requested, counting the home.*");
  }

  private static String homeOf(ClusterFixture cluster, Path file)
      throws IOException, InterruptedException {
    return cluster.exec(2, "getfattr", "--only-values", "-n", "user.regionfs.home", file).out();
  }

  @Test
  @SuppressWarnings("try") // the fixture may be interrupted
  void nothingIsLostWithAHost() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(3, 1)) {
      Path safe = Files.createDirectory(cluster.mnt(1).resolve("safe"));
      cluster.exec(1, "setfattr", "-n", "user.regionfs.replicas", "-v", "2", safe).succeeded();
      cluster.exec(1, "sh", "-c", "seq 500000 > " + safe + "/numbers").succeeded();
      for (int i = 0; i < 20; i++) {
        Files.writeString(safe.resolve("small" + i), "content " + i);
      }
      Files.createFile(safe.resolve("log"));
      Path elsewhere = cluster.mnt(2).resolve("safe");
      String sum = cluster.exec(2, "md5sum", elsewhere.resolve("numbers")).succeeded().out();
      String first = homeOf(cluster, elsewhere.resolve("log"));
      File log = elsewhere.resolve("log").toFile();
      Path stop = cluster.mnt(2).resolve("stop");
      Process writer = cluster.start(2, "python3", "-c", WRITER, elsewhere.resolve("log"), stop);
      await("it writes", () -> log.length() > 1000);

      cluster.cluster("kill", 1).succeeded();

      assertThat(cluster.exec(2, "md5sum", elsewhere.resolve("numbers")).succeeded().out())
          .isEqualTo(sum);
      for (int i = 0; i < 20; i++) {
        assertThat(elsewhere.resolve("small" + i)).hasContent("content " + i);
      }
      long size = log.length();
      await("it writes on", () -> log.length() > size);
      Files.createFile(stop);
      assertThat(writer.waitFor(60, TimeUnit.SECONDS)).isTrue();
      String lines =
          new String(writer.getInputStream().readAllBytes(), StandardCharsets.UTF_8).strip();
      assertThat(writer.exitValue()).isZero();
      assertThat(Files.readAllLines(elsewhere.resolve("log"))).hasSize(Integer.parseInt(lines));
      assertThat(homeOf(cluster, elsewhere.resolve("log"))).isNotEqualTo(first);
      Shell.Result checked = cluster.regionfs("check", elsewhere);
      assertThat(checked.out()).contains("22 files with replicas");
      await("there are two again", () -> hasACopy(cluster, elsewhere.resolve("numbers")));
      cluster.regionfs("check", elsewhere.resolve("numbers")).succeeded();

      // Only files without copies are missed when their host is unmounted.
      Files.writeString(cluster.mnt(3).resolve("safe/last"), "copied");
      Files.writeString(cluster.mnt(3).resolve("single"), "not copied");
      await("all have copies", () -> cluster.counter(3, "copies", "incompleteFiles") == 0);
      assertThat(cluster.exec(3, Shell.REGIONFS, "umount", cluster.mnt(3)).succeeded().err())
          .contains("1 file has its bytes in this host's memory");
      assertThat(elsewhere.resolve("last")).hasContent("copied");
    }
  }
}
