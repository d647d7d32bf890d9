package io.regionfs.metadata.server;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.daemon.admin.Json;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.FileStore;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Quotas hold on all hosts, exactly, and their use is right whatever happens. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("full")
class QuotaIT extends SharedCluster {
  private static final int MIB = 1 << 20;

  private final byte[] page = new byte[4096];

  private Path limited(String name, Object... limits) throws Exception {
    Path directory = Files.createDirectory(cluster.mnt(1).resolve(name));
    cluster.regionfs(Shell.words(limits, "quota", "set", directory)).succeeded();
    return directory;
  }

  private long used(Path directory, String what) throws IOException, InterruptedException {
    String json = cluster.regionfs("quota", "list", cluster.mnt(1), "--json").succeeded().out();
    Object list = Json.parseObject(json).get("quotas");
    List<?> quotas = list instanceof List<?> found ? found : List.of();
    return quotas.stream()
        .map(quota -> (Map<?, ?>) quota)
        .filter(quota -> directory.toString().equals(quota.get("directory")))
        .mapToLong(quota -> (Long) Objects.requireNonNull(quota.get(what)))
        .findFirst()
        .orElseThrow();
  }

  /** The memory of all files in the directory, as one host sees it. */
  private long held(int host, String directory) throws IOException, InterruptedException {
    Path path = cluster.mnt(host).resolve(directory);
    String out = cluster.exec(host, "du", "-sB1", path).succeeded().out();
    return Long.parseLong(out.substring(0, out.indexOf('\t')));
  }

  private void fill(Path file) throws IOException {
    try (OutputStream out =
        Files.newOutputStream(file, StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
      while (true) {
        out.write(page);
      }
    }
  }

  private void assertFull(Path file) {
    assertThatThrownBy(() -> fill(file))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("quota exceeded");
  }

  @Test
  void theMemoryOfAllHostsTogetherIsLimited() throws Exception {
    Path here = limited("memory", "--bytes", "5M");
    Path there = cluster.mnt(2).resolve("memory");
    Files.write(there.resolve("b"), new byte[MIB]);
    assertFull(here.resolve("a"));
    assertFull(there.resolve("b"));
    assertThat(used(here, "bytes")).isEqualTo(5 * MIB).isEqualTo(held(2, "memory"));
    FileStore seen = Files.getFileStore(there.resolve("b"));
    assertThat(seen.getTotalSpace()).isEqualTo(5 * MIB);
    assertThat(seen.getUsableSpace()).isZero();
    Files.write(here.resolve("a"), new byte[0]);
    assertFull(there.resolve("b"));
    assertThat(held(1, "memory")).isEqualTo(5 * MIB);
    Files.delete(here.resolve("b"));
    assertThat(used(here, "bytes")).isZero();
  }

  @Test
  void theNumberOfFilesIsLimited() throws Exception {
    Path here = limited("files", "--files", "3");
    Path there = cluster.mnt(2).resolve("files");
    Files.createDirectory(here.resolve("a"));
    Files.createFile(there.resolve("a").resolve("b"));
    Files.createFile(here.resolve("c"));
    assertThatThrownBy(() -> Files.createFile(there.resolve("d")))
        .isInstanceOf(FileSystemException.class)
        .hasMessageContaining("quota exceeded");
    Files.move(there.resolve("a"), cluster.mnt(2).resolve("moved"));
    assertThat(used(here, "files")).isEqualTo(1);
  }

  /** What the killed node was allowed and did not use is given back when it is there again. */
  @Test
  void theUseIsRightAfterANodeWasKilled() throws Exception {
    Path here = limited("killed", "--bytes", "1G");
    OutputStream out = Files.newOutputStream(here.resolve("a"));
    out.write(new byte[20 * MIB + 1]);
    cluster.cluster("kill", 1).succeeded();
    assertThatThrownBy(out::close).isInstanceOf(IOException.class);
    cluster.cluster("start", 1).succeeded();
    await("the use is what the file holds", () -> used(here, "bytes") == held(2, "killed"));
    assertThat(held(1, "killed")).isGreaterThan(20 * MIB);
  }
}
