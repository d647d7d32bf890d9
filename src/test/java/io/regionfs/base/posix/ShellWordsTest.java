package io.regionfs.base.posix;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;

class ShellWordsTest {
  @Test
  void aShellReadsThemBack() throws Exception {
    List<String> words =
        List.of("/mnt/a b", "it's", "", "$HOME;ls", "~", "#x", "ä\n*", "/plain-1.2");
    String command = ShellWords.command("printf", "%s\\0", ShellWords.class.getSimpleName());
    assertThat(command).isEqualTo("printf '%s\\0' ShellWords");
    Process shell =
        new ProcessBuilder("bash", "-c", "printf '%s\\0' " + ShellWords.command(words.toArray()))
            .start();
    String read = new String(shell.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(read.split("\0", -1)).startsWith(words.toArray(String[]::new));
    assertThat(ShellWords.quote("/plain-1.2")).isEqualTo("/plain-1.2");
  }
}
