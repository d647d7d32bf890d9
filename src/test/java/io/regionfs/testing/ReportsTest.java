package io.regionfs.testing;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How scripts/test judges a run by its reports, and what it tries again. */
@SuppressWarnings("NullAway.Init") // JUnit sets the directory
class ReportsTest {
  private static final String PASSED = "<testcase classname='a.Good' name='passes'/>";

  @TempDir Path directory;

  private record Verdict(int exit, String out) {}

  @Test
  void aRunPassesOnlyIfTestsRanAndNoneFailed() throws Exception {
    assertThat(ask("result", "").exit()).isOne();
    report(PASSED);
    assertThat(ask("result", "")).isEqualTo(new Verdict(0, "== 1 tests, 0 failed, 0 skipped\n"));
    report(PASSED, failed("a.Slow", TimedOut.class, ""));
    assertThat(ask("result", ""))
        .isEqualTo(
            new Verdict(1, "== 2 tests, 1 failed, 0 skipped\n== timed out: Slow#test: why\n"));
  }

  @Test
  void timeOutsAreSelected() throws Exception {
    String id = "<system-out>unique-id: [engine:e]/[method:m()]\n</system-out>";
    report(PASSED, failed("a.Slow", TimedOut.class, ""), failed("a.B", TimeoutException.class, id));
    assertThat(ask("timeouts"))
        .isEqualTo(
            new Verdict(0, "--select-class=a.Slow\n--select-unique-id=[engine:e]/[method:m()]\n"));
  }

  @Test
  void nothingIsTriedAgainAfterAWrongResult() throws Exception {
    report(failed("a.Slow", TimedOut.class, ""), failed("a.Wrong", AssertionError.class, ""));
    assertThat(ask("timeouts")).isEqualTo(new Verdict(1, ""));
  }

  @Test
  void aTimeOutThatCarriesAFailedAssertionIsAWrongResult() throws Exception {
    String late =
        "<testcase classname='a.B' name='test()'><error type='%s'>late%n\t%s</error></testcase>";
    String type = TimeoutException.class.getName();
    report(late.formatted(type, "Suppressed: java.lang.InterruptedException"));
    assertThat(ask("timeouts").exit()).isZero();
    report(late.formatted(type, "Suppressed: java.lang.AssertionError: 3 files are left"));
    assertThat(ask("timeouts").exit()).isOne();
    report(late.formatted(type, "Caused by: org.opentest4j.AssertionFailedError: "));
    assertThat(ask("timeouts").exit()).isOne();
  }

  @Test
  void manyTimeOutsAreNoAccident() throws Exception {
    report(failed("a.Slow", TimedOut.class, "").repeat(6));
    assertThat(ask("timeouts")).isEqualTo(new Verdict(1, ""));
  }

  private static String failed(String className, Class<?> thrown, String more) {
    return "<testcase classname='%s' name='test()'><failure message='why' type='%s'/>%s</testcase>"
        .formatted(className, thrown.getName(), more);
  }

  private void report(String... cases) throws Exception {
    Files.writeString(
        directory.resolve("TEST-a.xml"), "<testsuite>" + String.join("", cases) + "</testsuite>");
  }

  private Verdict ask(String... arguments) throws Exception {
    List<String> command = new ArrayList<>(List.of("python3", "scripts/test.d/reports.py"));
    command.addAll(List.of(arguments));
    command.add(directory.toString());
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    String out = new String(process.getInputStream().readAllBytes(), UTF_8);
    return new Verdict(process.waitFor(), out);
  }
}
