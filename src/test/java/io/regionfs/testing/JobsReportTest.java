package io.regionfs.testing;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The table that scripts/bench prints for its part 'jobs'. */
class JobsReportTest {
  private static final String REPORT =
      "import jobs_report, pathlib, sys; jobs_report.report(pathlib.Path(sys.argv[1]))";

  @Test
  void theMeanCoversAllJobs(@TempDir Path results) throws Exception {
    assertThat(table(results, "{\"s\": 8}")).containsPattern("mean +4\\.00 ").contains(": met");
  }

  @Test
  void aJobThatThePeerFailedLeavesNoMeanAndNoVerdict(@TempDir Path results) throws Exception {
    assertThat(table(results, "{\"error\": \"lost a line\"}"))
        .doesNotContainPattern("mean +2\\.00 ")
        .doesNotContain(": met")
        .contains("no verdict");
  }

  private static String table(Path results, String peersLog) throws Exception {
    String jobs = "{\"queue\": %s, \"log\": %s}";
    String ours = "{\"s\": 1, \"calls\": 1, \"commits\": 1}";
    Path cluster = Files.createDirectory(results.resolve("two"));
    Files.writeString(cluster.resolve("done"), "regionfs moosefs");
    Files.writeString(cluster.resolve("new.1"), jobs.formatted(ours, ours));
    Files.writeString(cluster.resolve("regionfs.1"), jobs.formatted(ours, ours));
    Files.writeString(cluster.resolve("moosefs.1"), jobs.formatted("{\"s\": 2}", peersLog));
    Process process =
        new ProcessBuilder("python3", "-B", "-c", REPORT, results.toString())
            .directory(new File("scripts/bench.d"))
            .redirectErrorStream(true)
            .start();
    String out = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.waitFor()).as(out).isZero();
    return out;
  }
}
