package io.regionfs.cli.up.agent;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class WorkDirectoryTest {
  @Test
  void theUnsyncedStateOfAReplicaEndsWithAReboot(@TempDir Path path) throws IOException {
    WorkDirectory work = new WorkDirectory(path);
    Files.createDirectory(work.replica());
    assertThat(work.hasReplica()).as("of a version that syncs").isTrue();
    work.noteBoot();
    assertThat(work.hasReplica()).isTrue();

    Files.writeString(path.resolve("boot"), "an earlier boot");
    assertThat(work.hasReplica()).isFalse();

    work.clear();
    assertThat(path).isEmptyDirectory();
  }
}
