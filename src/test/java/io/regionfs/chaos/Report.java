package io.regionfs.chaos;

import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * What a person reads: a line for each fault as it ends, each finding, and a summary. Several
 * threads report.
 */
final class Report {
  /** Of one kind in one directory; one fault often shows in many. */
  private static final int MOST_FINDINGS = 10;

  /** Exit code: something is wrong or lost. */
  static final int WRONG = 1;

  /** Exit code: nothing is wrong or lost, but something took too long. */
  static final int LATE = 3;

  private final PrintStream out;
  private final long began = System.nanoTime();
  private final Map<String, Integer> faults = new TreeMap<>();
  private final Map<String, Tally> tallies = new LinkedHashMap<>();
  private final Map<String, String> checks = new LinkedHashMap<>();
  private int findings;
  private int late;
  private Duration longest = Duration.ZERO;

  /** Calls of one kind in one directory. */
  private record Tally(long done, long failed, long findings) {
    Tally plus(Tally other) {
      return new Tally(done + other.done, failed + other.failed, findings + other.findings);
    }
  }

  Report(PrintStream out) {
    this.out = out;
  }

  private static double seconds(Duration duration) {
    return duration.toMillis() / 1000.0;
  }

  private void line(String text) {
    out.printf("%6.1f s  %s%n", (System.nanoTime() - began) / 1e9, text);
  }

  synchronized void finding(String text) {
    findings++;
    line("FAULT: " + text);
  }

  synchronized void late(String text) {
    late++;
    line("LATE: " + text);
  }

  synchronized void count(Fault fault) {
    String host = fault.isOfMetadata() ? "metadata replica " : "host ";
    faults.merge(host + fault.kind().text(), 1, Integer::sum);
  }

  /**
   * @param took until every program had an answer
   * @param silent those that had none
   */
  void fault(String text, Duration took, List<Program> silent) {
    String answers = silent.isEmpty() ? "all answer" : silent.size() + " programs have no answer";
    line("%s; %s after %.1f s".formatted(text, answers, seconds(took)));
    if (!faults.isEmpty()) {
      longest = took.compareTo(longest) > 0 ? took : longest;
    }
    for (Program program : silent) {
      if (program.hasCrashed()) {
        finding(program + " has crashed: see its errors (--keep)");
      } else {
        late("no answer for " + program + ": it " + program.doing());
      }
    }
  }

  void checked(Job job, List<Call> calls, List<String> found) {
    long done = calls.stream().filter(Call::isDone).count();
    long failed = calls.stream().filter(c -> c.outcome() == Call.Outcome.UNKNOWN).count();
    tallies.merge(
        job.place().word() + ": %d " + job.work().text(),
        new Tally(done, failed, found.size()),
        Tally::plus);
    found.stream().limit(MOST_FINDINGS).forEach(f -> finding(job + ": " + f));
    findings += Math.max(0, found.size() - MOST_FINDINGS);
    calls.stream()
        .filter(call -> call.answer().contains("EINTR"))
        .limit(MOST_FINDINGS)
        .forEach(call -> finding(job + ": a harmless signal has ended " + call));
  }

  synchronized int findings() {
    return findings + late;
  }

  void unlessDone(Commands.Result result) throws IOException {
    if (result.isDone()) {
      return;
    }
    if (result.isLate()) {
      late(result.failure());
    } else {
      finding(result.failure());
    }
  }

  /** A check that a command has made. The summary has the last line of its latest run. */
  void passed(String check, Commands.Result result) throws IOException {
    String text = result.text();
    checks.put(check, text.substring(text.lastIndexOf('\n') + 1).replaceAll(" +", " "));
  }

  /**
   * @return the exit code
   */
  synchronized int summary() {
    out.println();
    faults.forEach((text, times) -> out.printf("%4d × %s%n", times, text));
    tallies.forEach((text, tally) -> {
      out.printf(text + ", %d failed", tally.done, tally.failed);
      out.println(tally.findings == 0 ? "" : ": " + tally.findings + " FAULTS");
    });
    checks.values().forEach(out::println);
    out.printf("After a fault all programs had an answer within %.1f s.%n", seconds(longest));
    if (findings > 0) {
      out.println(findings + (findings == 1 ? " FAULT" : " FAULTS") + ": see above.");
      return WRONG;
    }
    out.println(
        late == 0 ? "All is well." : "Nothing wrong was found, but " + late + " LATE: see above.");
    return late == 0 ? 0 : LATE;
  }
}
