package io.regionfs.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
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
    while (made.size() < TURNS) {
      TimeUnit.MILLISECONDS.sleep(10);
    }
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
    assertThatThrownBy(() -> names(seen))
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

  /**
   * Host 2 makes files. Host 1 gets their directory for itself, removes some of them while the
   * metadata service is away, and is killed.
   *
   * @return the names of the files that were removed
   */
  private List<String> removeFilesAndKill(String directory) throws Exception {
    Path theirs = Files.createDirectory(cluster.mnt(2).resolve(directory));
    for (int i = 0; i < TURNS; i++) {
      Files.writeString(theirs.resolve("file-" + i), "text of file-" + i);
    }
    Path here = cluster.mnt(1).resolve(directory);
    assertThat(names(here)).hasSize(TURNS);
    TimeUnit.MILLISECONDS.sleep(AWAY_MILLIS); // the service keeps a returned directory for a while
    for (int i = 0; i < 3; i++) {
      Files.createFile(here.resolve("new-" + i));
    }
    List<String> removed = new ArrayList<>();
    try {
      do {
        cluster.cluster("resume", "meta1").succeeded();
        for (int i = 0; i < 3; i++) {
          Files.setLastModifiedTime(here.resolve("new-" + i), FileTime.from(Instant.now()));
        }
        cluster.cluster("pause", "meta1").succeeded();
        removed.add("file-" + removed.size());
      } while (!isRemovedAtOnce(here.resolve("file-" + (removed.size() - 1))));
      while (removed.size() < TURNS / 2) {
        Files.delete(here.resolve("file-" + removed.size()));
        removed.add("file-" + removed.size());
      }
      cluster.cluster("kill", 1).succeeded();
    } finally {
      cluster.cluster("resume", "meta1").succeeded();
    }
    return removed;
  }

  /**
   * Removes a file while the metadata service is paused.
   *
   * @return false if the host does not have the directory for itself yet, as on a busy machine; the
   *     service then goes on
   */
  private boolean isRemovedAtOnce(Path file) throws Exception {
    CompletableFuture<Void> removal =
        CompletableFuture.runAsync(
            () -> {
              try {
                Files.delete(file);
              } catch (IOException e) {
                throw new UncheckedIOException(e);
              }
            });
    try {
      removal.get(AWAY_MILLIS, TimeUnit.MILLISECONDS);
      return true;
    } catch (TimeoutException e) {
      cluster.cluster("resume", "meta1").succeeded();
      removal.get(1, TimeUnit.MINUTES);
      return false;
    }
  }

  @Test
  void aNodeThatIsKilledHasRemovedFilesOfAnotherHost() throws Exception {
    List<String> removed = removeFilesAndKill("theirs");
    cluster.cluster("start", 1).succeeded();
    for (int host = 1; host <= 2; host++) {
      Path directory = cluster.mnt(host).resolve("theirs");
      assertThat(names(directory)).hasSize(TURNS - removed.size() + 3).contains("new-2");
      assertThat(names(directory)).doesNotContainAnyElementsOf(removed);
      assertThat(directory.resolve("file-" + (TURNS - 1)))
          .hasContent("text of file-" + (TURNS - 1));
    }
  }

  /** If the service did not hear of a removal, the file is there again, with its bytes. */
  @Test
  void aHostThatIsLostTakesNoBytesOfAnother() throws Exception {
    removeFilesAndKill("intact");
    Path directory = cluster.mnt(2).resolve("intact");
    assertThatThrownBy(() -> names(directory)).hasMessageContaining("Input/output error");
    cluster
        .exec(2, Shell.REGIONFS, "meta", "release", "host-1", "--meta", ClusterFixture.METADATA)
        .succeeded();
    List<String> left = names(directory).stream().filter(n -> n.startsWith("file")).toList();
    assertThat(left).hasSizeGreaterThanOrEqualTo(TURNS / 2);
    for (String name : left) {
      assertThat(directory.resolve(name)).hasContent("text of " + name);
    }
    cluster.cluster("start", 1).succeeded();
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
