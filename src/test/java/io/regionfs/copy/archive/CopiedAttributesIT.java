package io.regionfs.copy.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What programs and other users can tell from the modes and times of copies. */
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class CopiedAttributesIT {
  private static final String CHECKPOINTS =
      """
      mkdir -p "$1/shared"; cd "$1"; time=1000
      for step in 7 8 9 10 11 3; do
        for name in ck$step shared/ck$step dir$step/w; do
          mkdir -p dir$step; echo $step >$name; touch -d @$((time += 1)) $name
        done
        touch -d @$((time += 1)) dir$step
      done
      """;

  private static String mode(Path file) throws Exception {
    return Integer.toOctalString((int) Files.getAttribute(file, "unix:mode") & 0777);
  }

  @Test
  void aCopyRefusesWhomADirectoryAboveItsSourceRefuses(@TempDir Path disk) throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(1)) {
      Path source = Files.createDirectories(cluster.mnt(1).resolve("above/between/top"));
      Files.writeString(source.resolve("result"), "x");
      Path target = disk.resolve("target");
      for (String above : List.of("755", "750", "700")) {
        cluster.shell.run("chmod", above, cluster.mnt(1).resolve("above")).succeeded();
        Path archive = disk.resolve(above + ".tar");
        cluster.regionfs("persist", source, target).succeeded();
        cluster.regionfs("save", source, archive).succeeded();

        assertThat(mode(target.resolve("current"))).isEqualTo(above);
        assertThat(mode(target.resolve("current/result")))
            .isEqualTo(above.replace('7', '6').replace('5', '4'));
        for (Path copy : List.of(target, archive)) {
          Path loaded = Files.createDirectory(disk.resolve(above + "-from-" + copy.getFileName()));
          cluster.regionfs("load", copy, loaded).succeeded();
          assertThat(mode(loaded)).as("%s", loaded).isEqualTo(above);
        }
      }
    }
  }

  @Test
  void earlierFilesOfAWritableCacheKeepTheOrderOfTheirTimes(@TempDir Path origin) throws Exception {
    Files.createDirectory(origin.resolve("shared"));
    try (ClusterFixture cluster = new ClusterFixture(1)) {
      Path cache = cluster.mnt(1).resolve("data");
      cluster.shell.run("bash", "-ec", CHECKPOINTS, "bash", cache).succeeded();
      cluster.regionfs("cache", "add", "--writable", origin, cache).succeeded();

      String list = "cd \"$1\"; ls -dt $2 ck* shared/ck* dir* dir*/w";
      String byChange = cluster.shell.run("sh", "-ec", list, "sh", cache, "-c").succeeded().out();
      assertThat(byChange)
          .startsWith("dir3\n")
          .isEqualTo(cluster.shell.run("sh", "-ec", list, "sh", cache).succeeded().out());
    }
  }
}
