package io.regionfs.cli.status;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.JsonFields;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What the other hosts say when a host is away, and when it is back without its memory. */
@Timeout(240)
@Tag("full")
class HurtFilesIT {
  private static Map<String, Long> hurt(long degraded, long away, long lost) {
    return Map.of("degraded", degraded, "away", away, "lost", lost);
  }

  @Test
  @SuppressWarnings("try") // the fixture may be interrupted
  void statusFindAndUmountAgree() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(2, 1, "-o", "dirsync")) {
      Path here = cluster.mnt(1);
      Path safe = Files.createDirectory(here.resolve("safe"));
      cluster.exec(1, "setfattr", "-n", "user.regionfs.replicas", "-v", "2", safe).succeeded();
      Files.writeString(safe.resolve("home here"), "1");
      Files.writeString(cluster.mnt(2).resolve("safe/home there"), "2");
      Files.writeString(cluster.mnt(2).resolve("single"), "3");

      assertThat(cluster.exec(2, Shell.REGIONFS, "umount", cluster.mnt(2)).succeeded().err())
          .contains("1 file has its bytes in this host's memory");
      assertThat(cluster.status(1).get("hurtFiles")).isEqualTo(hurt(2, 1, 0));
      assertThat(cluster.regionfs("status", here).succeeded().out())
          .containsPattern("PROBLEM: +\\S+ is down: 1 file cannot be read");
      assertThat(cluster.regionfs("find", "--away", here).succeeded().out().lines())
          .containsExactly(here.resolve("single").toString());

      cluster.cluster("power-off", 2).succeeded();
      cluster.cluster("start", 2).succeeded();
      await("it is repaired", () -> hurt(0, 0, 1).equals(cluster.status(1).get("hurtFiles")));
      assertThat(cluster.regionfs("find", "--lost", here).succeeded().out().lines())
          .containsExactly(here.resolve("single").toString());
      assertThat(cluster.counter(2, "copies", "held")).isEqualTo(2);
      try (var empty = Files.newOutputStream(safe.resolve("empty so far"))) {
        assertThat(cluster.regionfs("check", here).succeeded().out())
            .startsWith("3 files with replicas");
      }

      Files.delete(here.resolve("single"));
      await("all is well", () -> JsonFields.list(cluster.status(1), "trouble").isEmpty());
    }
  }
}
