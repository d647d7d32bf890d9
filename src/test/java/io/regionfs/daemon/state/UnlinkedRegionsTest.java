package io.regionfs.daemon.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.memory.store.files.MemoryDirectory;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UnlinkedRegionsTest {
  @TempDir private Path base = Path.of("");

  private String openFiles() throws Exception {
    return new Shell(Map.of())
        .run(
            "find",
            "/proc/" + ProcessHandle.current().pid() + "/fd",
            "-lname",
            base.toRealPath() + "/*",
            "-printf",
            "%l\\n")
        .out();
  }

  @Test
  void allNamesGoBeforeTheLargestRegionsAreFreed() throws Exception {
    Path cluster = Files.createDirectory(base.resolve("cluster"));
    Path cached = Files.createDirectory(cluster.resolve(MemoryDirectory.CACHED));
    Files.createFile(cluster.resolve(MemoryDirectory.SLOTS));
    Files.createFile(cluster.resolve("notes"));
    Path foreign =
        Files.createFile(Files.createDirectory(base.resolve("other")).resolve("0000000000000007"));
    for (int i = 1; i <= 50; i++) {
      Files.write((i % 2 == 0 ? cluster : cached).resolve("%016d".formatted(i)), new byte[i]);
    }
    try (UnlinkedRegions regions = new UnlinkedRegions(2)) {
      regions.unlinkBelow(base);
      assertThat(cluster.toFile().list()).containsOnly("slots", "notes", "cached");
      assertThat(cached).isEmptyDirectory();
      assertThat(openFiles()).hasLineCount(2).contains("49 (deleted)", "50 (deleted)");
    }
    assertThat(openFiles()).isEmpty();
    assertThat(foreign).exists();
  }
}
