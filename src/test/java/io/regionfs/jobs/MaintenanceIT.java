package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.testing.Polling;
import io.regionfs.testing.cluster.Printed;
import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Reboots the hosts of clusters of {@code up}, and brings them back with the printed commands. */
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class MaintenanceIT {
  private static Shell.Result asGuest(SshHosts hosts, String host, String script)
      throws IOException, InterruptedException {
    return hosts
        .on(
            host,
            "HOME=/run/home setpriv --reuid 1234 --regid 1234 --clear-groups bash -ec "
                + ShellQuoting.quote(script))
        .succeeded();
  }

  /** Each reboot empties /tmp, and the first one takes the note of {@code up} along. */
  @Test
  void aUsersOnlyReplicaOutlivesTheRebootsOfAllHosts() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      hosts.on("login", "mkdir in; echo staged >in/input; chown -R 1234 in").succeeded();
      String up = "regionfs up /mnt/r --hosts gpu01,guest@gpu02 --memory 32M --stage-in in";
      assertThat(asGuest(hosts, "gpu01", up + "; echo hello >/mnt/r/f; regionfs status").out())
          .doesNotContain(".regionfs-up-");
      for (String host : List.of("gpu01", "gpu02")) {
        String said = asGuest(hosts, host, "regionfs umount --drain /mnt/r").err();
        assertThat(said).contains("the metadata service now runs on");
        hosts.reboot(host);
        asGuest(hosts, host, Printed.command(said, " up "));
      }
      assertThat(asGuest(hosts, "gpu01", "regionfs status").out())
          .startsWith("All is well")
          .doesNotContain(" down ");
      asGuest(hosts, "gpu02", "echo edited >in/input; regionfs down /mnt/r --stage-out in");
      assertThat(hosts.shared.resolve("in/f")).hasContent("hello");
      assertThat(hosts.shared.resolve("in/input"))
          .as("the stage-in is remembered")
          .hasContent("edited");
    }
  }

  /** The state directories outlive the reboots. The commands run on a host without a mount. */
  @Test
  void threeHostsGetTheirReplicasBackAfterALossAndGiveOneUpForADrain() throws Exception {
    try (SshHosts hosts = new SshHosts(3)) {
      hosts
          .on(
              "login",
              "regionfs up '/mnt/a b' --hosts 'gpu[01-03]' --memory 32M --state-dir state -o dirsync")
          .succeeded();
      hosts.on("gpu01", "cd '/mnt/a b'; echo hello >kept").succeeded();
      hosts.on("gpu03", "cd '/mnt/a b'; echo bye >lost; sync lost .").succeeded();
      hosts.on("gpu02", "cd '/mnt/a b'; cat kept lost").succeeded();

      hosts.reboot("gpu03");
      Polling.awaitPassed(() -> assertThat(status(hosts)).contains("gpu03 is down: 1 file"));
      String status = status(hosts);
      assertThat(hosts.on("login", Printed.command(status, "meta status")).out())
          .contains("leader");
      assertThat(run(hosts, status, "--away").out()).isEqualTo("/mnt/a b/lost\n");
      assertThat(run(hosts, status, "--empty-part").out()).isEmpty();
      hosts.on("gpu02", "rm '/mnt/a b/lost'").succeeded();
      Polling.awaitPassed(
          () -> run(hosts, status, "forget")); // the removed file ends a moment later
      assertThat(run(hosts, status, "--hosts gpu03").err())
          .contains("now runs on gpu01, gpu02, gpu03");

      assertThat(hosts.on("login", "regionfs drain gpu01").succeeded().err())
          .contains("alone, until 3 hosts");
      hosts.reboot("gpu01");
      assertThat(hosts.on("gpu03", "cat '/mnt/a b/kept'").out()).isEqualTo("hello\n");
    }
  }

  /** Each command reaches its own host first, so each finds the other's host locked. */
  @Test
  void hostsThatAreDrainedAtOnceMayRebootAtOnceButTheLastOneMayNot() throws Exception {
    try (SshHosts hosts = new SshHosts(3)) {
      hosts
          .on("login", "regionfs up /mnt/r --hosts 'gpu[01-03]' --memory 32M; mkdir bin")
          .succeeded();
      Files.writeString(
          hosts.shared.resolve("bin/ssh"),
          "#!/bin/sh\ncase $* in *$(hostname)*) ;; *) sleep 2 ;; esac\nexec /usr/bin/ssh \"$@\"\n");
      hosts.on("gpu01", "chmod +x bin/ssh; echo hello >/mnt/r/f").succeeded();
      ExecutorService shells = DaemonThreads.pool("drain");
      List<Future<Shell.Result>> drains =
          Stream.of("gpu01", "gpu02")
              .map(host ->
                  shells.submit(
                      () -> hosts.on(host, "PATH=$PWD/bin:$PATH regionfs umount --drain /mnt/r")))
              .toList();
      for (Future<Shell.Result> drain : drains) {
        drain.get().succeeded();
      }
      hosts.reboot("gpu01");
      hosts.reboot("gpu02");
      assertThat(hosts.on("gpu03", "cat /mnt/r/f; rm /mnt/r/f").out()).isEqualTo("hello\n");
      assertThat(hosts.on("gpu03", "! regionfs drain gpu03").succeeded().err())
          .contains("No other host is up and not drained");
    }
  }

  private static String status(SshHosts hosts) throws IOException, InterruptedException {
    return hosts.on("login", "regionfs status").out();
  }

  private static Shell.Result run(SshHosts hosts, String output, String words)
      throws IOException, InterruptedException {
    return hosts.on("login", Printed.command(output, words)).succeeded();
  }
}
