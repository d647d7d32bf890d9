package io.regionfs.fs.fuse.cache.names;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.JsonFields;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Programs of {@code shared_names.py} in a user's mounts, whose nodes may not trace them. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("full")
class UserNamesIT extends SharedCluster {
  private static final int SEED = 1;

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUser(
        2, "after-6.8", "-o", "restart", "--metrics-listen", "127.0.0.1:9470");
  }

  private void run(String program, int rounds) throws Exception {
    String source = Files.readString(Shell.TOP.resolve("src/test/resources/shared_names.py"));
    Path first = cluster.mnt(1).resolve(program);
    Path second = cluster.mnt(2).resolve(program);
    cluster.exec(1, "mkdir", first).succeeded();
    cluster
        .exec(2, "/usr/bin/python3", "-c", source, program, SEED, rounds, first, second)
        .succeeded();
  }

  /** {@code up} gives the option on any kernel. */
  @Test
  void aKernelWithoutRestartsIsNoTrouble() throws Exception {
    var status = cluster.status(1);
    assertThat(status.get("trouble")).asString().doesNotContain("restart");
    assertThat(JsonFields.map(status, "node").get("missingFeatures")).asString().contains("resend");
  }

  @Test
  void aRepeatedStatSendsNoRequest() throws Exception {
    assumeTrue(
        HostFeatures.ofThisProcess().has(HostFeature.EXPIRE_ONLY),
        "skipped: this kernel cannot expire entries");
    run("stat_again", 300);
  }

  @Test
  void oneHostWinsATaskThatBothHaveCached() throws Exception {
    run("claim", 20);
  }

  @Test
  void aNewModeIsCheckedAtOnceWhileTheInodeIsInUse() throws Exception {
    run("own_modes", 40);
  }
}
