package io.regionfs.base.posix;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;

class ShellQuotingTest {
  @Test
  void aShellReadsThemBack() throws Exception {
    List<String> words =
        List.of("/mnt/a b", "it's", "", "$HOME;ls", "~", "#x", "ä\n*", "/plain-1.2");
    String command = ShellQuoting.command("printf", "%s\\0", ShellQuoting.class.getSimpleName());
    assertThat(command).isEqualTo("printf '%s\\0' ShellQuoting");
    Process shell =
        new ProcessBuilder("bash", "-c", "printf '%s\\0' " + ShellQuoting.command(words.toArray()))
            .start();
    String read = new String(shell.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(read.split("\0", -1)).startsWith(words.toArray(String[]::new));
    assertThat(ShellQuoting.quote("/plain-1.2")).isEqualTo("/plain-1.2");
  }
}
