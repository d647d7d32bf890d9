package io.regionfs.cli.lookup;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.mounts.MountTable;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ImpliedMountTest {
  @ParameterizedTest
  @CsvSource({
    "/a /b, /b, /a/work, /b",
    "/a /b, /b/, /home, /b",
    "/a /b, , /a/work, /a",
    "/a /b, '', /home, none",
    "/a, /outside/the/container, /home, none",
    "/a, /outside/the/container, /a, /a",
    "'', /of/the/job, /home, /of/the/job",
    "'', , /home, none"
  })
  void theVariableComesBeforeTheWorkingDirectory(
      String mounted, @Nullable String variable, Path workingDirectory, String expected) {
    StringBuilder table = new StringBuilder("1 0 8:1 / / rw - ext4 /dev/sda1 rw\n");
    for (String path : mounted.isEmpty() ? new String[0] : mounted.split(" ", -1)) {
      table.append("2 1 0:50 / %s rw - fuse.regionfs regionfs rw\n".formatted(path));
    }
    assertThat(
            ImpliedMount.of(MountTable.parse(table.toString()), variable, workingDirectory)
                .map(Path::toString)
                .orElse("none"))
        .isEqualTo(expected);
  }
}
