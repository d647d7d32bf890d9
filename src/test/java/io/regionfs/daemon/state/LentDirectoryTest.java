package io.regionfs.daemon.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class LentDirectoryTest {
  @Test
  void aMemoryDirectoryThatIsNoTmpfsIsWarnedOf() throws IOException {
    assertThat(LentDirectory.warningOfDisk(Path.of("/dev/shm"))).isEmpty();
    assertThat(LentDirectory.warningOfDisk(Path.of("/proc")))
        .contains("/proc is on proc", "--memory-dir on a tmpfs");
  }
}
