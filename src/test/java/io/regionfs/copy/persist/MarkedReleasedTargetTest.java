package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.StoredState;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Today's commands on the targets of releases whose checkpoints have a marker. */
@ParameterizedClass
@EnumSource(names = {"RELEASE_0_8_0", "RELEASE_0_9_0", "RELEASE_0_10_0"})
class MarkedReleasedTargetTest {
  private static final int REPEATS = 600_000;

  private final Shell shell = new Shell(Map.of());

  @TempDir private Path top = Path.of("");

  private final StoredState release;

  MarkedReleasedTargetTest(StoredState release) {
    this.release = release;
  }

  @BeforeEach
  void unpack() throws IOException, InterruptedException {
    release.unpack(top);
  }

  @ParameterizedTest
  @CsvSource({"1, 1", "2, 2", "3, 2"})
  void eachGenerationLoads(int step, int wholeStep) throws Exception {
    Path loaded = Files.createDirectory(top.resolve("loaded"));
    shell
        .regionfsInThisJvm("load", top.resolve("target"), loaded, "--generation", step)
        .succeeded();

    assertThat(loaded.resolve("log")).content().hasLineCount(step);
    assertThat(loaded.resolve("step-" + step + "/shard-1"))
        .hasContent((step + "1").repeat(REPEATS));
    assertThat(loaded.resolve("latest/shard-2")).hasContent((wholeStep + "2").repeat(REPEATS));
    assertThat(loaded.resolve("latest/done")).hasContent(String.valueOf(wholeStep));
    assertThat(Files.exists(loaded.resolve("step-1"))).isEqualTo(step < 3);
  }

  @Test
  void eachGenerationKeepsItsState() throws Exception {
    assertThat(shell.regionfsInThisJvm("generations", top.resolve("target")).succeeded().out())
        .containsPattern("00000001-.* quiet")
        .containsPattern("00000002-.* quiet")
        .containsPattern("00000003-.* partial");
  }

  @Test
  void generationsSaysWhatTheNextJobSkips() throws Exception {
    Path target = top.resolve("target");

    assertThat(shell.regionfsInThisJvm("generations", target).succeeded().err())
        .contains(
            release == StoredState.RELEASE_0_8_0
                ? List.of(
                    "the next 'run' loads generation 2", "Generation 3 may have half a checkpoint")
                : List.of("the next 'run' loads generation 3 without the directory 'step-3'"));

    assertThat(shell.regionfsInThisJvm("generations", target, "--resume-from", 3).succeeded().err())
        .doesNotContain("the next 'run'");
  }
}
