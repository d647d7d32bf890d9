package io.regionfs.caching;

import static io.regionfs.testing.Polling.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Sealed files and their commands, as programs see them through two mounts of 64 MiB each. */
class SealedIT extends SharedCluster {
  private static final int MIB = 1 << 20;

  /** Maps a file, closes it, says so, and waits for its input. */
  private static final String MAPPER =
      """
      import ctypes, mmap, os, sys
      libc = ctypes.CDLL(None)
      libc.mmap.restype = ctypes.c_void_p
      fd = os.open(sys.argv[1], os.O_RDONLY)
      size = os.fstat(fd).st_size
      address = libc.mmap(None, ctypes.c_size_t(size), mmap.PROT_READ, mmap.MAP_SHARED, fd, ctypes.c_long(0))
      os.close(fd)
      before = ctypes.string_at(address, size)
      print("mapped", flush=True)
      sys.stdin.read()
      assert ctypes.string_at(address, size) == before
      """;

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.withMemory(2, "64M");
  }

  private static byte[] write(Path file, int size) throws IOException {
    byte[] bytes = new byte[size];
    new Random(size).nextBytes(bytes);
    Files.write(file, bytes);
    return bytes;
  }

  private Shell.Result regionfs(Object... arguments) throws Exception {
    return cluster.regionfs(arguments);
  }

  private Shell.Result bash(String script, Path path) throws Exception {
    return cluster.shell.run("env", "LC_ALL=C", "bash", "-c", script, path);
  }

  @Test
  void noProgramChangesASealedFileAndAnArchiveKeepsTheSeals(@TempDir Path disk) throws Exception {
    Path models = Files.createDirectory(cluster.mnt(1).resolve("models"));
    write(models.resolve("old"), 5000);
    assertThat(regionfs("seal", models).succeeded().out())
        .isEqualTo("1 file sealed\n1 directory seals its new files\n");
    assertThat(bash("echo a >$0/new && echo b >>$0/new", models).err()).contains("not permitted");
    assertThat(regionfs("seal", disk).err()).contains("is not in a RegionFS mount");

    regionfs("save", models, disk.resolve("models.tar")).succeeded();
    Path loaded = Files.createDirectory(cluster.mnt(2).resolve("loaded"));
    regionfs("load", disk.resolve("models.tar"), loaded).succeeded();
    for (Path file : List.of(cluster.mnt(2).resolve("models/old"), loaded.resolve("new"))) {
      for (String change :
          List.of(
              "echo x >$0",
              "python3 -c 'import os, sys; os.truncate(sys.argv[1], 1)' $0",
              "fallocate -p -l 4096 $0",
              "setfattr -x user.regionfs.sealed $0")) {
        assertThat(bash(change, file).err()).as(change).contains("not permitted");
      }
    }
    assertThat(loaded.resolve("new")).hasContent("a");
    bash("touch $0/old && echo c >$0/next && mv $0/next $0/old && rm -r $0", models).succeeded();
    bash("rm -r $0", loaded).succeeded();
  }

  @Test
  void aPrefetchedFileIsMappedFromLocalMemoryThatOtherFilesCanHave() throws Exception {
    Path weights = cluster.mnt(2).resolve("weights");
    byte[] bytes = write(cluster.mnt(1).resolve("weights"), 32 * MIB);
    Shell.Result unsealed = regionfs("prefetch", weights);
    assertThat(unsealed.exit()).isEqualTo(1);
    assertThat(unsealed.err()).contains("host-2: " + weights + ": it is not sealed");
    regionfs("seal", weights).succeeded();
    assertThat(regionfs("prefetch", weights, "--hosts", "all").succeeded().out())
        .contains("host-1: 1 file with 32", "host-2: 1 file with 32");
    assertThat(regionfs("region", weights).succeeded().out())
        .containsPattern("sealed: +yes\ncached at: +host-2\n");
    assertThat(Files.readAllBytes(weights)).isEqualTo(bytes);
    awaitUsed(32 * MIB);

    if (regionfs("status", cluster.mnt(2), "--verbose").out().contains("served by the kernel")) {
      assertThatAMappingHoldsTheReplica(weights);
    }

    Path large = cluster.mnt(2).resolve("large");
    write(large, 48 * MIB);
    assertThat(bash("getfattr -n user.regionfs.home $0", large).out()).contains("host-2");
    awaitUsed(80 * MIB);
    assertThat(regionfs("evict", weights, "--json").succeeded().out())
        .as("the pieces that still fit")
        .contains("\"bytes\":" + 16 * MIB);
    assertThat(Files.readAllBytes(weights)).isEqualTo(bytes);
    Files.delete(large);
    Files.delete(weights);
  }

  @Test
  void aModelOfTheHubIsLoadedThroughItsLinksOrRefusedWithTheWayThatWorks(@TempDir Path hub)
      throws Exception {
    bash(
            "cd $0; mkdir -p blobs snapshots/1; echo weights >blobs/a; ln -s ../../blobs/a snapshots/1/w",
            hub)
        .succeeded();
    Path model = cluster.mnt(1).resolve("model");
    Shell.Result refused = regionfs("cache", "add", hub.resolve("snapshots/1"), model);
    assertThat(refused.exit()).isOne();
    assertThat(refused.err()).contains("cache add " + hub + " " + model);
    regionfs("cache", "add", hub, model).succeeded();
    assertThat(regionfs("prefetch", model.resolve("snapshots/1")).succeeded().out())
        .contains("1 file with 8 B");
    assertThat(model.resolve("snapshots/1/w")).hasContent("weights");
    regionfs("cache", "remove", model).succeeded();

    cluster.shell.run("cp", "-r", hub.resolve("snapshots/1"), model).succeeded();
    for (String command : List.of("seal", "prefetch")) {
      refused = regionfs(command, model);
      assertThat(refused.exit()).isOne();
      assertThat(refused.err()).contains("cp -rL");
    }
    bash("rm -r $0", model).succeeded();
  }

  @Test
  void prefetchAndEvictFollowLinksToDirectoriesOrFail(@TempDir Path outside) throws Exception {
    Path top = Files.createDirectory(cluster.mnt(1).resolve("linked"));
    bash("cd $0; mkdir -p all/a split away; echo 1 >all/a/x; echo 2 >all/y", top).succeeded();
    bash("cd $0; ln -s ../all split/train; ln -s ../../split all/a/circle", top).succeeded();
    Files.createSymbolicLink(top.resolve("away/train"), outside);
    Path split = cluster.mnt(2).resolve("linked/split");

    assertThat(regionfs("prefetch", split).err()).contains("it is not sealed");
    regionfs("seal", top).succeeded();
    assertThat(regionfs("prefetch", split).succeeded().out()).contains("2 files with 4 B");
    assertThat(regionfs("evict", split).succeeded().out()).contains("2 files with 4 B");

    Shell.Result refused = regionfs("prefetch", top.resolve("away"));
    assertThat(refused.exit()).isOne();
    assertThat(refused.err()).contains("away/train leads out of this mount");
    bash("rm -r $0", top).succeeded();
  }

  private void assertThatAMappingHoldsTheReplica(Path file) throws Exception {
    Process mapper = cluster.shell.startWithInput("python3", "-c", MAPPER, file);
    try {
      assertThat(mapper.inputReader(UTF_8).readLine()).isEqualTo("mapped");
      awaitUsed(64 * MIB);
      assertThat(regionfs("evict", file).err()).contains("programs have it open or mapped");
      mapper.getOutputStream().close();
      Shell.awaitSuccess(List.of(mapper));
    } finally {
      mapper.destroyForcibly();
    }
    awaitUsed(32 * MIB);
  }

  private void awaitUsed(long bytes) throws InterruptedException {
    File mount = cluster.mnt(1).toFile();
    await(
        "df to show " + bytes + " bytes as used",
        () -> mount.getTotalSpace() - mount.getFreeSpace() == bytes);
  }
}
