package io.regionfs.chaos;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * Has the cluster compare what it keeps twice. It may be behind after a fault, so a command is
 * repeated until it can compare. A difference is never tried again.
 */
final class Audit {
  private static final Duration CATCH_UP = Duration.ofSeconds(30);
  private static final String LOST = ": lost";

  private final Cluster cluster;
  private final Processes processes;
  private final Report report;

  Audit(Cluster cluster, Processes processes, Report report) {
    this.cluster = cluster;
    this.processes = processes;
    this.report = report;
  }

  /** Whether all files have all their copies, and these are equal, or the round excuses it. */
  boolean copies(Round round) throws IOException, InterruptedException {
    return run("different, being rebuilt", text -> round.excusesLossOf(onlyLost(text)), "check");
  }

  /** The lost files in the output of {@code check}; empty if it names other trouble too. */
  private static List<Path> onlyLost(String output) {
    List<String> problems = output.lines().filter(line -> line.startsWith("/")).toList();
    return output.endsWith(" with replicas")
            && problems.stream().allMatch(line -> line.endsWith(LOST))
        ? problems.stream().map(line -> Path.of(line.replace(LOST, ""))).toList()
        : List.of();
  }

  void replicas() throws IOException, InterruptedException {
    run("DIFFERENT", text -> false, "meta", "status", "--verify");
  }

  void quotas() throws IOException, InterruptedException {
    run("counted, but|wrong directory|more or less memory", text -> false, "quota", "check");
  }

  /**
   * @param difference what the command prints if it finds one
   * @param excused whether a failure with this output is as expected
   */
  private boolean run(String difference, Predicate<String> excused, String... command)
      throws IOException, InterruptedException {
    Commands commands = cluster.commands();
    Object[] arguments = Arrays.copyOf(command, command.length + 1, Object[].class);
    arguments[command.length] = cluster.mount(1);
    long end = System.nanoTime() + commands.patience(CATCH_UP).toNanos();
    while (true) {
      Commands.Result result = commands.regionfs(1, arguments);
      if (result.isDone() || excused.test(result.text())) {
        report.passed(String.join(" ", command), result);
        return true;
      }
      if (Pattern.compile(difference).matcher(result.text()).find()) {
        report.finding(result.failure() + "\n" + result.text());
        return false;
      }
      if (System.nanoTime() - end > 0) {
        processes.dumpThreads();
        report.late(result.failure() + "\n" + result.text());
        return false;
      }
      Thread.sleep(500);
    }
  }
}
