package io.regionfs.base.threads;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The user's job has used up {@code ulimit -u}, so no further thread can start. */
@Tag("full")
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ProcessLimitIT extends SharedCluster {
  private static final List<String> LIMITED = List.of("1", "2", "meta1", "meta2", "meta3");

  private static final String PROGRAMS =
      """
      seq 24 | timeout -s KILL 90 xargs -P 4 -I N sh -ec '
        seq 9000 >$0/N; flock $1/lock cmp $0/N $1/N
        truncate -s 4 $1/N; seq 2 | cmp - $0/N; rm $1/N' "$0" "$1"
      """;

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUserWithReplicas(2, 3);
  }

  private void limit(String processes) throws Exception {
    for (String host : LIMITED) {
      Shell.Result pid = cluster.cluster("pid", host);
      if (pid.exit() == 0) {
        cluster
            .exec(1, "sh", "-c", "prlimit --pid $0 --nproc=" + processes + ":", pid.out().strip())
            .succeeded();
      }
    }
  }

  /** Java needs a new thread to handle SIGTERM. */
  @AfterEach
  void liftTheLimit() throws Exception {
    limit("$(prlimit --nproc --noheadings --raw -o SOFT)");
  }

  @Test
  void programsGoOnAlsoThroughAnElection() throws Exception {
    limit("1");
    cluster.exec(1, "sh", "-c", PROGRAMS, cluster.mnt(1), cluster.mnt(2)).succeeded();
    cluster.cluster("kill-leader").succeeded();
    cluster.exec(1, "sh", "-c", PROGRAMS, cluster.mnt(1), cluster.mnt(2)).succeeded();
  }
}
