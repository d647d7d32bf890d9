package io.regionfs.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.FuseTimeout;
import io.regionfs.net.s3.MockBucket;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Path;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Programs wait for longer than the kernel allows a request to take: 15 s, checked every 15 s. */
@SuppressWarnings("try") // closing a cluster waits
@Tag("full")
class RequestTimeoutIT {
  private static final String JOB =
      """
      R=$1; top=$2; url=$3; kit=$top/src/main
      mkdir -p root/proc/sys/fs/fuse; echo 15 >root/proc/sys/fs/fuse/max_request_timeout
      cat >wait.c <<'END'
      #include <fcntl.h>
      #include "regionfs.h"
      int main(void) {
        struct regionfs_call call = {REGIONFS_ADD_AND_WAIT, 0, 0, 1, 10, REGIONFS_FOREVER};
        return regionfs_perform(open("mnt/word", O_RDWR), &call) != 0;
      }
      END
      cc -I "$kit/c" -o wait wait.c
      cat >job <<'END'
      R=$1; truncate -s 8 mnt/word; exec 9>mnt/lock; flock 9
      "$R" restart mnt >&2
      (./wait && echo C) 9>&- &
      (python3 -Bc 'import regionfs; regionfs.Word(open("mnt/word", "r+b"), 0).wait_at_least(10)' && echo Python) 9>&- &
      ("$R" wait mnt/word 10 >/dev/null && echo shell) 9>&- &
      flock mnt/lock true 2>&1 9>&- &
      cat mnt/set/f 2>&1 9>&- &
      sleep 35
      echo before $("$R" counter mnt/word --add 9)
      wait
      END
      export PYTHONPATH=$kit/python LC_ALL=C REGIONFS_JAVA_OPTS="$REGIONFS_JAVA_OPTS -D$4=$PWD/root"
      "$R" run "$PWD/mnt" --hosts localhost --memory 16M -o restart --endpoint-url "$url" --no-sign-request \\
        --cache set=s3://data/set -- sh -e job "$R"
      """;

  @Test
  void waitsForWordsGoOnAndOthersFailWithoutEndingTheMount() throws Exception {
    assumeThat(Path.of("/proc/sys/fs/fuse/max_request_timeout")).as("Linux 6.15").exists();
    try (ClusterFixture none = new ClusterFixture();
        MockBucket server = new MockBucket()) {
      server.objects.put("set/f", new byte[1]);
      server.rule =
          call -> {
            if (call.getRequestURI().getPath().endsWith("/f")) {
              new CountDownLatch(1).await();
            }
            return false;
          };
      String url = server.endpoint().url();
      Shell.Result job =
          none.shell.run(
              "env",
              "-C",
              none.directory,
              "sh",
              "-ec",
              JOB,
              "job",
              Shell.REGIONFS,
              Shell.TOP,
              url,
              FuseTimeout.ROOT);
      assertThat(job.succeeded().out().lines())
          .as(job.err())
          .containsExactlyInAnyOrder(
              "C",
              "Python",
              "shell",
              "before 1",
              "flock: mnt/lock: No locks available",
              "cat: mnt/set/f: Connection timed out");
    }
  }
}
