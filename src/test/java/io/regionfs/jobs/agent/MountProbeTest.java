package io.regionfs.jobs.agent;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MountProbeTest {
  @Test
  void onlyFilesThatAreNewerThanTheMountAreStrays(@TempDir Path mountPoint) throws IOException {
    MountProbe probe = new MountProbe(mountPoint);
    assertThat(probe.strays(null)).isEmpty();

    Path old = Files.createDirectory(mountPoint.resolve("checkpoints"));
    Files.setLastModifiedTime(old, FileTime.fromMillis(1000));
    FileTime mounted = FileTime.fromMillis(2000);
    assertThat(probe.strays(null)).contains(old.toString());
    assertThat(probe.strays(mounted)).isEmpty();

    Files.writeString(old.resolve("step1"), "weights");
    assertThat(probe.strays(mounted)).contains(old.toString());
  }
}
