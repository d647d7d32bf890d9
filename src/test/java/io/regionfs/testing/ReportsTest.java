package io.regionfs.testing;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How scripts/test judges a run by its reports. */
@SuppressWarnings("NullAway.Init") // JUnit sets the directory
class ReportsTest {
  private static final String PASSED = "<testcase classname='a.Good' name='passes'/>";

  @TempDir Path directory;

  private record Verdict(int exit, String out) {}

  @Test
  void aRunPassesOnlyIfTestsRanAndNoneFailed() throws Exception {
    assertThat(ask().exit()).isOne();
    report(PASSED);
    assertThat(ask()).isEqualTo(new Verdict(0, "== 1 tests, 0 failed, 0 skipped\n"));
    report(
        PASSED, "<testcase classname='a.Slow' name='test()'><failure message='why'/></testcase>");
    assertThat(ask())
        .isEqualTo(new Verdict(1, "== 2 tests, 1 failed, 0 skipped\n== failed: Slow#test: why\n"));
  }

  private void report(String... cases) throws Exception {
    Files.writeString(
        directory.resolve("TEST-a.xml"), "<testsuite>" + String.join("", cases) + "</testsuite>");
  }

  private Verdict ask() throws Exception {
    List<String> command =
        List.of("python3", "scripts/test.d/reports.py", "", directory.toString());
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    String out = new String(process.getInputStream().readAllBytes(), UTF_8);
    return new Verdict(process.waitFor(), out);
  }
}
