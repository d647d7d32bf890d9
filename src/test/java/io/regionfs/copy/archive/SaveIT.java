package io.regionfs.copy.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A cluster that is restarted empty, with an archive to go on from. */
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class SaveIT {
  /** Files and directories whose placement is not that of their directory. */
  private static final String PLACE =
      """
      mkdir "$1"; cd "$1"; mkdir safe wide
      echo x > single; echo x > unstriped
      setfattr -n user.regionfs.replicas -v 2 safe; setfattr -n user.regionfs.stripe -v 2x16M wide
      setfattr -n user.regionfs.word -v 4 safe; setfattr -n user.regionfs.word -v 8 unstriped
      for name in safe/usual safe/copied wide/usual wide/striped; do echo x > $name; done
      mkdir safe/scratch; setfattr -x user.regionfs.replicas safe/scratch; echo x > safe/scratch/f
      mv single wide/striped safe; mv unstriped safe/copied wide
      """;

  private static String placements(ClusterFixture cluster, Path mount) throws Exception {
    String list =
        "cd \"$1\"; for name in $(find . | sort); do echo $name"
            + " $(getfattr --only-values -n user.regionfs.replicas $name)"
            + " $(getfattr --only-values -n user.regionfs.word $name)"
            + " $(getfattr --only-values -n user.regionfs.stripe $name); done";
    return cluster.shell.run("sh", "-c", list, "sh", mount.resolve("placed")).succeeded().out();
  }

  /** The second file begins at the host that loads, by passthrough, and does not fit there. */
  @Test
  void aLoadGoesOnAtAnotherHostWhenItsOwnIsFull(@TempDir Path directory) throws Exception {
    String make =
        "cd \"$1\"; for f in 1 2; do head -c 9M /dev/urandom > $f; done; tar -cf a.tar 1 2";
    try (ClusterFixture cluster = ClusterFixture.withMemory(2, "16M")) {
      cluster.shell.run("sh", "-ec", make, "sh", directory).succeeded();
      cluster.regionfs("load", directory.resolve("a.tar"), cluster.mnt(1)).succeeded();
      for (String name : List.of("1", "2")) {
        assertThat(Files.mismatch(cluster.mnt(2).resolve(name), directory.resolve(name)))
            .isEqualTo(-1);
      }
    }
  }

  @Test
  void aClusterComesBackFromItsArchive(@TempDir Path directory) throws Exception {
    Path archive = directory.resolve("all.tar");
    List<String> before;
    String placed;
    try (ClusterFixture cluster = new ClusterFixture(2)) {
      Path one = cluster.mnt(1);
      Path made = Files.createDirectory(one.resolve("tree"));
      SampleTree.make(made);
      String choose =
          "setfattr -n user.regionfs.home -v host-2 'a/b' && setfattr -n user.regionfs.replicas -v"
              + " 2 'a/b' && setfattr -n user.regionfs.stripe -v 2x1M 'a/b'";
      cluster.shell.run("sh", "-c", "cd " + made + " && " + choose).succeeded();
      cluster.shell.run("sh", "-ec", PLACE, "sh", one.resolve("placed")).succeeded();
      placed = placements(cluster, one);
      before = SampleTree.describe(cluster.mnt(2).resolve("tree"));
      Shell.Result saved = cluster.regionfs("save", cluster.mnt(2), archive).succeeded();
      assertThat(saved.out()).contains("Saved", "files");
      Shell.Result again = cluster.regionfs("save", one, archive);
      assertThat(again.exit()).isEqualTo(1);
      assertThat(again.err()).contains("is there already");

      Files.writeString(cluster.mnt(2).resolve("lost"), "x");
      Files.writeString(one.resolve("kept"), "x");
      cluster.cluster("kill", 2).succeeded();
      Path rest = directory.resolve("rest.tar");
      Shell.Result partly = cluster.regionfs("save", "--json", one, rest);
      assertThat(partly.exit()).isEqualTo(1);
      assertThat(partly.err()).contains("lost: it is missing").doesNotContain("kept: ");
      assertThat(cluster.shell.run("tar", "-tf", rest).succeeded().out())
          .contains("kept")
          .doesNotContain("lost");

      byte[] whole = Files.readAllBytes(archive);
      Shell.Result beside = cluster.regionfs("save", "--overwrite", one, archive);
      assertThat(beside.exit()).isEqualTo(1);
      assertThat(beside.err()).contains("stays as it was", archive + ".regionfs-incomplete");
      assertThat(archive).hasBinaryContent(whole);
    }
    try (ClusterFixture cluster = new ClusterFixture(2)) {
      Path two = cluster.mnt(2);
      assertThat(cluster.regionfs("load", archive, two).succeeded().err())
          .doesNotContain("not striped");
      assertThat(SampleTree.describe(cluster.mnt(1).resolve("tree"))).isEqualTo(before);
      assertThat(
              cluster
                  .shell
                  .run("getfattr", "-n", "user.regionfs.home", two.resolve("tree/a/b"))
                  .succeeded()
                  .out())
          .contains("host-2");
      for (String attribute : List.of("replicas", "stripe")) {
        String[] read = {"getfattr", "--only-values", "-n", "user.regionfs." + attribute};
        assertThat(
                cluster
                    .shell
                    .run(read[0], read[1], read[2], read[3], two.resolve("tree/a/b"))
                    .out())
            .startsWith("2");
      }
      assertThat(placements(cluster, two)).isEqualTo(placed).contains("2x16384K");
      Shell.Result again = cluster.regionfs("load", archive, two);
      assertThat(again.exit()).isEqualTo(1);
      assertThat(again.err()).contains("nothing was loaded", "--overwrite");
    }
  }
}
