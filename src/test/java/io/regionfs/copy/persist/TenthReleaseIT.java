package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.StoredState;
import io.regionfs.testing.cluster.Bindings;
import io.regionfs.testing.cluster.CommonCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Today's cluster goes on from the generations in which 0.10.0 has stored its new formats. */
class TenthReleaseIT extends CommonCluster {
  private static final String GO_ON =
      """
      import os, sys, regionfs
      file = os.open(sys.argv[1], os.O_RDWR)
      barrier, queue = regionfs.Barrier(file, 8, 2), regionfs.Queue(file, 24, 3, 16)
      queue.put_nowait(b"five")
      print(os.getxattr(file, "user.regionfs.word").decode(), regionfs.Word(file, 0).add(1), barrier.n_waiting, barrier.broken,
            regionfs.Event(file, 16).is_set(), *(queue.get_nowait().decode() for _ in range(3)))
      """;

  @TempDir private Path stored = Path.of("");

  @BeforeEach
  void unpack() throws Exception {
    StoredState.RELEASE_0_10_0.unpack(stored);
    Files.setAttribute(stored, "unix:mode", 0755);
  }

  @Test
  void wordsBarriersEventsAndQueuesKeepTheirState() throws Exception {
    Path words = Files.createDirectory(cluster.mnt(1).resolve("words"));
    cluster.regionfs("load", stored.resolve("words-target"), words).succeeded();

    Object[] program = Bindings.inPython(Files.writeString(stored.resolve("go_on.py"), GO_ON));
    Shell.Result result =
        cluster.shell.run(
            Shell.words(new Object[] {cluster.mnt(2).resolve("words/shared")}, program));
    assertThat(result.succeeded().out().strip()).isEqualTo("8 42 0 False True three four five");
  }

  @Test
  void theChangesOfAWritableCacheAreLoadedOnTopOfItsOrigin() throws Exception {
    Path cache = cluster.mnt(1).resolve("cache");
    cluster.regionfs("cache", "add", "--writable", stored.resolve("origin"), cache).succeeded();
    try {
      cluster.regionfs("load", stored.resolve("cache-target"), cache).succeeded();

      Path seen = cluster.mnt(2).resolve("cache");
      assertThat(seen.toFile().list()).containsExactlyInAnyOrder("moved", "sample", "train");
      assertThat(seen.resolve("train").toFile().list())
          .containsExactlyInAnyOrder("changed", "index", "large");
      assertThat(seen.resolve("moved")).hasContent("renamed");
      assertThat(seen.resolve("train/changed")).hasContent("changed\nmore");
      assertThat(seen.resolve("sample")).hasContent("s".repeat(5000));
    } finally {
      cluster.shell.run("rm", "-rf", cache.resolve("moved"), cache.resolve("train")).succeeded();
      cluster.regionfs("cache", "remove", cache).succeeded();
    }
  }
}
