package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.StoredState;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Today's commands on the target of {@link StoredState#RELEASE_0_7_0}. */
class SeventhReleaseTargetTest {
  private final Shell shell = new Shell(Map.of());

  @TempDir private Path top = Path.of("");

  @BeforeEach
  void unpack() throws IOException, InterruptedException {
    StoredState.RELEASE_0_7_0.unpack(top);
  }

  @ParameterizedTest
  @CsvSource({"1, 1", "2, 2", "3, 3", "4, 3"})
  void eachGenerationLoads(int step, int wholeStep) throws Exception {
    Path loaded = Files.createDirectory(top.resolve("loaded"));
    shell
        .regionfsInThisJvm("load", top.resolve("target"), loaded, "--generation", step)
        .succeeded();

    assertThat(loaded.resolve("log")).content().hasLineCount(step);
    assertThat(loaded.resolve("step-" + step + "/shard-1")).hasContent((step + "1").repeat(5000));
    assertThat(loaded.resolve("latest/shard-2")).hasContent((wholeStep + "2").repeat(5000));
    assertThat(Files.exists(loaded.resolve("step-1"))).isEqualTo(step < 3);
  }

  @Test
  void eachGenerationKeepsItsState() throws Exception {
    assertThat(shell.regionfsInThisJvm("generations", top.resolve("target")).succeeded().out())
        .containsPattern("00000001-.* recent")
        .containsPattern("00000002-.* quiet")
        .containsPattern("00000003-.* recent")
        .containsPattern("00000004-.* partial");
  }
}
