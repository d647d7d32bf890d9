package io.regionfs.cli.bench;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.daemon.admin.Json;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** On any filesystem: what is measured, and that nothing stays. */
@Tag("full")
class BenchIT {
  private final Shell shell = new Shell(Map.of());

  @Test
  void measuresEachStepAndRemovesWhatItMade(@TempDir Path directory) throws Exception {
    Shell.Result done =
        shell
            .regionfs(
                "bench", "--json", "--size", "4M", "--threads", "2", "--seconds", "1", directory)
            .succeeded();
    Map<String, ?> report = Json.parseObject(done.out());
    assertThat(report.get("threads")).isEqualTo(2L);
    assertThat((List<?>) report.get("steps"))
        .hasSize(DirectoryBenchmark.Step.values().length)
        .allSatisfy(step ->
            assertThat(step)
                .asInstanceOf(InstanceOfAssertFactories.map(String.class, Object.class))
                .hasEntrySatisfying("perSecond", speed -> assertThat((Double) speed).isPositive()));
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void saysWhatIsWrong(@TempDir Path directory) throws Exception {
    Shell.Result missing = shell.regionfs("bench", directory.resolve("missing"));
    assertThat(missing.exit()).isEqualTo(1);
    assertThat(missing.err()).contains("missing");
    assertThat(shell.regionfs("bench", "--threads", "0", directory).exit()).isEqualTo(2);
  }
}
