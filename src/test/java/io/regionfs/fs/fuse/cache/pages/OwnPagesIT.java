package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** In a user's mount, the kernel of host 2 caches that host's own files: {@code page_cache.py}. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class OwnPagesIT extends SharedCluster {
  private static final Path PROGRAM = Shell.TOP.resolve("src/test/resources/page_cache.py");

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUser(2, "after-6.8", "--metrics-listen", "127.0.0.1:9470");
  }

  private void run(String program, int writer, String attribute, String value) throws Exception {
    String name = program + "-" + attribute;
    Path directory = cluster.mnt(2).resolve(name);
    cluster.exec(2, "mkdir", directory).succeeded();
    cluster
        .exec(2, "setfattr", "-n", "user.regionfs." + attribute, "-v", value, directory)
        .succeeded();
    Path there = cluster.mnt(writer).resolve(name).resolve("file");
    cluster
        .exec(
            2,
            "/usr/bin/python3",
            "-c",
            Files.readString(PROGRAM),
            program,
            there,
            directory.resolve("file"),
            cluster.pid(2))
        .succeeded();
  }

  @Test
  void anUnchangedFileIsReadAndMappedAgainWithoutARead() throws Exception {
    run("read_again", 2, "home", "here");
  }

  @Test
  void soIsASealedOne() throws Exception {
    run("read_again", 2, "sealed", "1");
  }

  @Test
  void writesAndStoresUnderALockAreKeptBesideAReader() throws Exception {
    Files.createDirectory(cluster.mnt(2).resolve("mixed"));
    Path program = PROGRAM.resolveSibling("shared_mappings.py");
    cluster
        .shell
        .run("python3", program, "mixed_changes", cluster.mnt(2), cluster.mnt(1), "mixed")
        .succeeded();
  }

  @ParameterizedTest
  @ValueSource(strings = {"overwritten", "extended", "truncated"})
  void changesOfAnotherHostAreSeen(String program) throws Exception {
    run(program, 1, "home", "host-2");
  }
}
