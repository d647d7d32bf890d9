package io.regionfs.base.posix;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the models of mappings again with pages of 64 KiB. A process has only one size. */
class LargePagesTest {
  private static final List<String> MODELS =
      List.of(
          "fs.fuse.cache.pages.KernelFileTest",
          "simulation.MappingCostsTest",
          "simulation.BorrowedMemoryTest",
          "memory.ChangedBytesTest");

  @Test
  @Tag("slow")
  @Timeout(600)
  void theModelsHoldWithTheLargestPage(@TempDir Path directory) throws Exception {
    List<String> command =
        new ArrayList<>(
            List.of(
                System.getProperty("java.home") + "/bin/java",
                "-ea",
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-Dregionfs.model.pageBytes=" + KernelPage.MOST_BYTES,
                "-Dregionfs.model.seeds=" + Integer.getInteger("regionfs.model.seeds", 10),
                "-cp",
                System.getProperty("java.class.path"),
                "org.junit.platform.console.ConsoleLauncher",
                "execute",
                "--details=summary",
                "--fail-if-no-tests"));
    MODELS.forEach(model -> command.add("--select-class=io.regionfs." + model));
    Path log = directory.resolve("log");
    Process models =
        new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log.toFile()).start();
    try {
      assertThat(models.waitFor()).as("%s", Files.readString(log)).isZero();
    } finally {
      models.destroyForcibly();
    }
  }
}
