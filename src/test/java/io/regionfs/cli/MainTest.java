package io.regionfs.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.cli.help.NamedCommand;
import io.regionfs.cli.mount.Remount;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.options.MountFlags;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.Model.CommandSpec;

class MainTest {
  private final StringWriter out = new StringWriter();
  private final StringWriter err = new StringWriter();

  @TempDir private Path directory = Path.of("");

  private int run(String... arguments) {
    CommandLine line = Main.commandLine();
    line.setOut(new PrintWriter(out, true));
    line.setErr(new PrintWriter(err, true));
    return Main.execute(line, arguments);
  }

  @Test
  void helpAndVersionAreAnswers() {
    assertThat(run("--help")).isZero();
    assertThat(out.toString()).contains("mount", "umount", "status", "doctor", "Exit codes");
    assertThat(run("--version")).isZero();
    assertThat(run("help", "umount")).isZero();
    assertThat(run("umount", "--help")).isZero();
    assertThat(run("completion")).isZero();
    assertThat(out.toString()).contains("complete -F");
    assertThat(err.toString()).isEmpty();
  }

  @Test
  void everyCommandIsInTheCompletionsAndHasAManualPage() throws IOException {
    assertThat(run("man-pages", directory.toString())).isZero();
    for (NamedCommand command : NamedCommand.allOf(Main.commandLine())) {
      String name = String.join("-", command.words());
      if (!command.isHelp() && !name.isEmpty()) {
        Path page = directory.resolve("man1/regionfs-" + name + ".1");
        assertThat(page).content().contains(".SH \"NAME\"", ".SH \"OPTIONS\"", "\\-\\-help");
      }
    }
    for (String shell : List.of("bash", "zsh", "fish")) {
      out.getBuffer().setLength(0);
      assertThat(run("completion", shell)).isZero();
      for (NamedCommand command : NamedCommand.allOf(Main.commandLine())) {
        assertThat(out.toString()).contains(command.name());
      }
    }
    assertThat(directory.resolve("man8/mount.regionfs.8")).content().contains("_netdev");
  }

  @Test
  void aCommandsLongOptionsMayStandInFstab() {
    // The name is what is wrong with the line, so it has been understood as --name.
    for (String options :
        new String[] {
          "ro,name=a b",
          "name=a b,memory=1G",
          "memory=1G, name=a b",
          "memory=1Gi,state_dir=/x,allow-other,name=a b"
        }) {
      err.getBuffer().setLength(0);
      assertThat(run("mount.regionfs", "none", directory.toString(), "-o", options)).isEqualTo(2);
      assertThat(err.toString()).contains("'a b' is not a name");
    }
    err.getBuffer().setLength(0);
    assertThat(run("mount.regionfs", "none", directory.toString(), "-o", "in-background"))
        .isEqualTo(2);
    assertThat(err.toString()).contains("unknown mount option 'in-background'");
    assertThat(run("mount.regionfs", "none", directory.toString(), "-f", "-o", "rw")).isZero();
  }

  @Test
  void aWrongCommandLineIsSaidInOneLine() {
    for (String[] wrong :
        new String[][] {{}, {"mout"}, {"umount"}, {"status", "--jsno"}, {"umount", "a", "b"}}) {
      err.getBuffer().setLength(0);
      assertThat(run(wrong)).as(String.join(" ", wrong)).isEqualTo(2);
      assertThat(err.toString().lines()).hasSize(1);
      assertThat(err.toString()).contains("--help");
    }
  }

  @Test
  void whatWasMeantIsGuessed() {
    assertThat(run("mout", "x")).isEqualTo(2);
    assertThat(err.toString()).contains("unknown command mout; did you mean", "mount");
    assertThat(run("status", "--jsno")).isEqualTo(2);
    assertThat(err.toString()).contains("unknown option --jsno");
    assertThat(run("umount", "a", "b")).isEqualTo(2);
    assertThat(err.toString()).contains("one argument too many: b");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          run /m --writable -- true        | --cache-writable
          run /m --writable-cache -- true  | --cache-writable
          run /m --cache-write -- true     | --cache-writable
          run /m --cache_writeable -- true | --cache-writable
          cache add --cache-writable /a /b | --writable
          persist /a /b --persist-marker=x | --marker
          status --jsno                    | --json
          status -json                     | --json
          status --verb                    | --verbose
          mount /m --mem=4G                | --memory
          mount /m --memory-directory=/a   | --memory-dir
          mount /m --secret=/a             | --secret-file
          mount /m --allow-other           | -o allow_other
          up /m --noatime                  | -o noatime
          mount /m -o alow_other           | allow_other
          mount /m -o ro,timeout           | timeout=
          mount /m -o memroy=4G            | memory
          mount /m -o no_cache             | nocache
          unmount /m                       | umount
          stat                             | status
          help mout                        | mount
          cache-add /a /b                  | cache add
          cache lsit                       | list
          forget a                         | host forget
          status --quickly                 |
          mount /m --no-encrypt            |
          mount /m --in-backgroun          |
          mount /m -o big_writes           |
          xyz                              |
          """)
  void aNearMissGetsAHint(String line, @Nullable String meant) {
    assertThat(run(line.split(" "))).isEqualTo(2);
    if (meant == null) {
      assertThat(err.toString()).contains("unknown").doesNotContain("did you mean");
    } else {
      assertThat(err.toString()).contains("; did you mean " + meant + "?");
    }
  }

  @Test
  void theHintsKnowEachMountOptionOfTheHelp() {
    assertThat(run("mount", "--help")).isZero();
    String table = out.toString().replaceFirst("(?s).*Mount options for -o:(.*)@FILE.*", "$1");
    List<String> named =
        Pattern.compile("(?m)(?<=^  )\\S.*?(?=  )")
            .matcher(table)
            .results()
            .flatMap(row -> Stream.of(row.group().split(", ")))
            .map(option -> option.replaceAll("(?<==).*|[\\[\\]]", ""))
            .filter(option -> !option.equals("size=")) // another name of a long option
            .toList();
    assertThat(named).hasSizeGreaterThan(20).isSubsetOf(MountFlags.NAMES);
  }

  @Test
  void whatCannotBeDoneIsSaidInOneLine() {
    assertThat(run("umount", directory.toString())).isEqualTo(1);
    assertThat(err.toString().lines()).hasSize(1);
    assertThat(err.toString()).startsWith("regionfs umount: " + directory);
    err.getBuffer().setLength(0);
    assertThat(run("region", directory.resolve("missing").toString())).isEqualTo(1);
    assertThat(err.toString()).contains("no such file");
  }

  @Test
  void doctorAnswersInJson() {
    assertThat(run("doctor", "--json")).isBetween(0, 1);
    assertThat(Json.parseObject(out.toString().strip())).containsKeys("usable", "checks");
  }

  @Test
  void doctorChecksTheOptionsOfAMount() {
    assertThat(run("doctor", "--listen", "192.0.2.1")).isEqualTo(1);
    assertThat(out.toString()).contains("192.0.2.1 is not an address of this host");
    assertThat(err.toString()).contains("a mount would fail here");
    assertThat(run("doctor", "--rdma-device", "nothing")).isEqualTo(1);
    assertThat(out.toString()).contains("fail  fabric", "no RDMA device");
    assertThat(run("doctor", "--listen", "0.0.0.0")).isEqualTo(2);
  }

  @Test
  void filesOfArgumentsAreReadButPathsAreNot() throws IOException {
    Path file = Files.writeString(directory.resolve("note"), "--help");
    assertThat(run("mount", "@" + file)).isZero();
    assertThat(run("meta", "@" + file)).isZero();
    assertThat(run("meta", "status", "@" + file)).isZero();
    assertThat(run("region", "@src")).isEqualTo(1);
    assertThat(err.toString()).contains("@src");
    assertThat(run("mount", "@" + file + ".conf")).isEqualTo(2);
    assertThat(err.toString()).contains("cannot read the arguments in " + file + ".conf");
  }

  @Test
  void aSwitchTakesTheSameWordsAsAVariable() {
    assertThat(run("mount", directory.toString(), "-o", "read-only-host=Yes")).isEqualTo(2);
    assertThat(err.toString()).contains("a read-only host has no files of its own");
    assertThat(run("mount", directory.toString(), "--encrypt=maybe")).isEqualTo(2);
    assertThat(err.toString()).contains("'maybe' is not yes or no");
  }

  @Test
  void helpListsEveryCommandOnceUnderItsTask() {
    assertThat(run("help")).isZero();
    assertThat(out.toString())
        .containsSubsequence("Start and stop:", "  mount ", "Watch the cluster:", "  status ")
        .doesNotContain("man-pages");
    for (NamedCommand command : NamedCommand.allOf(Main.commandLine()).get(0).children()) {
      assertThat(out.toString()).containsOnlyOnce("\n  " + command.name() + " ");
    }
    out.getBuffer().setLength(0);
    assertThat(run("help", "quota")).isZero();
    assertThat(out.toString()).contains("  list ");
  }

  @Test
  void memoryMayBeAPercentage() {
    // The name is read after the size.
    assertThat(run("mount", directory.toString(), "-o", "memory=50%,name=a b")).isEqualTo(2);
    assertThat(err.toString()).contains("'a b' is not a name");
    assertThat(run("mount", directory.toString(), "--memory", "150%")).isEqualTo(2);
    assertThat(err.toString()).contains("'150%' is not a size above 0% and up to 100%");
  }

  @Test
  void everyCommandThatReportsHasJsonAndTakesADirectory() {
    List<String> reporting =
        List.of(
            "status",
            "top",
            "host list",
            "region",
            "du",
            "quota list",
            "quota check",
            "move",
            "drain",
            "balance",
            "check",
            "find",
            "save",
            "load",
            "bench",
            "meta status");
    for (NamedCommand command : NamedCommand.allOf(Main.commandLine())) {
      String name = String.join(" ", command.words());
      CommandSpec spec = command.command().getCommandSpec();
      if (reporting.contains(name)) {
        assertThat(spec.findOption("--json")).as(name).isNotNull();
      }
      if (reporting.contains(name) || name.matches("(meta|host|quota) .*")) {
        assertThat(spec.positionalParameters())
            .as(name)
            .anyMatch(one -> one.paramLabel().matches("DIR|PATH|FILE"));
      }
    }
  }

  @Test
  void helpFits80Columns() {
    for (NamedCommand command : NamedCommand.allOf(Main.commandLine())) {
      String help = command.command().setUsageHelpAutoWidth(false).getUsageMessage(Ansi.OFF);
      assertThat(help.lines()).as(command.name()).allMatch(line -> line.length() <= 80);
    }
    assertThat(run("mount", "--help")).isZero();
    assertThat(out.toString()).contains("50%", "timeout=SECONDS");
  }

  @Test
  void whatIsWrongInAFileOfArgumentsIsNamedWithItsLine() throws IOException {
    Path file = directory.resolve("x.conf");
    for (String wrong :
        List.of(
            "memory = lots",
            "--memory 64",
            "memory =",
            "memroy = 64M",
            "--memroy 64M",
            "[mount]",
            "pin = maybe",
            "--listen 127.0.0.1:99999",
            "-o ro,replicas=9",
            "--name")) {
      Files.write(file, List.of(directory.toString(), "# a comment", wrong, "--read-only-host=no"));
      err.getBuffer().setLength(0);
      assertThat(run("mount", "@" + file)).as(wrong).isEqualTo(2);
      assertThat(err.toString()).as(wrong).startsWith("regionfs mount: line 3 of " + file + ": ");
    }
  }

  @Test
  void aSizeAndASourceMayBeWrittenAsForTmpfsAndNfs() {
    String mountPoint = directory.toString();
    assertThat(
            Remount.parse(
                List.of("mount", mountPoint, "-o", "size=64m", "--meta=127.0.0.1:7:/,[::1]:/")))
        .isEqualTo(
            Remount.parse(List.of("mount", mountPoint, "--memory=64M", "--meta=127.0.0.1:7,::1")));
    assertThat(run("mount.regionfs", "127.0.0.1:/export", mountPoint)).isEqualTo(2);
    assertThat(err.toString()).contains("names a directory", "mount --bind");
  }
}
