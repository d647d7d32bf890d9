package io.regionfs.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.net.s3.S3Server;
import io.regionfs.testing.cluster.FabricUnderTest;
import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** The examples of the help texts work as they are printed, on hosts that are namespaces. */
@SuppressWarnings("try") // an interrupt while the hosts are removed ends the test
class HelpExamplesIT {
  private static final Path SESSION =
      Shell.TOP.resolve("src/test/resources/io/regionfs/help-examples.txt");
  private static final Pattern STEP =
      Pattern.compile("(?<host>\\w+)(?: (?<how>\\w+))?\\$ (?<command>.+)");
  private static final String EXPECTATION = "#=> ";

  @Test
  void theSessionHasEveryExample() throws IOException {
    List<String> commands =
        Files.readAllLines(SESSION).stream()
            .map(STEP::matcher)
            .filter(Matcher::matches)
            .map(step -> step.group("command"))
            .toList();
    assertThat(examplesOf(Main.commandLine()))
        .contains(
            "regionfs cache list --json /mnt/regions", "none /mnt/regions regionfs defaults 0 0")
        .allMatch(commands::contains, "is a line of " + SESSION);
  }

  /** The indented lines below a heading of examples, without the remarks beside them. */
  private static List<String> examplesOf(CommandLine command) {
    String help =
        command
            .setUsageHelpAutoWidth(false)
            .setUsageHelpWidth(200)
            .getUsageMessage(CommandLine.Help.Ansi.OFF);
    List<String> examples = new ArrayList<>();
    help.replaceAll("\\\\\n +", "")
        .lines()
        .dropWhile(line -> !line.matches("Example.*:|.* run:|  regionfs .*"))
        .filter(line -> line.startsWith("  ") && !line.endsWith(":"))
        .map(String::strip)
        .map(line -> line.endsWith(" 0 0") ? line.replaceAll(" +", " ") : line.split("  ", 2)[0])
        .forEach(examples::add);
    command.getSubcommands().values().forEach(child -> examples.addAll(examplesOf(child)));
    return examples;
  }

  @Test
  @Tag("full")
  void theSessionSucceeds() throws Exception {
    assumeThat(FabricUnderTest.isRdma()).as("the hosts have RDMA devices").isFalse();
    for (String program :
        List.of("bin/zsh", "bin/fish", "bin/zstd", "sbin/slurmd", "sbin/slurmctld")) {
      assumeThat(Path.of("/usr", program)).as(program + " is installed").exists();
    }
    try (SshHosts hosts = new SshHosts(2)) {
      hosts.startSlurm();
      String output = "";
      for (String line : Files.readAllLines(SESSION)) {
        if (line.startsWith(EXPECTATION)) {
          assertThat(output).contains(line.substring(EXPECTATION.length()));
        } else if (!line.isEmpty() && !line.startsWith("#")) {
          output = run(line, hosts);
        }
      }
    }
  }

  private static String run(String line, SshHosts hosts) throws Exception {
    Matcher step = STEP.matcher(line);
    assertThat(step.matches()).as(line).isTrue();
    String how = step.group("how") == null ? "eval" : step.group("how");
    Shell.Result result =
        hosts.on(
            step.group("host"),
            String.join(
                "\n",
                "exec 2>&1; set -e -o pipefail",
                ShellQuoting.command("source", SESSION.resolveSibling("help-examples.sh")),
                S3Server.shellFunctions(),
                ShellQuoting.command(how, onSmallHosts(step.group("command")))));
    assertThat(result.exit()).as("%s%n%s", line, result.out()).isZero();
    return result.out();
  }

  /** The two hosts share this machine's memory, processors and root directory. */
  private static String onSmallHosts(String command) {
    return command
        .replace("[01-08]", "[01-01]")
        .replace("gpu09", "gpu02")
        .replace("gpu1,gpu2", "alpha,beta")
        .replace("alice", "guest")
        .replace(" -d 10 ", " -d 1 ")
        .replace(" bench ", " bench --seconds 1 --size 4M ")
        .replaceAll("(memory[ =]\\d+)G", "$1M")
        .replaceAll("(memory) \\d+%", "$1 1%")
        .replaceAll(" /(nfs|backup|local)\\b", " ~/$1")
        .replace(" /etc/", " /run/");
  }
}
