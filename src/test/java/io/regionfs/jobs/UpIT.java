package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code up}, {@code down} and {@code run} on hosts that know nothing but ssh, or Slurm. */
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class UpIT {
  private static final String TREE =
      """
      mkdir -p in/small in/empty in/read-only
      for i in $(seq 20); do echo "$i" >in/small/$i; done
      head -c 1M /dev/urandom >in/large; ln in/large in/small/linked; ln -s small in/link
      truncate -s 1G in/sparse; touch in/-v in/read-only/$'not \\xff UTF-8\\n'; chmod 555 in/read-only
      """;

  /** Defines m, a mount point that no shell may get to see. */
  private static final String ODD = "m='/mnt/a b;touch ran $(touch ran)\"'\\''x'\n";

  @Test
  void aClusterComesUpGrowsAndGoesDownWithItsFilesSaved() throws Exception {
    try (SshHosts hosts = new SshHosts(4)) {
      String up = ODD + "regionfs up \"$m\" ";
      assertThat(
              hosts
                  .on("login", TREE + up + "--hosts 'gpu[01-03]' --memory 32M --stage-in in --json")
                  .succeeded()
                  .out())
          .contains("10.79.0.101:7472", "10.79.0.102:7472", "10.79.0.103:7472");
      hosts.on("gpu02", ODD + "echo new >\"$m/small/1\"").succeeded();
      assertThat(
              hosts
                  .on(
                      "gpu02",
                      "cat /proc/[0-9]*/{cmdline,environ} | grep -acf <(tail -n 1 /tmp/regionfs-up-*/secret)")
                  .out())
          .isEqualTo("0\n");

      assertThat(hosts.on("login", up + "--hosts 'gpu[01-04]' --stage-in in").succeeded().out())
          .contains("is up on 4 hosts (new: gpu04): 128 MiB");
      assertThat(hosts.on("login", up + "--memory 48M -o replicas=2").succeeded().err())
          .contains("not applied", "--memory, -o replicas=2");
      String watch =
          """
          regionfs status; regionfs top -b -n 1 "$m/small"; regionfs du --json "$m/small"
          regionfs top --http 127.0.0.1:7480 >page & until [ -s page ] || ! kill -0 $!; do sleep 0.1; done
          for data in now history; do
            exec 3<>/dev/tcp/127.0.0.1/7480; printf 'GET /%s.json%s HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n' $data "$(grep -o '?token=[0-9a-f]*' page)" >&3
            head -n 1 <&3
          done; kill $!\
          """;
      assertThat(hosts.on("login", "set -e\n" + ODD + watch).succeeded().out())
          .contains("All is well", "gpu04", "200 OK\r\nHTTP/1.1 200 OK");
      assertThat(hosts.on("gpu04", ODD + "cat \"$m/small/1\"").out()).isEqualTo("new\n");

      String down = ODD + "regionfs down \"$m\" ";
      assertThat(hosts.on("gpu04", down + "--dry-run").succeeded().out())
          .contains("28 files (1.0 GiB) would be lost");
      assertThat(hosts.on("login", down + "--hosts 10.79.0.101").err())
          .contains("RegionFS is mounted there, but not by 'up' with this host name");
      hosts
          .on(
              "gpu04",
              ODD
                  + "mkdir origin; mkdir -m 0 origin/closed; touch origin/f; regionfs cache add --writable origin \"$m/cache\"")
          .succeeded();
      Shell.Result refused =
          hosts.on("login", "mkdir -p bad/large/in-the-way\n" + down + "--stage-out bad");
      assertThat(refused.exit()).isOne();
      assertThat(refused.err()).contains("cannot write", "large", "stays up with its files");

      String withoutSsh =
          "printf 'Host gpu04\\nPort 1\\nHost *\\nInclude /etc/ssh/ssh_config\\n' >config\n";
      assertThat(
              hosts.on("login", withoutSsh + down + "--ssh-config config --stage-out early").err())
          .contains("gpu04: its programs can still write", "stays up with its files");

      assertThat(hosts.on("login", down + "--stage-out out").succeeded().err())
          .contains(
              "copied 29 files", // with the directory of the cache
              "on 4 hosts",
              "cache shows an origin, so only the files that programs");
      assertThat(hosts.traces()).isEmpty();
      String list =
          "find . -mindepth 1 ! -name 1 ! -name cache -printf '%p %y %m %n %T@\\n' | sort";
      assertThat(hosts.on("login", "cd out; " + list).out())
          .isEqualTo(hosts.on("login", "cd in; " + list).out());
      hosts
          .on("login", "cmp in/large out/large && [ $(stat -c %b out/sparse) -lt 1000 ]")
          .succeeded();
      assertThat(hosts.shared.resolve("out/small/1")).hasContent("new");
      assertThat(hosts.on("gpu01", "ls ran /ran /run/home/ran").out()).isEmpty();
    }
  }

  @Test
  void theOthersCopyTheShareOfAHostThatIsCutOffDuringTheStageOut() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      hosts.on("login", "regionfs up /mnt/r --hosts 'gpu[01-02]' --memory 32M").succeeded();
      hosts.on("gpu01", "mkdir /mnt/r/many; cd /mnt/r/many; seq 2000 | xargs touch").succeeded();

      Shell.Result down =
          hosts.on(
              "login",
              """
              timeout 100 regionfs down /mnt/r --stage-out out &
              until [ -d out/many ] || ! kill -0 $!; do sleep 0.01; done
              ip link set gpu02 down
              wait $!\
              """);

      assertThat(down.err())
          .contains("gpu02: it has not answered for 60 s", "have copied all files", "stays up");
      assertThat(down.exit()).isOne();
      assertThat(hosts.on("login", "ls out/many | wc -l").out())
          .isEqualToIgnoringWhitespace("2000");
    }
  }

  @Test
  void directoriesGetTheirModesWhenAnInterruptedStageOutIsRepeated() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      String script =
          """
          set -e; umask 022
          regionfs up /tmp/r --hosts gpu01 --memory 32M >&2
          mkdir -p /tmp/r/{new,old} out/old; mkdir -m 600 /tmp/r/closed
          (cd /tmp/r/new; seq 1500 | xargs touch); touch /tmp/r/old/file; chmod 555 /tmp/r/old out/old
          regionfs down /tmp/r --stage-out out >&2 &
          until compgen -G 'out/new/.regionfs-up*' >/dev/null || ! kill -0 $!; do sleep 0.01; done
          kill $!; wait $! || stat -c %a out/new
          regionfs down /tmp/r --stage-out out >&2
          stat -c %a out/{closed,new,old}\
          """;
      String guest =
          "install -d -o 1234 /run/guest; cd /run/guest; HOME=/run/guest"
              + " setpriv --reuid 1234 --regid 1234 --clear-groups bash <<'END'\n";

      assertThat(hosts.on("gpu01", guest + script + "\nEND").succeeded().out().lines())
          .containsExactly("700", "600", "755", "555");
    }
  }

  @Test
  void aUsersClusterEndsOnlyWhenNothingIsLeftToSave() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      String guest =
          "as_guest() { HOME=/run/home setpriv --reuid 1234 --regid 1234 --clear-groups \"$@\"; }\n";
      hosts
          .on(
              "gpu01",
              guest
                  + """
                  mkdir -p job/out/{read-only,shared}; echo old >job/out/script; touch job/out/read-only/f
                  chown -R 1234:1234 job; chmod 555 job/out/read-only; chown 0 job/out/shared; chmod 777 job/out/shared
                  as_guest regionfs up /mnt/r --hosts gpu01 --memory 32M --stage-in job --stage-out job/out --stage-out-from out
                  echo edited >job/out/script
                  as_guest sh -ec 'cd /mnt/r; touch scratch out/shared/new; chmod 770 out/shared; echo new >out/read-only/f'\
                  """)
          .succeeded();

      String ask = "echo n | script -qec 'regionfs down /mnt/s 2>&1 | cat' /dev/null";
      assertThat(
              hosts
                  .on(
                      "gpu01",
                      "regionfs up /mnt/s --hosts gpu01 --memory 32M; touch /mnt/s/f\n" + ask)
                  .out())
          .contains("Delete them?", "nothing was removed");
      hosts.on("gpu01", "test -e /mnt/s/f && regionfs down /mnt/s").succeeded();

      Shell.Result refused =
          hosts.on(
              "gpu01",
              guest
                  + """
                  as_guest sh -c 'exec 3>/mnt/r/out/log; echo $$ >job/pid; exec sleep 600' >/dev/null 2>&1 &
                  until [ -s job/pid ]; do sleep 0.1; done
                  as_guest mkdir -m 0 /mnt/r/out/closed
                  as_guest regionfs down /mnt/r; code=$?; kill "$(cat job/pid)"; as_guest rmdir /mnt/r/out/closed; exit $code\
                  """);
      assertThat(refused.exit()).isOne();
      assertThat(refused.err())
          .contains("is in use by process", "(sleep)", "still open for writing", "stays up")
          .containsPattern("cannot read .*closed");
      assertThat(hosts.shared.resolve("job/out/log")).as("what could be listed").exists();

      Shell.Result saved =
          hosts.on(
              "gpu01",
              guest
                  + """
                  as_guest sh -c 'cd /mnt/r/out; i=0; while mkdir late$i; do echo late$i; i=$((i + 1)); sleep 0.01; done' >made 2>refusal &
                  until [ -s made ]; do sleep 0.1; done
                  as_guest regionfs down /mnt/r && wait && cd job/out && ls -d $(cat ../../made)\
                  """);
      assertThat(saved.succeeded().err()).contains("files outside of out are not staged out");
      assertThat(hosts.shared.resolve("job/out/script")).hasContent("edited");
      assertThat(hosts.shared.resolve("job/out/read-only/f")).hasContent("new");
      assertThat(hosts.shared.resolve("job/out/shared/new")).exists();
      assertThat(
              hosts
                  .on("gpu01", "stat -c %a job/out/read-only; find job -name scratch -o -name '*~'")
                  .out())
          .isEqualTo("555\n");
      assertThat(hosts.traces()).isEmpty();
    }
  }

  @Test
  void failedStartsNameTheHostsAndLeaveThemReadyForTheManualsCommands() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      hosts
          .on(
              "gpu02",
              "mount -t tmpfs none /dev && mknod -m 666 /dev/null c 1 3 && mknod /dev/urandom c 1 9")
          .succeeded();
      Shell.Result examined =
          hosts.on(
              "login",
              "ip route add unreachable 10.79.0.99; regionfs up /mnt/r --hosts 'gpu[00-02]'");
      assertThat(examined.exit()).isOne();
      assertThat(examined.err())
          .contains(
              "gpu00: ssh: connect to host gpu00", "gpu02: /dev/fuse is missing: modprobe fuse");
      assertThat(hosts.traces()).isEmpty();

      hosts.on("gpu02", "umount -l /dev; mkdir -p /mnt/r/in-the-way").succeeded();
      Shell.Result mounted =
          hosts.on("login", "regionfs up /mnt/r --hosts gpu01,gpu02 --memory 32M");
      assertThat(mounted.exit()).isOne();
      assertThat(mounted.err()).containsPattern("gpu02: .*not empty");
      assertThat(hosts.traces()).isEmpty();

      String manual = Files.readString(Shell.TOP.resolve("docs/sharing-memory.md"));
      int start = manual.indexOf("regionfs up ");
      String commands =
          manual
              .substring(start, manual.indexOf("```", start))
              .replace("alpha", "gpu01")
              .replace("beta", "gpu02");
      assertThat(hosts.on("login", "set -e\n" + commands).succeeded().out()).contains("hello\n");
      assertThat(hosts.shared.resolve("results/greeting")).hasContent("hello");
    }
  }

  /**
   * The user's program lies where only the host login sees it. On gpu01, a stranger has that path.
   * Its runtime does not run on gpu02.
   */
  @Test
  void aUserBringsTheProgramAlongAndAllEndsWhenRunIsKilled() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      String run =
          """
          mkdir -p /tmp/own/scripts /tmp/own/lib; cp "$(command -v regionfs)" /tmp/own/scripts; cp '%s' /tmp/own/lib
          (cd /tmp/own/lib; touch -d @1234567 *.jar; echo cached >"$(basename *.jar .jar).aot"; mkdir -p runtime/bin
            printf '#!/bin/sh\\n[ $(uname -n) = gpu01 ]\\n' >runtime/bin/java)
          cat >look <<'END'
          grep -ao -e --no-fsync /proc/$(cat /tmp/regionfs-up-*/replica/lock)/cmdline
          cd /tmp/regionfs-up-*/program-*/lib; echo $(uname -n) $(stat -c %%Y *.jar; cat *.aot; ls runtime/bin) end
          END
          chmod -R a+rX /tmp/own look; chown 1234 .
          tar -C /tmp -c own | ssh gpu01 'cd /tmp; tar -x; echo exit 9 >own/scripts/regionfs; chown -R 4321 own'
          HOME=/run/home setpriv --reuid 1234 --regid 1234 --clear-groups /tmp/own/scripts/regionfs run /mnt/r --hosts gpu01,gpu02 \\
            --memory 1%% -- sh -c 'ssh gpu01 "test -s /tmp/regionfs-up-*/node/regionfs.log && id -un >/mnt/r/who" && ssh gpu02 cat /mnt/r/who &&
              ssh gpu01 sh <look && ssh gpu02 sh <look && touch ready && tail -f /dev/null' \\
            >log 2>&1 &
          while [ ! -e ready ] && kill -0 $!; do sleep 0.1; done
          kill -KILL $!; cat log\
          """
              .formatted(Shell.jar());
      assertThat(hosts.on("login", run).out())
          .contains(
              "is up on 2 hosts",
              "guest\n",
              "--no-fsync",
              "gpu01 1234567 cached java end",
              "gpu02 1234567 end");
      hosts.awaitNoTraces();
    }
  }

  @Test
  void theMountOutlastsTheCommandOfAKilledRun() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      String run =
          """
          cat >command <<'END'
          trap 'sleep 1; cat /mnt/r/file >seen; exit' TERM
          echo kept >/mnt/r/file; kill -KILL $PPID; while sleep 0.1 || :; do :; done
          END
          regionfs run /mnt/r --hosts gpu01 --memory 32M -- sh -c 'sleep 1; exec sh command' >log 2>&1\
          """;
      hosts.on("gpu01", run);
      hosts.awaitNoTraces();
      assertThat(hosts.shared.resolve("seen")).hasContent("kept");
    }
  }

  @Test
  void theCommandOnALoginHostHasAMountItsArgumentsAndItsSignalsAndLeavesNoChild() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      String run =
          """
          cat >command <<'END'
          echo "$*" >/mnt/r/arguments; getfattr --only-values -n user.regionfs.home /mnt/r/arguments >/mnt/r/home
          (setsid env -i sh -c 'trap "echo ended >/mnt/r/child; exit" TERM; touch ready; tail -f /dev/null & wait' &)
          until [ -e ready ]; do sleep 0.1; done
          trap 'exit 5' USR2; kill -USR2 $PPID; while sleep 0.1; do :; done
          END
          regionfs run /mnt/r --hosts gpu01 --memory 32M --stage-out out sh command --memory 1 @command\
          """;
      Shell.Result result = hosts.on("login", run);
      assertThat(result.exit()).as(result.err()).isEqualTo(5);
      assertThat(result.err()).contains("is up on 1 host:", "has left running");
      assertThat(hosts.shared.resolve("out/arguments")).hasContent("--memory 1 @command");
      assertThat(hosts.shared.resolve("out/home")).hasContent("gpu01");
      assertThat(hosts.shared.resolve("out/child")).hasContent("ended");
      assertThat(hosts.traces()).isEmpty();
    }
  }

  @Test
  void ctrlCLetsTheCommandSaveAndASecondOneEndsIt() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      String interrupt =
          """
          cat >command <<'END'
          trap 'sleep 4; echo saved >/mnt/r/checkpoint; trap "" INT; touch saved' INT
          touch ready; while :; do sleep 0.1; done
          END
          press() { until [ -e $1 ] || [ -e ended ]; do sleep 0.1; done; printf '\\003'; }
          run='exec env --default-signal=INT' # tests in a background job inherit it as ignored
          run+=' regionfs run /mnt/r --hosts gpu01 --memory 32M --grace 1h --stage-out out bash command'
          { press ready; press saved; } | { script -qec "$run" /dev/null; echo "exit code $?"; touch ended; }\
          """;
      assertThat(hosts.on("login", interrupt).out()).contains("exit code 143");
      assertThat(hosts.shared.resolve("out/checkpoint")).hasContent("saved");
      assertThat(hosts.traces()).isEmpty();
    }
  }

  @Test
  void aForwardedCommandEndsWithItsCallerAndIsNotRepeatedElsewhere() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      String interrupt =
          """
          regionfs up /mnt/r --hosts gpu01,gpu02 --memory 32M || exit
          bench='regionfs bench --cluster --seconds 1h /mnt/r'
          runs() { ssh -n gpu02 ls /mnt/r | grep -q bench; }
          $bench & until runs; do sleep 0.2; done
          kill $!; while runs; do sleep 0.2; done
          { until runs; do sleep 0.2; done; printf '\\003'; } | script -qec "$bench" /dev/null
          echo "exit code $?"; ssh gpu02 ls /mnt/r; regionfs down /mnt/r\
          """;
      assertThat(hosts.on("login", interrupt).succeeded().out())
          .contains("exit code 130")
          .doesNotContain("regionfs-bench-");
    }
  }

  @Test
  void aHostWhoseConnectionBreaksLeavesItsFilesToTheOthersAndLaterOnesAreNamed() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      String run =
          """
          cat >command <<'END'
          ssh gpu02 'echo kept >/mnt/r/file'
          kill $(ps -o pid=,args= --ppid $PPID | awk '/ssh .*gpu02/ { print $1 }')
          while ssh gpu02 'ls -d /tmp/regionfs-up-*' >/dev/null 2>&1; do sleep 0.5; done
          ssh gpu02 'echo late >/mnt/r/stray'
          END
          regionfs run /mnt/r --hosts gpu01,gpu02 --memory 32M --stage-out out -- sh command\
          """;
      Shell.Result result = hosts.on("login", run);
      assertThat(result.err())
          .contains("gpu02 leaves", "gpu02: files such as /mnt/r/stray")
          .doesNotContain("stays up");
      assertThat(result.exit()).isOne();
      assertThat(hosts.shared.resolve("out/file")).hasContent("kept");
      hosts.on("gpu02", "rm /mnt/r/stray").succeeded();
      hosts.awaitNoTraces();
    }
  }

  @Test
  void aJobHasItsFilesystemUntilItEnds() throws Exception {
    assumeThat(Path.of("/usr/sbin/slurmd")).as("slurmd is installed").exists();
    assumeThat(Path.of("/usr/sbin/slurmctld")).as("slurmctld is installed").exists();
    try (SshHosts hosts = new SshHosts(2)) {
      hosts.startSlurm();
      Files.writeString(
          hosts.shared.resolve("job"),
          """
          #!/bin/bash
          export LC_ALL=C
          cat >command <<'END'
          for signal in USR1 USR2 INT TERM; do scancel --signal=$signal "$SLURM_JOB_ID"; done
          srun sh -c 'echo "$LC_ALL" >"$REGIONFS_MOUNT/$(hostname)"; exit 7'
          END
          regionfs run /mnt/r --memory 32M --stage-out out -- sh command
          echo "exit code $?"
          regionfs up /mnt/r --memory 32M
          touch ready
          sleep 600
          """);
      String log =
          hosts
              .on(
                  "login",
                  """
                  job=$(sbatch --parsable --nodes=2 --gpus=4 --output=log job)
                  while [ ! -e ready ] && [ -n "$(squeue --noheader)" ]; do sleep 0.2; done
                  ssh gpu02 grep -c /mnt/r /proc/mounts; scancel "$job"; cat log\
                  """)
              .out();
      assertThat(log).startsWith("1\n").contains("exit code 7\n", "\n/mnt/r is up on 2 hosts");
      assertThat(hosts.shared.resolve("out/gpu02")).hasContent("C");
      hosts.awaitNoTraces();
    }
  }
}
