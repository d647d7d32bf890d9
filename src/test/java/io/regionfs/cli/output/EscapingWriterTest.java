package io.regionfs.cli.output;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.daemon.admin.Json;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;

class EscapingWriterTest {
  private final StringWriter screen = new StringWriter();
  private final PrintWriter out = new EscapingWriter(screen);

  @Test
  void aNameForgesNoRow() {
    out.printf("%3d %s%n", 7, Path.of("a\n  8 b"));
    out.println("\033]0;title\007");
    assertThat(screen).hasToString("  7 a\\n  8 b\n\\u001b]0;title\\u0007\n");
  }

  @Test
  void jsonKeepsItsMeaning() {
    String name = "a\\\n" + new String(new int[] {0x7f, 0x9b, 0x202e, 0xe0041}, 0, 4);
    out.println(Json.write(Map.of("name", name)));
    assertThat(screen.toString()).matches("[ -~]*\n");
    assertThat(Json.parseObject(screen.toString())).containsEntry("name", name);
  }
}
