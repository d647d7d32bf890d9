package io.regionfs.copy.persist;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.DurableFiles;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Host 1 persists a replay buffer that a program on host 2 never stops changing. */
@Tag("full")
@SuppressWarnings("try") // the fixture may be interrupted
class MappedBufferIT {
  private static final int BYTES = 17 << 20;
  private static final int FIRST_ROW = 1 << 20;

  /** Adds rows of one byte, and saves their number now and then. */
  private static final String TRAIN =
      """
      import mmap, os, sys, time
      os.chdir(sys.argv[1])
      buffer = mmap.mmap(os.open("buffer", os.O_RDWR), 0)
      for rows in range(1, 1 << 20):
          buffer[%d + rows - 1] = 1
          if rows %% 100 == 0:
              with open("../count", "w") as file:
                  file.write(str(rows))
              os.rename("../count", "count")
          time.sleep(0.005)
      """
          .formatted(FIRST_ROW);

  private final Shell shell = new Shell(Map.of());
  private final Path top;
  private final Path target;

  MappedBufferIT(@TempDir Path top) {
    this.top = top;
    this.target = top.resolve("target");
  }

  /** The first generation has the buffer without rows. */
  private Process train(ClusterFixture cluster, int home) throws Exception {
    Path job = Files.createDirectory(cluster.mnt(1).resolve("job"));
    Files.write(cluster.mnt(home).resolve("job/buffer"), new byte[BYTES]);
    persist(cluster).succeeded();
    Process program = shell.start("python3", "-c", TRAIN, cluster.mnt(2).resolve("job"));
    await("the program has saved", () -> Files.exists(job.resolve("count")));
    return program;
  }

  private Shell.Result persist(ClusterFixture cluster) throws Exception {
    return shell.regionfsInThisJvm("persist", "--keep=1", cluster.mnt(1).resolve("job"), target);
  }

  private static int rowsIn(Path directory) throws IOException {
    byte[] bytes = Files.readAllBytes(directory.resolve("buffer"));
    int rows = 0;
    while (bytes[FIRST_ROW + rows] == 1) {
      rows++;
    }
    return rows;
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void theBufferHasTheRowsThatTheCheckpointCounts(int home) throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(2)) {
      Process program = train(cluster, home);
      try {
        persist(cluster).succeeded();
      } finally {
        program.destroyForcibly().waitFor();
      }
    }
    Path loaded = top.resolve("loaded");
    assertThat(shell.regionfsInThisJvm("load", target, loaded).succeeded().err())
        .contains("buffer: it is torn");
    assertThat(rowsIn(loaded))
        .isGreaterThanOrEqualTo(Integer.parseInt(Files.readString(loaded.resolve("count"))));
  }

  @Test
  void theTornAndTheWholeCopyOutliveTheHost() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(2)) {
      Process program = train(cluster, 2);
      try {
        persist(cluster).succeeded();
        DurableFiles.sync(cluster.mnt(2).resolve("job"));
        cluster.cluster("power-off", 2).succeeded();
      } finally {
        program.destroyForcibly().waitFor();
      }
      Thread.sleep(6_000); // within the quiet time, the lost count would belong to the next save
      for (int step = 1; step <= 3; step++) {
        Path checkpoint = Files.createDirectory(cluster.mnt(1).resolve("job/step-" + step));
        Files.write(checkpoint.resolve("model"), new byte[2 << 20]);
        assertThat(persist(cluster).succeeded().err())
            .containsPattern("buffer.*: it cannot be read.* stored copy is kept");
      }
    }
    Path loaded = top.resolve("loaded");
    assertThat(shell.regionfsInThisJvm("load", target, loaded).succeeded().err())
        .contains("generation 1 has the last whole copy of buffer", "this is an older copy");
    assertThat(rowsIn(loaded)).isPositive();
    assertThat(loaded.resolve("step-3/model")).hasSize(2 << 20);
    Path whole = top.resolve("whole");
    shell.regionfsInThisJvm("load", target, whole, "--generation", 1).succeeded();
    assertThat(rowsIn(whole)).isZero();
  }
}
