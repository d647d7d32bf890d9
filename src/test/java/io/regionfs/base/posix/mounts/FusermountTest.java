package io.regionfs.base.posix.mounts;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FusermountTest {
  @Test
  void libfuseRunsTheSystemsProgramIfThereIsOne(@TempDir Path root) throws IOException {
    Map<String, String> environment = Map.of("PATH", "/opt");
    Path other = program(root.resolve("opt/fusermount3"));
    assertThat(Fusermount.ofLibfuse(root, environment)).contains(other);
    Path system = program(root.resolve("usr/bin/fusermount"));
    assertThat(Fusermount.ofLibfuse(root, environment)).contains(system);
  }

  private static Path program(Path file) throws IOException {
    Files.createDirectories(file.getParent());
    assertThat(Files.createFile(file).toFile().setExecutable(true)).isTrue();
    return file;
  }
}
