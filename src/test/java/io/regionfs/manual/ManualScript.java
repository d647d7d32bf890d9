package io.regionfs.manual;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The commands below one heading of the manual: those in blocks that are fenced as "sh". A line
 * "#=> TEXT" demands the text in the output since the last such line.
 */
public record ManualScript(String heading, List<String> lines) {
  private static final String EXPECTATION = "#=> ";
  private static final String SEPARATOR = "-- end of the output to check --";

  /** The sections of the page that have commands. */
  public static List<ManualScript> of(String page) throws IOException {
    List<ManualScript> scripts = new ArrayList<>();
    String fence = "";
    for (String line : Files.readAllLines(Shell.TOP.resolve(page))) {
      if (line.startsWith("```")) {
        fence = fence.isEmpty() ? line : "";
      } else if (fence.equals("```sh")) {
        scripts.getLast().lines().add(line);
      } else if (fence.isEmpty() && line.matches("##? .*")) {
        scripts.add(new ManualScript(line.replaceFirst("#+ ", ""), new ArrayList<>()));
      }
    }
    scripts.removeIf(script -> script.lines().isEmpty());
    assertThat(scripts).as("commands in " + page).isNotEmpty();
    return scripts;
  }

  ManualScript withLines(List<String> others) {
    return new ManualScript(heading, others);
  }

  public ManualScript replacing(String text, String replacement) {
    return withLines(lines.stream().map(line -> line.replace(text, replacement)).toList());
  }

  /** Runs lines of bash where they find what the manual takes for granted, such as regionfs. */
  public interface Terminal {
    Shell.Result run(String script) throws IOException, InterruptedException;
  }

  /**
   * Runs the commands on this machine.
   *
   * @param prelude lines that make the shell a {@link Terminal}
   */
  public void run(Shell shell, Path directory, String prelude)
      throws IOException, InterruptedException {
    run(script -> shell.run("bash", "-c", "cd \"$0\"\n" + prelude + "\n" + script, directory));
  }

  /** Runs the commands in one shell, which stops at the first that fails. */
  public void run(Terminal terminal) throws IOException, InterruptedException {
    StringBuilder script = new StringBuilder("exec 2>&1; set -e -o pipefail\n");
    List<String> expected = new ArrayList<>();
    for (String line : lines) {
      if (line.startsWith(EXPECTATION)) {
        expected.add(line.substring(EXPECTATION.length()));
        script.append("echo '" + SEPARATOR + "'\n");
      } else {
        script.append(line).append('\n');
      }
    }
    Shell.Result result = terminal.run(script.toString());
    assertThat(result.exit()).as("exit code of '%s': %s", heading, result.out()).isZero();
    String[] outputs = result.out().split(SEPARATOR, -1);
    for (int i = 0; i < expected.size(); i++) {
      assertThat(outputs[i]).as(heading).contains(expected.get(i));
    }
  }
}
