package io.regionfs.fs.fuse.cache.names;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import io.regionfs.testing.cluster.CommonCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * What the kernels of three hosts make of names that the other hosts change. The programs are in
 * {@code shared_names.py}, because Java looks at a path before it changes it, which hides faults.
 */
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("full")
class SharedNamesIT extends CommonCluster {
  private static final Path PROGRAM = Shell.TOP.resolve("src/test/resources/shared_names.py");

  private final long seed = Seeds.choose();

  private String run(String program, int rounds) throws Exception {
    Path first = Files.createDirectory(cluster.mnt(1).resolve(program));
    Path second = cluster.mnt(2).resolve(program);
    Path third = cluster.mnt(3).resolve(program);
    return cluster
        .shell
        .run("python3", PROGRAM, program, seed, rounds, first, second, third)
        .succeeded()
        .out();
  }

  /** User Mode Linux does not show system calls, and a user's node may not see those of root. */
  private static boolean areCallsShown() {
    return Files.exists(Path.of("/proc/self/syscall"))
        && HostFeatures.ofThisProcess().has(HostFeature.TRACING)
        && System.getProperty("regionfs.test.user", "").isEmpty();
  }

  @Test
  void usersOfThreeHostsGetTheAnswersOfTmpfs() throws Exception {
    assertThat(run("like_tmpfs", Rounds.of(800, 5_000))).isEqualTo("ok\n");
  }

  @Test
  void resultsOfRacingHostsFitSomeOrderOfTheirCalls() throws Exception {
    assertThat(run(areCallsShown() ? "race" : "untraced_race", Rounds.of(120, 800)))
        .isEqualTo("ok\n");
  }

  @Test
  void oneHostWinsATaskThatAllHaveCached() throws Exception {
    assertThat(run("claim", Rounds.of(60, 300))).isEqualTo("ok\n");
  }

  @Test
  void aRenameBetweenNamesOfOneMovedInodeNeedsNoPermission() throws Exception {
    assertThat(run("same_inode", 1)).isEqualTo("ok\n");
  }

  @Test
  void aFileThatIsPublishedAgainAndAgainOpens() throws Exception {
    assertThat(run("publish", Rounds.of(50, 500))).isEqualTo("ok\n");
  }

  @Test
  void aMovedDirectoryIsFoundWhileAnotherProgramRenames() throws Exception {
    assertThat(run("moved", Rounds.of(24, 200))).isEqualTo("ok\n");
  }

  @Test
  void aNewModeIsCheckedAtOnceWhileOthersUseTheInode() throws Exception {
    assertThat(run("modes", Rounds.of(150, 1_500))).isEqualTo("ok\n");
  }

  @Test
  void aWorkingDirectoryFollowsItsMoves() throws Exception {
    assumeTrue(areCallsShown(), "skipped: the nodes do not see system calls");
    assertThat(run("follow", 1)).isEqualTo("ok\n");
  }
}
