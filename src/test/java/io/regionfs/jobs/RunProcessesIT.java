package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.net.s3.S3Server;
import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import java.nio.file.Files;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code run} starts few JVMs, and a replica that shares its node's process outlives that node. */
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class RunProcessesIT {
  /** Puts a launcher on the PATH that notes the host and the command of each JVM in 'jvms'. */
  private static final String COUNTING =
      """
      real=$(command -v regionfs); mkdir -p counting/scripts; ln -s "${real%/*/*}/target" counting
      sed "s|^exec \\"\\$java\\"|echo \\$HOSTNAME \\$1 >>$PWD/jvms; &|" "$real" >counting/scripts/regionfs
      chmod +x counting/scripts/regionfs; PATH=$PWD/counting/scripts:$PATH
      """;

  @Test
  void aJobStartsAnAgentAndANodeOnEachHostAndNoOtherJvm() throws Exception {
    String script =
        """
        mkdir origin; echo sample >origin/f
        regionfs run /tmp/m --hosts 'gpu[01-03]' --memory 32M --meta-replicas 1 --persist ck=saved \\
          --cache in=origin -- sh -ec '
          ssh gpu02 cat /tmp/m/in/f
          ssh gpu03 "echo weights >/tmp/m/ck/f"
          until [ "$(ls /tmp/m/.regionfs*/ | grep -c copier$)" = 2 ]; do sleep 0.1; done'
        cat saved/current/f\
        """;
    try (SshHosts hosts = new SshHosts(3)) {
      Shell.Result result = hosts.on("gpu01", COUNTING + script).succeeded();
      assertThat(result.out()).isEqualTo("sample\nweights\n");
      assertThat(result.err()).doesNotContain("warning");
      assertThat(Files.readAllLines(hosts.shared.resolve("jvms")))
          .containsExactlyInAnyOrder(
              "gpu01 run",
              "gpu01 agent",
              "gpu02 agent",
              "gpu03 agent",
              "gpu01 mount",
              "gpu02 mount",
              "gpu03 mount");
      hosts.awaitNoTraces();
    }
  }

  @Test
  void aCopierBehindSshHasTheUsersKeysAndItsNodeHasNot() throws Exception {
    String script =
        """

        start_s3 env
        ssh -R 9000:127.0.0.1:9000 gpu02 'touch /tmp/forwards; exec sleep 600' >/dev/null 2>&1 &
        tunnel=$!; ssh gpu02 'until [ -e /tmp/forwards ]; do sleep 0.1; done'
        cat >command <<'END'
        ssh gpu02 'head -c 2M /dev/zero >/tmp/m/ck/f; grep -ac example-secret /proc/$(cat /tmp/regionfs-up-*/node/lock)/environ; true'
        END
        regionfs run /tmp/m --hosts gpu01,gpu02 --memory 32M --persist ck=s3://runs/7 -- sh -e command; kill $tunnel\
        """;
    String functions = S3Server.shellFunctions();
    try (SshHosts hosts = new SshHosts(2)) {
      Shell.Result result = hosts.on("gpu01", functions + script).succeeded();
      assertThat(result.out()).isEqualTo("0\n");
      assertThat(result.err()).contains("sent 1 file, 2.0 MiB").doesNotContain("copied through");
    }
  }

  /** The failed pass keeps the cluster up. */
  @Test
  void theReplicaMovesOutOfANodeThatIsDrained() throws Exception {
    String script =
        """
        regionfs run /tmp/m --hosts gpu01,gpu02 --memory 32M --persist ck=saved -- sh -c 'echo kept >/tmp/m/ck/f; mv saved away'
        regionfs drain gpu01 >&2 && ls /tmp/regionfs-up-*-gpu01 | grep -c ^replica
        cat /tmp/m/ck/f; regionfs down /tmp/m --hosts gpu01,gpu02 --discard >&2\
        """;
    try (SshHosts hosts = new SshHosts(2)) {
      Shell.Result result = hosts.on("gpu01", script).succeeded();
      assertThat(result.out()).as(result.err()).isEqualTo("0\nkept\n");
      hosts.awaitNoTraces();
    }
  }

  /** Without its watchdog, the node stays dead as it would before Linux 6.9. */
  @Test
  void theOtherHostsKeepTheirFilesWhenTheNodeWithTheReplicaDiesForGood() throws Exception {
    String script =
        """
        cat >command <<'END'
        ssh gpu02 'echo before >/tmp/m/before; sync /tmp/m'
        ssh gpu01 'kill -KILL $(pgrep -f regionfs-holde[r]) $(cat /tmp/regionfs-up-*/node/lock)'
        ssh gpu02 'echo after >/tmp/m/after; sleep 6; cat /tmp/m/before /tmp/m/after'
        END
        regionfs run /tmp/m --hosts gpu01,gpu02 --memory 32M --no-local-mount -- sh -e command\
        """;
    try (SshHosts hosts = new SshHosts(2)) {
      Shell.Result result = hosts.on("login", script);
      assertThat(result.out()).as(result.err()).isEqualTo("before\nafter\n");
      assertThat(result.err()).doesNotContain("cannot come back");
      hosts.awaitNoTraces();
    }
  }

  @Test
  void openFilesAndLocksSurviveACrashOfTheNodeWithTheReplica() throws Exception {
    String script =
        """
        cat >command <<'END'
        exec 3>/tmp/m/ck/f; flock 3; echo before >&3
        kill -KILL $(cat /tmp/regionfs-up-*/node/lock)
        echo after >&3; mkdir /tmp/m/ck/d
        ssh gpu02 'flock -n /tmp/m/ck/f true || echo locked'
        END
        regionfs run /tmp/m --hosts gpu01,gpu02 --memory 32M --persist ck=saved -- sh -e command && cat saved/current/f\
        """;
    assumeThat(HostFeatures.ofThisProcess().has(HostFeature.RESEND)).as("Linux 6.9").isTrue();
    try (SshHosts hosts = new SshHosts(2)) {
      assertThat(hosts.on("gpu01", script).succeeded().out()).isEqualTo("locked\nbefore\nafter\n");
      hosts.awaitNoTraces();
    }
  }
}
