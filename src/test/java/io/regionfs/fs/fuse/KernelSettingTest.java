package io.regionfs.fs.fuse;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KernelSettingTest {
  @Test
  void allDigitsOfASysctlAreRead() throws IOException {
    Path setting = Path.of("/proc/sys/kernel/pid_max");
    Process cat = new ProcessBuilder("cat", setting.toString()).start();
    String shown = new String(cat.getInputStream().readAllBytes(), US_ASCII).strip();
    assertThat(KernelSetting.read(setting)).isGreaterThan(9).isEqualTo(Integer.parseInt(shown));
  }

  @Test
  void aSettingIsRaisedAndNeverLowered(@TempDir Path directory) throws IOException {
    Path setting = Files.writeString(directory.resolve("limit"), "256\n");
    assertThat(KernelSetting.raise(setting, 4096)).isTrue();
    assertThat(KernelSetting.raise(setting, 2304)).isFalse();
    assertThat(setting).hasContent("4096");
  }
}
