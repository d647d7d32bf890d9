package io.regionfs.fs.fuse.cache.pages;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.LibC;
import io.regionfs.fs.fuse.FileUser;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A user's node cannot see whether a program truncates, or the kernel undoes a failed write. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class UntracedWritesIT extends SharedCluster {
  private static final String EIO = "-5";
  private static final String DONE = "None";

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUser(2, "after-6.8");
  }

  private FileUser openOnOtherHost(Path file, boolean direct) throws Exception {
    return new FileUser(
        cluster.mnt(2).resolve(file.getFileName()), LibC.O_RDWR | (direct ? LibC.O_DIRECT : 0));
  }

  @ParameterizedTest
  @CsvSource({
    "aio-fault 100,true,-14",
    "aio-fault 100,false,-14",
    "aio 140737488355328,true,-27",
    "aio 140737488355328,false,-27"
  })
  void failedWritesLeaveAnotherHostsAppends(String write, boolean direct, String error)
      throws Exception {
    Path file = Files.writeString(cluster.mnt(1).resolve(write + direct), "here");
    // Beside another host's writer, the descriptor is not cached.
    try (OutputStream appender = Files.newOutputStream(file, StandardOpenOption.APPEND);
        FileUser user = openOnOtherHost(file, direct)) {
      for (int appends = 1; appends <= 3; appends++) {
        appender.write('+');
        for (int i = 0; i < appends; i++) {
          assertThat(user.ask(write)).isEqualTo(error);
        }
        assertThat(file).hasContent("here" + "+".repeat(appends));
      }
      assertThat(user.ask("truncate 2")).isEqualTo(DONE);
      assertThat(file).hasContent("he");
    }
  }

  @Test
  void anUncachedDescriptorTruncatesToAnOutdatedSizeAtOnce() throws Exception {
    Path file = Files.writeString(cluster.mnt(1).resolve("uncached"), "here");
    try (OutputStream appender = Files.newOutputStream(file, StandardOpenOption.APPEND);
        FileUser user = openOnOtherHost(file, false)) {
      for (int round = 0; round < 3; round++) {
        appender.write('+');
        assertThat(user.ask("truncate 4")).isEqualTo(DONE);
        assertThat(file).hasContent("here");
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"he", "here and there"})
  void aRefusedTruncationCanBeRepeated(String changed) throws Exception {
    Path file = Files.writeString(cluster.mnt(1).resolve(changed), "here");
    try (FileUser user = openOnOtherHost(file, true)) {
      Files.writeString(file, changed);
      assertThat(user.ask("truncate 4")).isEqualTo(EIO);
      assertThat(file).hasContent(changed);
      assertThat(user.ask("truncate 4")).isEqualTo(DONE);
      assertThat(file).hasSize(4);
    }
    try (FileUser plain = openOnOtherHost(file, false)) {
      Files.writeString(file, changed);
      assertThat(plain.ask("truncate 4")).isEqualTo(DONE);
      assertThat(file).hasSize(4);
    }
  }
}
