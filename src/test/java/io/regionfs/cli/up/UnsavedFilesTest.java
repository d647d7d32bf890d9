package io.regionfs.cli.up;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.RawNames;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UnsavedFilesTest {
  private final Path mount;
  private final UnsavedFiles unsaved;

  /** One file was staged in, and one loaded. */
  UnsavedFilesTest(@TempDir Path mount) throws Exception {
    this.mount = mount;
    write("input/data", 10);
    Instant start = write("out/checkpoints/loaded", 10).plusNanos(1);
    String mail = ".regionfs-persist-00000000c0ffee00/00000000c0ffee01.copier";
    Polling.await("the clock of files", () -> write(mail, 1).isAfter(start));
    unsaved = new UnsavedFiles(mount, List.of(mount.resolve("out/checkpoints")), start, true);
  }

  private Instant write(String name, int bytes) throws IOException {
    Files.createDirectories(mount.resolve(name).resolveSibling(""));
    return AtSyscalls.stat(RawNames.of(Files.write(mount.resolve(name), new byte[bytes])))
        .changed();
  }

  @Test
  void filesBesideAnIdlePersistedDirectoryAreNamedLargestFirst() throws Exception {
    assertThat(unsaved.warning(Optional.empty())).isEmpty();
    write("log", 1);
    write("out/checkpoint/1/shard", 8192);
    write("results/table", 1);
    assertThat(unsaved.warning(Optional.of(mount.resolve("results"))).orElseThrow())
        .containsSubsequence("out/checkpoint (1 file, 8", "/log (1 file")
        .doesNotContain("input", "results", "regionfs-persist");
    assertThat(unsaved.warning(Optional.of(mount))).as("all is staged out").isEmpty();
  }

  @Test
  void scratchFilesOfAJobThatHasSavedAreNotNamed() throws Exception {
    write("scratch", 8192);
    write("out/checkpoints/1/shard", 10);
    assertThat(unsaved.warning(Optional.empty())).isEmpty();
  }
}
