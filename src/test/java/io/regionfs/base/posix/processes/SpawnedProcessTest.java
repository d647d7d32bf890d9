package io.regionfs.base.posix.processes;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SpawnedProcessTest {
  @Test
  void aChildEntersItsDirectoryWithExactlyItsEnvironment(@TempDir Path top) throws Exception {
    Path directory = Files.createDirectory(top.resolve("a=b c"));
    Files.createSymbolicLink(directory.resolve("not=assigned"), Path.of("/bin/cp"));
    Inheritance inherited =
        new Inheritance(List.of("PATH=/nowhere", "odd.name=1"), Set.of(), 0, 0, "256");

    SpawnedProcess child =
        SpawnedProcess.start(
            List.of("./not=assigned", "/proc/self/environ", "seen"),
            inherited,
            Optional.of(directory));

    assertThat(child.exitCode().get(1, TimeUnit.MINUTES)).isZero();
    assertThat(directory.resolve("seen")).hasContent("PATH=/nowhere\0odd.name=1\0");
  }
}
