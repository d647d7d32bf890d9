package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MissingCommandTest {
  @TempDir private Path top = Path.of("");

  private int exitCode(String name, String searchPath) {
    return MissingCommand.of(name, searchPath, top.resolve("mount"))
        .map(MissingCommand::exitCode)
        .orElse(0);
  }

  @Test
  void theExitCodesAreThoseOfAShell() throws IOException {
    Files.createFile(top.resolve("sh"));
    assertThat(exitCode("sh", top + ":/bin")).isZero();
    assertThat(exitCode("sh", "" + top)).isEqualTo(126);
    assertThat(exitCode(top + "/train", "/bin")).isEqualTo(127);
    assertThat(exitCode("train", "" + top)).isEqualTo(127);
  }

  @Test
  void aProgramMayBeStagedIn() throws IOException {
    Files.createSymbolicLink(top.resolve("link"), Path.of("mount/bin"));
    assertThat(exitCode(top + "/mount/train", "/bin")).isZero();
    assertThat(exitCode(top + "/link/train", "/bin")).isZero();
    assertThat(exitCode("train", top + "/mount/bin")).isZero();
  }
}
