package io.regionfs.base.posix;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TerminalTextTest {
  @ParameterizedTest
  @ValueSource(ints = {0, 7, 0x1b, 0x7f, 0x85, 0x9b, 0x200b, 0x2028, 0x202e, 0x2066, 0xd800})
  void whatATerminalObeysOrHidesIsShownAsItsNumber(int character) {
    String shown = TerminalText.escape("a" + Character.toString(character) + "b");
    assertThat(shown).isEqualTo("a\\u%04xb".formatted(character));
    assertThat(TerminalText.escape(shown)).isEqualTo(shown);
  }

  @Test
  void namesInAnyScriptStay() {
    String joined = "👩" + Character.toString(0x200d) + "🔬";
    String text = "Grüße 東京 שלום a\\b " + joined;
    assertThat(TerminalText.escape(text)).isEqualTo(text);
  }

  @Test
  void bytesThatAreNoTextAreShownAsTheirNumbers() {
    byte[] name = {'a', (byte) 0x9b, (byte) 0xc3, (byte) 0xa4, '\n', (byte) 0xc3};
    assertThat(TerminalText.escapeBytes(name)).isEqualTo("a\\x9bä\\n\\xc3");
  }

  @Test
  void aSuggestedCommandIsPlainTextAndNamesTheRightFile() throws IOException {
    String name = "it's\n\033[2J\\n ä" + Character.toString(0x202e) + "7";
    String command = ShellQuoting.command("printf", "%s", name);
    assertThat(TerminalText.escape(command)).isEqualTo(command);
    Process shell = new ProcessBuilder("bash", "-c", command).start();
    assertThat(new String(shell.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
        .isEqualTo(name);
  }
}
