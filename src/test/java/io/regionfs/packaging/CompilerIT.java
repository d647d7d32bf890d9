package io.regionfs.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.CommonCluster;
import io.regionfs.testing.cluster.Shell;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** C2 reorders and removes accesses to memory that C1 leaves alone. */
@EnabledIfEnvironmentVariable(
    named = "REGIONFS_COMPILER",
    matches = "c2",
    disabledReason = "scripts/test --package runs it")
class CompilerIT extends CommonCluster {
  /** A slow machine makes fewer rounds. */
  private static final Duration LOAD = Duration.ofSeconds(40);

  @Test
  void jobsReadWhatTheyShouldWhileC2CompilesTheDaemons() throws Exception {
    assertThat(cluster.regionfs("status", cluster.mnt(1), "--verbose").out())
        .containsPattern("compiler: +C2");
    long end = System.nanoTime() + LOAD.toNanos();
    for (int round = 0; System.nanoTime() - end < 0; round++) {
      String name = "jobs-" + round;
      cluster
          .shell
          .run(
              "python3",
              Shell.TOP.resolve("scripts/bench.d/jobs.py"),
              cluster.mnt(1).resolve(name),
              cluster.mnt(2).resolve(name))
          .succeeded();
      cluster.shell.run("rm", "-r", cluster.mnt(2).resolve(name)).succeeded();
    }
  }
}
