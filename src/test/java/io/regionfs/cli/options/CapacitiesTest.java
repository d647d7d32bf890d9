package io.regionfs.cli.options;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CapacitiesTest {
  @TempDir private Path root = Path.of("");

  @Test
  void aJobsLimitCountsIfItIsBelowTheHostsMemory() throws IOException {
    Files.createDirectories(root.resolve("proc/self"));
    Files.writeString(root.resolve("proc/meminfo"), "MemTotal:  8192 kB\nMemFree: 1 kB\n");
    assertThat(Capacities.memory(root)).isEqualTo(8 << 20);

    Path job = Files.createDirectories(root.resolve("sys/fs/cgroup/job"));
    Files.writeString(root.resolve("proc/self/cgroup"), "0::/job\n");
    Files.writeString(job.resolve("memory.current"), "0\n");
    Files.writeString(job.resolve("memory.stat"), "");
    Files.writeString(job.resolve("memory.max"), "1048576\n");
    assertThat(Capacities.memory(root)).isEqualTo(1 << 20);
    Files.writeString(job.resolve("memory.max"), "1073741824\n");
    assertThat(Capacities.memory(root)).isEqualTo(8 << 20);
  }

  @Test
  void aDirectoryThatIsStillToBeMadeHasTheFilesystemOfItsParent() throws IOException {
    assertThat(Capacities.filesystem(root.resolve("not/yet")))
        .isEqualTo(Files.getFileStore(root).getTotalSpace());
  }
}
