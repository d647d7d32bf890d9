package io.regionfs.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ArgumentFileTest {
  @TempDir private Path directory = Path.of("");

  private List<String> read(String text, Charset encoding) throws IOException {
    Path file = Files.write(directory.resolve("x.conf"), text.getBytes(encoding));
    return expand("mount", "@" + file);
  }

  /** The words after the command. */
  private static List<String> expand(String... given) {
    List<String> words = new Arguments(Main.commandLine(given), List.of(given)).words();
    return words.subList(1, words.size());
  }

  private List<String> read(String text) throws IOException {
    return read(text, StandardCharsets.UTF_8);
  }

  @Test
  void anyEditorMayHaveSavedIt() throws IOException {
    for (Charset encoding :
        List.of(StandardCharsets.UTF_8, StandardCharsets.UTF_16LE, StandardCharsets.UTF_16BE)) {
      for (String end : List.of("\n", "\r\n", "\r")) {
        assertThat(
                read(
                    "\ufeff# it's mine\n/mnt/größe\n--memory\u00a08G".replace("\n", end), encoding))
            .containsExactly("/mnt/größe", "--memory", "8G");
      }
    }
    assertThat(read("# größe\n/mnt", StandardCharsets.ISO_8859_1)).containsExactly("/mnt");
  }

  @Test
  void wordsAreSplitAsByAShell() throws IOException {
    assertThat(read("/mnt/d#1 # one\n--memory=\"8 G\" \\\n --name = 'a#b' \"\\\"\" a\\b ''"))
        .containsExactly("/mnt/d#1", "--memory=8 G", "--name", "a#b", "\"", "a\\b", "");
  }

  @Test
  void aMountOptionKeepsTheQuotesAroundItsCommas() throws IOException {
    assertThat(read("-o meta=\"a,b\",ro\n-o \"ro,soft\"\n-o='ro,soft'"))
        .containsExactly("-o", "meta=\"a,b\",ro", "-o", "ro,soft", "-o=ro,soft");
  }

  @Test
  void whatIsWrongIsNamedWithItsLine() {
    assertThatThrownBy(() -> read("/mnt\n--name \"a\n--memory 8G"))
        .hasMessageContainingAll("line 2 of", "x.conf", "not closed");
    assertThatThrownBy(() -> read("--name=“a”")).hasMessageContaining("typographic quote");
    assertThatThrownBy(() -> read("/mnt/größe", StandardCharsets.ISO_8859_1))
        .hasMessageContaining("not UTF-8");
    assertThatThrownBy(() -> read("/mnt", StandardCharsets.UTF_16LE))
        .hasMessageContaining("not UTF-8");
    assertThatThrownBy(() -> read("@" + directory.resolve("x.conf")))
        .hasMessageContaining("includes itself");
  }

  @Test
  void otherArgumentsWithAnAtSignStay() {
    assertThat(expand("seal", "@types", "@src", "@@/a", "--", "@/b"))
        .containsExactly("@types", "@src", "@/a", "--", "@/b");
  }

  @Test
  void aLineMayBeASetting() throws IOException {
    for (String line :
        List.of(
            "memory = 64M",
            "memory=64M",
            "Memory =64 M # all",
            "memory= '64M'",
            "memory: 64M",
            "memory\t64M")) {
      assertThat(read(line + "\n/mnt")).as(line).containsExactly("--memory=64M", "/mnt");
    }
    assertThat(read("meta = a, b\nstate_dir = '/a b' -f\nreplicas = 2\nname =\n/mnt"))
        .containsExactly(
            "--meta=a,b", "--state-dir=/a b", "-f", "-o=replicas=2", "--name=", "/mnt");
  }

  @Test
  void valuesAndPathsAreNoSettings() throws IOException {
    assertThat(read("-o\nmemory=1G,ro\nmemory\n--\nname=a"))
        .containsExactly("-o", "memory=1G,ro", "memory", "--", "name=a");
  }

  @Test
  void aSwitchNeedsNoValue() throws IOException {
    assertThat(read("encrypt\nForeground # for systemd\nallow_other\nro\nreplicas 2\nregions"))
        .containsExactly(
            "--encrypt", "--foreground", "-o=allow_other", "-o=ro", "-o=replicas=2", "regions");
    assertThat(read("--name\nencrypt\n./ro")).containsExactly("--name", "encrypt", "./ro");
  }

  @Test
  void aBackslashEscapesAsInAShell() throws IOException {
    assertThat(read("my\\ dir\nstate_dir = /ann\\'s\\ \\(1\\)\n--name \\#1\\\n  -f"))
        .containsExactly("my dir", "--state-dir=/ann's (1)", "--name", "#1", "-f");
  }
}
