package io.regionfs.fs.fuse;

import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.testing.cluster.ClusterFixture;
import org.junit.jupiter.api.Test;

/** In a user's mounts, where requests come over /dev/fuse. */
class WordsIT extends WordCases {
  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUser(3, "", "-o", "restart");
  }

  @Test
  void aThousandWaitersTakeNoThreads() throws Exception {
    run("thousand", "plain");
  }

  @Test
  void changesAreMadeOnceAndWaitsGoOnThroughRestartsAndAMove() throws Exception {
    assumeThat(HostFeatures.ofThisProcess().has(HostFeature.RESEND)).as("Linux 6.9").isTrue();
    cluster.shell.run(program("restarts", "plain")).succeeded();
  }
}
