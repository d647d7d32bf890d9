package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.testing.Polling;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A host has the directories that it makes for itself, and nobody loses anything by it. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class DelegationIT extends SharedCluster {
  private static final int TURNS = 30;

  /** Longer than a host goes on while the metadata service is away. */
  private static final long AWAY_MILLIS = 1_500;

  /**
   * Host 1 makes files in a new directory. Then the metadata service stops, and soon after the
   * host's node is killed.
   *
   * @return the names of the files that were made
   */
  private List<String> makeFilesAndKill(String directory) throws Exception {
    Path top = Files.createDirectory(cluster.mnt(1).resolve(directory));
    List<String> made = new CopyOnWriteArrayList<>();
    Thread maker = new Thread(() -> makeFiles(top, made), "maker");
    maker.start();
    Polling.await(() -> made.size() >= TURNS);
    try {
      cluster.cluster("pause", "meta1").succeeded();
      TimeUnit.MILLISECONDS.sleep(AWAY_MILLIS);
      cluster.cluster("kill", 1).succeeded();
    } finally {
      cluster.cluster("resume", "meta1").succeeded();
    }
    maker.join();
    return made;
  }

  /** Until it fails. */
  private static void makeFiles(Path directory, List<String> made) {
    try {
      for (int i = 0; ; i++) {
        String name = "file-" + i;
        Files.writeString(directory.resolve(name), "text of " + name);
        made.add(name);
      }
    } catch (IOException e) {
      assertThat(made).as(e.toString()).isNotEmpty();
    }
  }

  @Test
  void aNodeThatIsKilledLosesNoNames() throws Exception {
    List<String> made = makeFilesAndKill("killed");
    cluster.cluster("start", 1).succeeded();
    for (int host = 1; host <= 2; host++) {
      for (String name : made) {
        assertThat(cluster.mnt(host).resolve("killed").resolve(name)).hasContent("text of " + name);
      }
    }
  }

  @Test
  void aHostThatWillNotComeBackIsReleased() throws Exception {
    Path seen = cluster.mnt(2).resolve("lost");
    List<String> made = new ArrayList<>(makeFilesAndKill("lost"));
    assertThat(names(seen)).contains("file-0");
    assertThatThrownBy(() -> Files.readString(seen.resolve("file-0")))
        .isInstanceOf(FileSystemException.class)
        .hasMessageContaining("Input/output error");
    Shell.Result released =
        cluster.exec(
            2, Shell.REGIONFS, "meta", "release", "host-1", "--meta", ClusterFixture.METADATA);
    assertThat(released.succeeded().out()).contains("host-1 are free");
    assertThat(names(seen)).contains("file-0");
    cluster.cluster("start", 1).succeeded();
    assertThat(names(cluster.mnt(1).resolve("lost"))).isEqualTo(names(seen));
    List<Path> kept = new ArrayList<>();
    for (String name : names(cluster.mnt(2))) {
      if (name.startsWith("lost+found-")) {
        Path found = cluster.mnt(2).resolve(name);
        names(found).forEach(file -> kept.add(found.resolve(file)));
      }
    }
    made.removeAll(names(seen));
    for (String name : made) {
      assertThat(kept)
          .filteredOn(file -> file.toString().endsWith("-" + name))
          .singleElement()
          .satisfies(file -> assertThat(file).hasContent("text of " + name));
    }
  }

  @Test
  void hostsTakeTurns() throws Exception {
    Files.createDirectory(cluster.mnt(1).resolve("turns"));
    for (int i = 0; i < TURNS; i++) {
      Path here = cluster.mnt(i % 2 + 1).resolve("turns");
      Path below = Files.createDirectory(here.resolve("directory-" + i));
      Files.writeString(below.resolve("file"), "text " + i);
      assertThat(names(here)).hasSize(i + 1);
      if (i > 0) {
        assertThat(here.resolve("directory-" + (i - 1) + "/file")).hasContent("text " + (i - 1));
      }
    }
  }

  private static List<String> names(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files.map(file -> file.getFileName().toString()).sorted().toList();
    }
  }
}
