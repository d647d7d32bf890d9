package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.testing.Polling;
import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Ordinary users on hosts that are shared, hardened and cleaned. */
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class SiteIT {
  /** Defines 'as USER COMMAND...', which runs in the user's home. */
  private static final String AS =
      """
      set -e; exec 2>&1; install -d -o guest guest; install -d -o colleague colleague
      as() { setpriv --reuid $1 --regid $(id -g $1) --clear-groups env -C $1 HOME="$PWD/$1" "${@:2}"; }
      """;

  private static String on(SshHosts hosts, String host, String script) throws Exception {
    assumeThat(hosts.on(host, AS + "as guest /usr/bin/test -x '" + Shell.REGIONFS + "'").exit())
        .as("other users can read the checkout")
        .isZero();
    Shell.Result result = hosts.on(host, AS + script);
    assertThat(result.exit()).as("%s", result.out()).isZero();
    return result.out();
  }

  private static void awaitLogs(SshHosts hosts, String text, String... users) {
    for (String user : users) {
      Polling.awaitPassed(
          () -> assertThat(hosts.shared.resolve(user + "/log")).content().contains(text));
    }
  }

  private static void awaitSuccess(SshHosts hosts, String... users) {
    awaitLogs(hosts, "\nexit code ", users);
    for (String user : users) {
      assertThat(hosts.shared.resolve(user + "/log")).content().contains("\nexit code 0");
    }
  }

  @Test
  void twoUsersStartTheirJobsAtOnceOnHostsWithAllTraits() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      List<String> both = List.of("gpu01", "gpu02");
      hosts.startSlurm(SshHosts.hasCgroupsForSlurm());
      for (String host : both) {
        on(
            hosts,
            host,
            "for d in /tmp /dev/shm; do mount -o remount,bind,noexec $d; done; mkdir -p /run/user");
      }
      on(
          hosts,
          "login",
          """
          cat >job <<'END'
          #!/bin/bash
          #SBATCH --nodes=2 --cpus-per-task=1 --mem=1500M --output=log
          module() { echo "loaded $2"; }; export -f module
          install -D -m 755 "$(command -v fusermount)" env/bin/fusermount
          ln -s /bin/sh env/bin/python; echo beside >beside; ln -s ../beside env/relative; mkdir input
          export PATH=$PWD/env/bin:$PATH XDG_RUNTIME_DIR=/run/user/$UID _JAVA_OPTIONS='-XX:+UseParallelGC -Xms4g'
          regionfs run /tmp/scratch-$SLURM_JOB_ID --memory 32M --encrypt --stage-in input --stage-out results -- bash -e ../train
          echo "exit code $?"
          END
          cat >train <<'END'
          module load cuda; until [ -e ../cleaned ]; do sleep 0.2; done
          regionfs cache add --keep-links env "$REGIONFS_MOUNT/env"
          srun "$REGIONFS_MOUNT/env/bin/python" -c 'cd $REGIONFS_MOUNT; echo $(id -un; cat env/relative) >$(hostname)'
          END
          as guest sbatch ../job; as colleague sbatch ../job\
          """);
      awaitLogs(hosts, "loaded cuda", "guest", "colleague");
      for (String host : both) {
        on(hosts, host, "install -d -o guest /run/user/1234; rm -r /tmp/regionfs-*");
      }
      on(hosts, "login", "touch cleaned");
      awaitSuccess(hosts, "guest", "colleague");
      for (String host : both) {
        assertThat(hosts.shared.resolve("guest/results/" + host)).hasContent("guest beside");
        assertThat(hosts.shared.resolve("colleague/results/" + host))
            .hasContent("colleague beside");
      }
      hosts.awaitNoTraces();
    }
  }

  /** The memory variables are those that a job inherits from the job in which it was submitted. */
  @Test
  void allComponentsOfAHeterogeneousJobMountAndAreWarned() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      hosts.startSlurm();
      on(
          hosts,
          "login",
          """
          cat >job <<'END'
          #!/bin/bash
          #SBATCH --nodes=1 --mem=1500M --output=log
          #SBATCH hetjob
          #SBATCH --nodes=1 --mem=1500M --ntasks=2 --gpus-per-task=1
          SLURM_MEM_PER_CPU=4000 regionfs run /tmp/scratch --memory 32M --grace 1m --stage-out results -- \\
            env -u SLURM_MEM_PER_CPU srun bash ../train : bash ../train &
          until [ -e gpu01 -a -e gpu02 ] || ! kill -0 $!; do sleep 0.2; done
          kill $!; wait $!; echo "exit code $?"
          END
          cat >train <<'END'
          trap 'echo saved >$REGIONFS_MOUNT/$(hostname); exit 0' TERM
          touch $(hostname); while :; do sleep 0.2; done
          END
          as guest sbatch ../job\
          """);
      awaitLogs(hosts, "exit code ", "guest");
      String log = Files.readString(hosts.shared.resolve("guest/log"));
      assertThat(log).contains("is up on 2 hosts");
      for (String host : List.of("gpu01", "gpu02")) {
        assertThat(hosts.shared.resolve("guest/results/" + host)).as("%s", log).hasContent("saved");
      }
      hosts.awaitNoTraces();
    }
  }

  @Test
  void aJobWithTooLittleMemoryIsRefusedBeforeTheKernelKillsIt() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      hosts.startSlurm(true);
      on(
          hosts,
          "login",
          """
          as guest sbatch --mem=200M --output=log --wrap 'regionfs doctor | grep -A 1 ^fail
            regionfs run /tmp/scratch touch ran; echo "exit code $?"'\
          """);
      awaitLogs(hosts, "exit code ", "guest");
      assertThat(hosts.shared.resolve("guest/log"))
          .content()
          .containsPattern("(?m)^fail .*the job has only 200 MiB")
          .containsPattern("run: the job has only 200 MiB.*--mem\\nexit code 1\\n");
    }
  }

  @Test
  void aJobOnOneMachineNeedsNoOptionAndItsCommandsFindItsMount() throws Exception {
    String script =
        """
        cat >job <<'END'
        mkdir /tmp/job/of-the-job other/of-the-directory
        touch /tmp/job/of-the-job/file other/of-the-directory/file
        echo x >/tmp/job/sealed; regionfs seal /tmp/job/sealed; regionfs prefetch
        regionfs du; cd other; env -u REGIONFS_MOUNT regionfs du
        ! regionfs drain nobody
        END
        as guest regionfs mount other --memory 32M
        as guest env REGIONFS_WITHOUT=after-6.8 regionfs run /tmp/job -- sh -e ../job
        as guest regionfs umount other\
        """;
    try (SshHosts hosts = new SshHosts(1)) {
      assertThat(on(hosts, "gpu01", script))
          .containsSubsequence(
              "is up on 1 host",
              "1 file with 2 B loaded",
              "of-the-job",
              "of-the-directory",
              "several mounts")
          .doesNotContain("-o restart");
    }
  }

  @Test
  void filesThatAreMadeWhileAUserMountsAgainAreInTheMount() throws Exception {
    String script =
        """
        cat >job <<'END'
        regionfs mount mine --memory 64M --state-dir state
        until [ -e stop ]; do n=$((n + 1)); if echo $n 2>/dev/null >mine/$n; then echo $n; fi; sleep 0.001; done >made &
        kill -KILL $(cat state/lock); while stat -f mine >/dev/null 2>&1; do sleep 0.1; done
        regionfs mount mine --memory 64M --state-dir state
        touch stop; wait
        for n in $(cat made); do [ -e mine/$n ] || echo "missing: $n"; done
        grep -h 'from beneath' state/regionfs.log
        regionfs umount mine --discard; ls -A mine | sed 's/^/missing: /'
        END
        as guest bash -e ../job\
        """;
    try (SshHosts hosts = new SshHosts(1)) {
      assertThat(on(hosts, "gpu01", script)).contains("from beneath").doesNotContain("missing");
    }
  }

  @Test
  void theCommandInheritsWhatItWouldWithoutRun() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      String said =
          on(
              hosts,
              "gpu01",
              """
              cat >job <<'END'
              module() { :; }; export -f module; export SHELLOPTS
              ulimit -Sn 777; umask 027; trap '' HUP PIPE USR1; exec 7</dev/null 200>lock
              look='tr "\\0" "\\n" </proc/$$/environ | grep -av "^REGIONFS_[MHR]"; cat /proc/self/limits; ls /proc/self/fd
                grep -E "^(Sig[BI]|Umask)" /proc/self/status'
              odd=(env --block-signal=WINCH LC_ALL= a.b=$'\\xff\\n' PS1=prompt JAVA_TOOL_OPTIONS=-XX:+UseG1GC)
              "${odd[@]}" bash -c "$look" >without
              "${odd[@]}" regionfs run /tmp/r --hosts gpu01 --memory 32M bash -c "$look" >with
              diff -a without with && grep -ac 777 with && [ ! -e /tmp/r ] || exit
              regionfs run /tmp/r --hosts gpu01 ./missing; echo "exit code $?"
              END
              as guest bash ../job\
              """);
      assertThat(said).containsOnlyOnce("is up on").contains("command not found", "exit code 127");
    }
  }

  @Test
  void aCommandThatStartsInTheMountPointWritesIntoTheMount() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      on(
          hosts,
          "gpu01",
          """
          as guest sh -ec 'mkdir /tmp/r; cd /tmp/r
            regionfs run . --hosts gpu01 --memory 32M --stage-out ~/results sh -c "echo kept >file"'\
          """);
      assertThat(hosts.shared.resolve("guest/results/file")).hasContent("kept");
    }
  }

  /** As on Red Hat's systems, sh is bash, and so takes its settings from the environment. */
  @Test
  void theJobsShellToolsAndSearchPathsDoNotReachOurProcesses() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      String said =
          on(
              hosts,
              "gpu01",
              """
              mount --bind /bin/bash "$(readlink -f /bin/sh)"
              cat >job <<'END'
              mkdir bin; printf '#!/bin/sh\\nexit 1\\n' >bin/tar; chmod +x bin/tar
              mkdir lib; install "$(command -v fusermount)" /mnt/fusermount
              LC_ALL=C sed s,/bin/fusermount,/mnt/fusermount, /usr/lib/*/libfuse.so.2 >lib/libfuse.so.2
              set -euo pipefail; shopt -s failglob; ulimit -Sf 1000
              export SHELLOPTS BASHOPTS TMOUT=1 PATH=/tmp/r/bin:$PWD/bin:$PATH LD_LIBRARY_PATH=/tmp/r/lib:$PWD/lib TMPDIR=/tmp/r
              export JAVA_TOOL_OPTIONS=-XX:MaxPermSize=1g
              regionfs run /tmp/r --hosts gpu01 --memory 32M --stage-out results bash -c '
                sleep 2; regionfs status --verbose; kill -KILL $(cat /tmp/regionfs-up-*/node/lock); printf %q "$0" >/tmp/r/word' $'caf\\351'
              END
              as guest bash ../job\
              """);
      assertThat(said).contains("All is well", "0 after a crash; the mount survives a crash");
      assertThat(hosts.shared.resolve("guest/results/word")).hasContent("$'caf\\351'");
      hosts.awaitNoTraces();
    }
  }

  @Test
  void aFullTmpCostsNoResultsAndIsRefusedWithACureThatWorks() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      String said =
          on(
              hosts,
              "gpu01",
              """
              mount -o remount,size=200M /tmp; run='as guest regionfs run /mnt/r --hosts gpu01 --memory 32M'
              $run --stage-out results sh -c 'echo kept >/mnt/r/file; sync /mnt/r; cat /dev/zero >/tmp/full; sleep 3'
              cat /dev/zero >>/tmp/full || :
              as guest regionfs doctor | grep '^warn  state of run'
              $run touch ran || $run --state-dir /mnt/state touch cured\
              """);
      assertThat(said).containsPattern("gpu01: /tmp has .* give --state-dir");
      assertThat(hosts.shared.resolve("guest/results/file")).hasContent("kept");
      assertThat(hosts.shared.resolve("guest/ran")).doesNotExist();
      assertThat(hosts.shared.resolve("guest/cured")).exists();
    }
  }

  @Test
  void runAndDoctorNameWhatKeepsAUserFromMounting() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      String said =
          on(
              hosts,
              "gpu01",
              """
              for as in 'as guest setpriv --no-new-privs' 'as guest prlimit --fsize=9000000' 'setpriv --reuid 4321 env HOME=/tmp'; do
                $as regionfs run /tmp/r --hosts gpu01 touch /tmp/ran || $as regionfs doctor || :
              done
              as guest sh -c 'umask 177; regionfs run /tmp/r --hosts gpu01 touch /tmp/ran' || [ ! -e /tmp/ran ]\
              """);
      for (String cause : List.of("no_new_privs", "files may have only", "has no name")) {
        assertThat(said).containsPattern("gpu01: .*" + cause).containsPattern("\nfail .*" + cause);
      }
      assertThat(said).contains("umask u+rwx");
    }
  }

  @Test
  void onlyItsUserReachesANodeFromAContainerAndCleanersCostNoResults() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      String said =
          on(
              hosts,
              "gpu01",
              """
              echo user_allow_other >fuse.conf; mount --bind fuse.conf /etc/fuse.conf
              cat >container <<'END'
              mount -t tmpfs none /run; mkdir /run/data; mount --bind /mnt/r/sub /run/data; mount -t tmpfs none /mnt
              regionfs status; regionfs region /run/data/file; regionfs restart /run/data || echo refused
              regionfs balance /run/data || :; mount -t tmpfs none /opt; regionfs cache add /opt /run/data/cache || :
              END
              as guest sh -ec 'regionfs up /mnt/r --hosts gpu01 --memory 32M -o allow_other; mkdir /mnt/r/sub; echo kept >/mnt/r/sub/file'
              export -f as; unshare -mpf --mount-proc bash -c 'as guest unshare -rmn sh -e ../container'
              as colleague getfattr -n system.regionfs.control.a:0:eA== /mnt/r || :
              as guest env XDG_RUNTIME_DIR="$PWD/guest" regionfs restart /mnt/r
              for directory in /tmp/regionfs-*; do if flock -n $directory true; then echo "unmarked $directory."; fi; done
              rm -r /tmp/regionfs-*
              as guest regionfs down /mnt/r --hosts gpu01 --stage-out results\
              """);
      assertThat(said)
          .contains("All is well", "outside of any container", "Operation not permitted")
          .contains("only a part of the filesystem", "/opt is another directory for the daemon")
          .doesNotContainPattern("unmarked .*(1234|gpu01)\\.");
      assertThat(hosts.shared.resolve("guest/results/sub/file")).hasContent("kept");
      hosts.awaitNoTraces();
    }
  }

  @Test
  void rootOfAContainerCannotCommandTheNodeOfItsHost() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      String said =
          on(
              hosts,
              "gpu01",
              """
              regionfs up /mnt/r --hosts gpu01 --memory 32M
              unshare -m sh -ec 'mount -t tmpfs none /run; mount -t tmpfs none /tmp/regionfs-up-*-; regionfs status /mnt/r
                ! setpriv --bounding-set -sys_admin --inh-caps -sys_admin regionfs status /mnt/r'\
              """);
      assertThat(said)
          .containsOnlyOnce("All is well")
          .contains("is not in a RegionFS mount of this user");
    }
  }

  @Test
  void whatEndsAnAgentReachesTheUser() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      String said =
          on(
              hosts,
              "login",
              """
              mkdir bin; printf '#!/bin/sh\\nREGIONFS_JAVA_OPTS=$OF_HOST exec /bin/sh\\n' >bin/ssh; chmod +x bin/ssh
              for option in -Xmx2m -Djffi.extract.dir=/proc; do
                OF_HOST=$option PATH=$PWD/bin:$PATH as guest regionfs run /tmp/r --hosts gpu01 true || :
              done\
              """);
      assertThat(said)
          .containsPattern("gpu01: .*heap")
          .contains("UnsatisfiedLinkError")
          .doesNotContain("no progress");
    }
  }

  @Test
  void stepsWithTheirOwnMountsAreRefusedWithACureThatWorks() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      on(
          hosts,
          "gpu01",
          """
          real=$(readlink -f "${REGIONFS_SLURM:-}/usr/sbin/slurmstepd"); [ -e "$real" ] || exit 0; cp "$real" slurmstepd
          printf '#!/bin/sh\\nexec unshare --mount --propagation slave %s "$@"\\n' "$PWD/slurmstepd" >step; chmod +x step
          mount --bind step "$real"; mount --make-shared /mnt\
          """);
      hosts.startSlurm();
      on(
          hosts,
          "login",
          """
          as guest sbatch --output=log --wrap 'regionfs doctor --json
            regionfs run /mnt/r --memory 32M srun touch ran
            regionfs run /mnt/r --memory 32M --ssh --stage-out results srun touch /mnt/r/seen; echo "exit code $?"'\
          """);
      awaitSuccess(hosts, "guest");
      assertThat(hosts.shared.resolve("guest/log"))
          .content()
          .contains("may not see the mount", "would not see /mnt/r")
          .containsOnlyOnce("is up on");
      assertThat(hosts.shared.resolve("guest/ran")).doesNotExist();
      assertThat(hosts.shared.resolve("guest/results/seen")).exists();
    }
  }

  @Test
  void theNextJobRemovesWhatAKilledOneHasLeftAtAnotherMountPoint() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      hosts.startSlurm();
      String submit =
          "as guest sbatch --output=log --wrap 'exec regionfs run /tmp/scratch-$SLURM_JOB_ID --memory 32M %s'";
      on(hosts, "login", submit.formatted("sleep 600"));
      awaitLogs(hosts, "scratch-1 is up", "guest");
      on(
          hosts,
          "gpu01",
          "guard=$(echo /tmp/regionfs-up-*/guard-*); kill -KILL ${guard##*-}; scancel 1");
      Polling.awaitPassed(() -> assertThat(on(hosts, "login", "squeue --noheader")).isEmpty());
      assertThat(hosts.traces()).contains("/dev/shm/");
      on(hosts, "login", submit.formatted("true"));
      awaitLogs(hosts, "scratch-2 is up", "guest");
      hosts.awaitNoTraces();
      assertThat(on(hosts, "gpu01", "ls /tmp")).doesNotContain("scratch");
    }
  }
}
