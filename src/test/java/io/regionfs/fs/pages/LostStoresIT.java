package io.regionfs.fs.pages;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.regionfs.Region;
import io.regionfs.testing.Polling;
import io.regionfs.testing.Seeds;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.JsonFields;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A copy that succeeds has all stores that a plain file has, unless a program has been told. Host 2
 * maps the files of host 1, and a quota refuses the stores.
 */
@Timeout(300)
class LostStoresIT extends SharedCluster {
  /** Makes the same stores into a plain file and a mapped one, and ends as it is told. */
  private static final String STORE =
      """
      import mmap, os, random, sys
      seed, count, ending, *paths = sys.argv[1:]
      for path in paths:
          file = os.open(path, os.O_RDWR | os.O_CREAT)
          os.ftruncate(file, 4 << 20)
          pages = mmap.mmap(file, 0)
          for page in random.Random(seed).sample(range(1024), int(count)):
              pages[page << 12] = 1 + page % 255
      if ending == "munmap":
          pages.close()
      elif ending == "msync":
          try:
              pages.flush()
          except OSError:
              print("told")
      elif ending == "running":
          print(flush=True)
          sys.stdin.read()
      """;

  private static final int FITTING_PAGES = 100;
  private static final int TOO_MANY_PAGES = 500;

  private final Random random = new Random(Seeds.choose());

  @SuppressWarnings("NullAway.Init") // set before each test
  @TempDir
  private Path outside;

  private Path directoryWithQuota(String name) throws Exception {
    Path directory = Files.createDirectory(cluster.mnt(1).resolve(name));
    regionfs("quota", "set", directory, "--bytes", "1M").succeeded();
    return directory;
  }

  private Shell.Result regionfs(Object... arguments) throws Exception {
    return cluster.shell.regionfsInThisJvm(arguments);
  }

  private Object[] storing(Path file, int pages, String ending) throws Exception {
    Files.deleteIfExists(outside.resolve("plain"));
    Files.write(file, new byte[1]);
    Path mapped = cluster.mnt(2).resolve(cluster.mnt(1).relativize(file));
    return new Object[] {
      "python3", "-c", STORE, random.nextInt(), pages, ending, outside.resolve("plain"), mapped
    };
  }

  private Shell.Result save(Path directory) throws Exception {
    return regionfs("save", "--overwrite", directory, outside.resolve("tar"));
  }

  private String trouble() {
    return String.valueOf(cluster.status(1).get("trouble"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"exit", "munmap", "running"})
  void anArchiveHasAllEarlierStoresOrNamesTheFile(String ending) throws Exception {
    Path directory = directoryWithQuota(ending);
    for (int pages : new int[] {FITTING_PAGES, TOO_MANY_PAGES}) {
      Process program =
          cluster.shell.startWithInput(storing(directory.resolve("array"), pages, ending));
      try {
        var _ = program.getInputStream().read(); // until it has stored, or ended
        Shell.Result saved = save(directory);
        if (pages == FITTING_PAGES) {
          saved.succeeded();
          cluster.shell.run("tar", "-C", outside, "-xf", outside.resolve("tar")).succeeded();
          assertThat(outside.resolve("array")).hasSameBinaryContentAs(outside.resolve("plain"));
        } else {
          assertThat(saved.exit()).isOne();
          assertThat(saved.err()).contains("array: it is missing: writes through its mapping");
          assertThat(trouble()).contains("/" + ending + "/array");
        }
      } finally {
        program.getOutputStream().close();
        assertThat(program.waitFor()).isZero();
      }
      Files.delete(directory.resolve("array"));
    }
    Polling.await("no file is marked", () -> !trouble().contains("through mappings"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"! sync g && sync g", "rm g", ": >g", "truncate -s 0 g"})
  void theMarkStaysUntilAProgramIsToldOrTheBytesAreGone(String cure) throws Exception {
    Path directory = directoryWithQuota("cured" + random.nextLong());
    cluster.shell.run(storing(directory.resolve("f"), TOO_MANY_PAGES, "exit")).succeeded();
    String noCure =
        "cat f >/dev/null && exit 1; : >>f; truncate -s 8M f; truncate -s 4M f; ln f h; rm f; mv h g";
    cluster.shell.run("env", "-C", directory, "sh", "-ec", noCure).succeeded();
    assertThat(save(directory).err()).contains("g: it is missing");
    cluster.shell.run("env", "-C", directory, "sh", "-c", cure).succeeded();
    save(directory).succeeded();
    Polling.await("no file is marked", () -> !trouble().contains("through mappings"));
  }

  @Test
  void aReaderIsToldButLeavesTheMark() throws Exception {
    Path directory = directoryWithQuota("readers");
    cluster.shell.run(storing(directory.resolve("f"), TOO_MANY_PAGES, "exit")).succeeded();
    String container = "mount --bind . \"$0\"; mount -o remount,bind,ro \"$0\"; ";
    Object[] inContainer = {"env", "-C", directory, "unshare", "-m", "sh", "-ec"};
    for (String reader :
        List.of("sync \"$0\"/f", "setpriv --reuid 4711 --regid 4711 --clear-groups sync f")) {
      Object[] script = {container + reader, outside};
      assertThat(cluster.shell.run(Shell.words(script, inContainer)).err())
          .contains("quota exceeded");
      assertThat(save(directory).err()).as(reader).contains("f: it is missing");
    }
    Object[] throughWritableMount = {container + "! sync f && sync f", outside};
    cluster.shell.run(Shell.words(throughWritableMount, inContainer)).succeeded();
    save(directory).succeeded();
  }

  @Test
  @SuppressWarnings("try") // the fixture may be interrupted
  void theLibraryCannotReadAMarkedFile() throws Exception {
    String script =
        """
        import mmap, os, sys
        array = mmap.mmap(os.open(sys.argv[1], os.O_RDWR), 0)
        array[:] = b"x" * len(array)
        """;
    try (ClusterFixture mounts = new ClusterFixture()) {
      Path mount = mounts.newMountPoint("host");
      mounts.mount(mount, "-o", "nopassthrough").succeeded();
      Path file = Files.createDirectory(mount.resolve("limited")).resolve("f");
      mounts.regionfs("quota", "set", mount.resolve("limited"), "--bytes", "1M").succeeded();
      mounts.shell.run("truncate", "-s", "2M", file).succeeded();
      Object address = JsonFields.map(mounts.status(mount), "node").get("rpcAddress");
      URI service = URI.create("regionfs://" + address);
      try (FileSystem files =
              FileSystems.newFileSystem(service, Map.of("secretFile", mounts.secret()));
          FileChannel channel = FileChannel.open(files.getPath("/limited/f"));
          Region region = Region.open(files.getPath("/limited/f"))) {
        assertThat(channel.read(ByteBuffer.allocate(8), 0)).isEqualTo(8);
        var _ = mounts.shell.run("/usr/bin/python3", "-c", script, file); // SIGBUS may end it
        assertThat(mounts.shell.run("cat", file).exit()).isOne();
        assertThatIOException().isThrownBy(() -> channel.read(ByteBuffer.allocate(8), 0));
        assertThatIOException().isThrownBy(() -> region.getLong(0)).withMessageContaining("lost");
        assertThatIOException().isThrownBy(() -> Files.readAllBytes(files.getPath("/limited/f")));
        assertThat(mounts.shell.run("sync", file).exit()).isOne();
        assertThat(channel.read(ByteBuffer.allocate(8), 0)).isEqualTo(8);
      }
      mounts.end(mount);
    }
  }

  @Test
  void aProgramThatWasToldDecidesItself() throws Exception {
    Path directory = directoryWithQuota("told");
    Object[] program = storing(directory.resolve("f"), TOO_MANY_PAGES, "msync");
    assertThat(cluster.shell.run(program).succeeded().out()).contains("told");
    assertThat(trouble()).doesNotContain("through mappings");
    save(directory).succeeded();
  }

  @Test
  void anIncompleteCheckpointDisplacesNoWholeOne() throws Exception {
    Path directory = directoryWithQuota("checkpoints");
    Path target = outside.resolve("target");
    Files.createDirectories(directory.resolve("step-1"));
    Files.write(directory.resolve("step-1/array"), "whole".getBytes(UTF_8));
    regionfs("persist", "--keep", 1, directory, target).succeeded();
    Path next = Files.createDirectories(directory.resolve("step-2")).resolve("array");
    cluster.shell.run(storing(next, TOO_MANY_PAGES, "exit")).succeeded();
    Files.delete(directory.resolve("step-1/array"));

    Shell.Result refused = regionfs("persist", "--keep", 1, directory, target);
    assertThat(refused.exit()).isOne();
    assertThat(refused.err()).contains("step-2/array is incomplete");
    regionfs("load", target, outside.resolve("loaded")).succeeded();
    assertThat(outside.resolve("loaded/step-1/array")).hasContent("whole");
    assertThat(outside.resolve("loaded/step-2")).doesNotExist();
    Files.delete(next);
  }
}
