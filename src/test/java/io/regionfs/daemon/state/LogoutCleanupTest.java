package io.regionfs.daemon.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LogoutCleanupTest {
  /** Without a name, so that its number stands for it. */
  private static final int USER = 54_321;

  @TempDir private Path root = Path.of("");

  @BeforeEach
  void startLogind() throws IOException {
    Files.createDirectories(root.resolve("run/systemd/seats"));
    write("etc/systemd/logind.conf", "[Login]\n#RemoveIPC=yes\n");
  }

  private void write(String file, String text) throws IOException {
    Files.createDirectories(root.resolve(file).getParent());
    Files.writeString(root.resolve(file), text);
  }

  private String warning(int user, String directory) {
    return new LogoutCleanup(root, user).warning(Path.of(directory));
  }

  @Test
  void anOrdinaryUserIsWarnedWithTheCure() {
    assertThat(warning(USER, "/dev/shm")).contains("loginctl enable-linger 54321", "RemoveIPC=no");
    assertThat(warning(USER, "/dev/shm/mine")).isNotEmpty();
    assertThat(warning(USER, "/mnt/memory")).isEmpty();
    assertThat(warning(0, "/dev/shm")).isEmpty();
    assertThat(warning(999, "/dev/shm")).isEmpty();
  }

  @Test
  void aUserWhoLingersIsSpared() throws IOException {
    write("var/lib/systemd/linger/54321", "");
    assertThat(warning(USER, "/dev/shm")).isEmpty();
    assertThat(warning(USER, "/run/user/54321")).isEmpty();
  }

  @Test
  void withoutLogindNothingIsDeleted() throws IOException {
    Files.delete(root.resolve("run/systemd/seats"));
    assertThat(warning(USER, "/dev/shm")).isEmpty();
  }

  @Test
  void theLastSettingCounts() throws IOException {
    write("etc/systemd/logind.conf", "[Login]\nRemoveIPC = off\n");
    assertThat(warning(USER, "/dev/shm")).isEmpty();
    assertThat(warning(USER, "/run/user/54321")).contains("linger").doesNotContain("RemoveIPC");
    write("usr/lib/systemd/logind.conf.d/50-ipc.conf", "[Login]\nRemoveIPC=yes\n");
    assertThat(warning(USER, "/dev/shm")).isNotEmpty();
    write("etc/systemd/logind.conf.d/50-ipc.conf", "");
    assertThat(warning(USER, "/dev/shm")).isEmpty();
  }
}
