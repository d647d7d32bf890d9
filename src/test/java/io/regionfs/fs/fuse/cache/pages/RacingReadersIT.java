package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Cached, direct and mapped readers race with appends, holes and truncations, on their own host and
 * on another: {@code racing_readers.py}. -Dregionfs.seed=N chooses other changes.
 */
@Timeout(value = 30, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class RacingReadersIT extends SharedCluster {
  private static final Path PROGRAM = Shell.TOP.resolve("src/test/resources/racing_readers.py");

  static final String MEMORY = "16M";

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.withMemory(2, MEMORY);
  }

  @ParameterizedTest
  @CsvSource({
    "plain, home, here, 0",
    "replicated, replicas, 2, 0",
    "striped, stripe, 2x64K, 0",
    "spilled, home, host-1, 17"
  })
  void everyByteThatIsReadWasWritten(String layout, String attribute, String value, int baseMiB)
      throws Exception {
    Path there = Files.createDirectory(cluster.mnt(1).resolve(layout));
    cluster
        .shell
        .run("setfattr", "-n", "user.regionfs." + attribute, "-v", value, there)
        .succeeded();
    String seed = layout + Seeds.choose();
    cluster
        .shell
        .run(
            "python3",
            PROGRAM,
            seed,
            Rounds.of(40, 200),
            there,
            cluster.mnt(2).resolve(layout),
            baseMiB << 20)
        .succeeded();
  }

  @Test
  void mappedWritersLoseNeitherRecordsNorTheirOwnZeros() throws Exception {
    cluster
        .shell
        .run(
            "python3",
            PROGRAM.resolveSibling("mapped_writers.py"),
            Seeds.choose(),
            Rounds.of(300, 5000),
            cluster.mnt(1),
            cluster.mnt(2))
        .succeeded();
  }

  @Test
  void aMappingKeepsItsPagesUntilTheAppenderOverwritesThem() throws Exception {
    Path here = Files.write(cluster.mnt(1).resolve("appended"), new byte[1 << 20]);

    Path there = cluster.mnt(2).resolve(here.getFileName());
    cluster
        .shell
        .run("python3", PROGRAM.resolveSibling("appended_mapping.py"), there, here)
        .succeeded();
  }

  /** The kernel takes the size from the answer to any change of attributes, however old it is. */
  @Test
  void aReadFindsTheNewSizeWhileAnotherProgramSetsTheTimes() throws Exception {
    Path there = Files.write(cluster.mnt(1).resolve("touched"), new byte[1]);
    String program =
        """
        import os, random, sys, threading
        there, here, rounds = sys.argv[1:]
        file, other = os.open(here, os.O_RDWR), os.open(here, os.O_RDONLY)
        def touch():
            while True:
                os.utime(other)
        threading.Thread(target=touch, daemon=True).start()
        random.seed(1)
        for _ in range(int(rounds)):
            size = random.randrange(1, 300_000)
            os.truncate(there, size)
            found = len(os.pread(file, 1 << 20, 0))
            assert found == size, f"read {found} of {size} bytes"
        """;
    cluster
        .shell
        .run(
            "python3",
            "-c",
            program,
            there,
            cluster.mnt(2).resolve("touched"),
            Rounds.of(500, 5000))
        .succeeded();
  }
}
