package io.regionfs.metadata.server.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LogDirectoryTest {
  @Test
  void eachStartKeepsOtherUsersOut(@TempDir Path state) throws IOException {
    Path log = state.resolve("log");
    for (int start = 0; start < 2; start++) {
      LogDirectory.claim(log, "cluster", 1);
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(log)))
          .isEqualTo("rwx------");
      Files.write(log.resolve(LogDirectory.VOTE), new byte[0]);
      Files.setPosixFilePermissions(log, PosixFilePermissions.fromString("rwxr-xr-x"));
    }
  }
}
