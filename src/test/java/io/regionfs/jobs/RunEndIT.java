package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code run} says what it loses, and does not wait for a filesystem that has died. */
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class RunEndIT {
  private static final String KILL_REPLICA = "kill -KILL $(cat /tmp/regionfs-up-*/replica/lock)";

  @Test
  void aStageOutFollowsLinksAndRemovesWhatTheJobHasRemoved() throws Exception {
    String script =
        """
        mkdir -p job/out origin; echo old | tee job/out/{db,db-wal,done} job/data origin/f; ln -s ../data job/out/input
        cat >command <<'END'
        regionfs cache add origin /tmp/m/cache
        cd /tmp/m; mkdir -p work/d; echo counted >work/d/a; ln -s $PWD/work/d $PWD/work/d/a $PWD/cache/f out
        echo new >out/db; rm out/db-wal out/done
        END
        regionfs run /tmp/m --hosts gpu01,gpu02 --memory 32M --stage-in job --stage-out job/out --stage-out-from out \\
          --stage-out-delete -- sh -e command >&2 && cd job/out && ls && cat a d/a db && readlink input\
        """;
    try (SshHosts hosts = new SshHosts(2)) {
      Shell.Result result = hosts.on("gpu01", script).succeeded();
      assertThat(result.err())
          .containsPattern("removed 1 file, as the job has: \\S+/job/out/done")
          .contains("/tmp/m/out/f stays a link into the mount");
      assertThat(result.out()).endsWith("a\nd\ndb\nf\ninput\ncounted\ncounted\nnew\n../data\n");
    }
  }

  @Test
  void fullMemoryAnotherPathAndMisplacedCheckpointsAreReported() throws Exception {
    String job =
        """
        job() { regionfs run "$1" --hosts gpu01 --memory 32M --persist ck=saved -- sh -ec "$2" >log 2>&1; cat log; }
        """;
    try (SshHosts hosts = new SshHosts(1)) {
      String keepsAll =
          """
          job /tmp/a 'for i in 1 2 3 4 5; do head -c 4M /dev/urandom >/tmp/a/ck/$i; done
            until grep -q "frees no memory" log; do sleep 0.1; done; touch /tmp/a/scratch'\
          """;
      assertThat(hosts.on("gpu01", job + keepsAll).out())
          .contains("/tmp/a/ck holds")
          .doesNotContain("are deleted", "was written in");
      assertThat(hosts.on("gpu01", job + "job /tmp/b 'seq 1000 >/tmp/b/checkpoint'").out())
          .contains("was written in /tmp/a/ck", "are deleted: /tmp/b/checkpoint (1 file");
    }
  }

  @Test
  void aMappedArrayBeyondTheMemoryFailsTheRunAndReplacesNoResult() throws Exception {
    String script =
        """
        cat >fill.py <<'END'
        import mmap, os
        file = os.open("/tmp/m/array", os.O_RDWR | os.O_CREAT)
        os.ftruncate(file, 64 << 20)
        mmap.mmap(file, 0)[::4096] = b"x" * 16384
        open("/tmp/m/empty", "w")
        END
        mkdir out; echo whole >out/array
        job() { regionfs run /tmp/m --hosts gpu01 --memory 32M -o nopassthrough "$@" -- python3 fill.py 2>&1 | grep -c '/tmp/m/array is incomplete'; echo ${PIPESTATUS[0]}; }
        job; job --stage-out out; cat out/array; ls out; regionfs down /tmp/m --hosts gpu01 >&2\
        """;
    try (SshHosts hosts = new SshHosts(1)) {
      Shell.Result result = hosts.on("gpu01", script);
      assertThat(result.out()).as(result.err()).isEqualTo("1\n1\n1\n1\nwhole\narray\nempty\n");
    }
  }

  @Test
  void aLossInARemovedFileFailsTheJobUnlessAProgramWasTold() throws Exception {
    String script =
        """
        cat >fill.py <<'END'
        import contextlib, mmap, os, sys
        file = os.open("/tmp/m/limited", os.O_RDWR | os.O_TMPFILE)
        os.ftruncate(file, 4 << 20)
        array = mmap.mmap(file, 0)
        array[::4096] = b"x" * 1024
        with contextlib.suppress(OSError):
            array.flush() if sys.argv[1] == "msync" else os.close(file)
        END
        for call in close msync; do
          regionfs run /tmp/m --hosts 'gpu[01-02]' --memory 32M -o nopassthrough -- sh -ec "
            mkdir /tmp/m/limited; regionfs quota set /tmp/m/limited --bytes 1M
            ssh gpu02 python3 - $call <fill.py" 2>&1 | grep -c 'no program was told'
          echo ${PIPESTATUS[0]}
        done\
        """;
    try (SshHosts hosts = new SshHosts(2)) {
      Shell.Result result = hosts.on("gpu01", script);
      assertThat(result.out()).as(result.err()).isEqualTo("1\n1\n0\n0\n");
    }
  }

  @Test
  void theCommandOutlivesOneOfThreeReplicasAndIsEndedWithTheSecond() throws Exception {
    String script =
        """
        cat >command <<'END'
        ssh gpu02 '%1$s'; sleep 8; mkdir /tmp/m/one && echo survived
        ssh gpu03 '%1$s'; while :; do mkdir -p /tmp/m/two; sleep 1; done
        END
        regionfs run /tmp/m --hosts 'gpu[01-03]' --memory 32M --grace 1h --stage-out out -- sh command\
        """
            .formatted(KILL_REPLICA);
    try (SshHosts hosts = new SshHosts(3)) {
      Shell.Result result = hosts.on("gpu01", script);
      assertThat(result.out()).as(result.err()).isEqualTo("survived\n");
      assertThat(result.err()).contains("replicas on gpu02, gpu03 have died", "are lost");
      assertThat(result.exit()).isOne();
      hosts.awaitNoTraces();
    }
  }

  @Test
  void aLastPassDoesNotWaitForADeadReplica() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      Shell.Result result =
          hosts.on(
              "gpu01",
              "regionfs run /tmp/m --hosts gpu01 --memory 32M --persist ck=saved -- sh -c 'echo x >/tmp/m/ck/f; %s'"
                  .formatted(KILL_REPLICA));
      assertThat(result.err()).contains("cannot come back").doesNotContain("stays up");
      assertThat(result.exit()).isOne();
      hosts.awaitNoTraces();
    }
  }

  @Test
  void aLastPassThatWaitsForACutOffReplicaSaysSo() throws Exception {
    String script =
        """
        regionfs run /tmp/m --hosts gpu01 --memory 32M --persist ck=saved -- \\
          sh -c 'echo x >/tmp/m/ck/f; ip link set gpu01 down' >log 2>&1 &
        timeout 70 sh -c 'until grep -q "metadata replicas" log; do sleep 0.2; done'
        ip link set gpu01 up
        wait $!; echo "exit $?"; cat log\
        """;
    try (SshHosts hosts = new SshHosts(1)) {
      assertThat(hosts.on("login", script).out())
          .contains("gpu01 has not answered for 30 s", "wait for the metadata replicas on gpu01");
      hosts.awaitNoTraces();
    }
  }
}
