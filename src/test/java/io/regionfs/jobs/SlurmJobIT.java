package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Polling;
import io.regionfs.testing.cluster.SshHosts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** However Slurm ends the manual's batch job, its next run has what the tasks have saved. */
@SuppressWarnings("try") // the fixture may be interrupted
class SlurmJobIT {
  /** Each task counts its checkpoints, and saves one at SIGTERM. With two it has finished. */
  private static final String TRAIN =
      """
      shard=$REGIONFS_MOUNT/checkpoints/$SLURM_PROCID
      step=$(cat "$shard" 2>/dev/null || echo 0)
      save() {
        trap '' TERM
        echo saving; sleep 2; echo $((step + 1)) >"$shard"
        while [ -e stubborn ]; do mkdir -p "$REGIONFS_MOUNT/logs"; sleep 0.1; done
        exit 0
      }
      trap save TERM
      echo "task $SLURM_PROCID has step $step"
      while [ "$step" != 2 ]; do sleep 1 & wait; done
      """;

  private static void awaitStep(BatchJob job, int step) {
    job.awaitLog("task 0 has step " + step, "task 1 has step " + step);
  }

  @Test
  void aJobGoesOnAfterAWarningAndARequeueUntilItHasFinished() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      BatchJob job = new BatchJob(hosts, TRAIN);
      job.submit();
      awaitStep(job, 0);
      job.run("scancel --batch --signal=TERM 1");
      job.resume();
      awaitStep(job, 1);
      job.run("scontrol requeue 1");
      job.resume();
      awaitStep(job, 2);
      job.awaitState("COMPLETED");
      hosts.awaitNoTraces();
    }
  }

  @Test
  @Tag("full")
  void eachTaskOfAHeterogeneousStepIsWarned() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      BatchJob job = new BatchJob(hosts, TRAIN);
      job.edit("srun ./train", "srun -N1 -n1 ./train : -N1 -n1 ./train");
      job.submit();
      awaitStep(job, 0);
      job.run("scancel --batch --signal=TERM 1");
      job.resume();
      awaitStep(job, 1);
    }
  }

  @Test
  @Tag("full")
  void aCommandWithoutSrunGetsSigtermIfSlurmSignalsOnlyRun() throws Exception {
    cancelCommandWithoutSrun(true);
  }

  @Test
  @Tag("full")
  void aCommandThatSlurmHasSignalledGetsNoSecondSigterm() throws Exception {
    cancelCommandWithoutSrun(false);
  }

  private static void cancelCommandWithoutSrun(boolean cgroups) throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      String train =
          """
          trap 'trap - TERM; sleep 2; echo saved >"$REGIONFS_MOUNT/checkpoints/last"; exit' TERM
          echo training; while :; do sleep 1 & wait; done
          """;
      BatchJob job = new BatchJob(hosts, train, cgroups);
      job.run(
          "sbatch --output=log --wrap 'exec regionfs run /tmp/r --memory 32M --persist checkpoints=saved ./train'");
      job.awaitLog("training");
      job.run("scancel 1");
      job.awaitState("CANCELLED");
      job.run("regionfs load saved loaded");
      assertThat(job.run("cat loaded/last")).isEqualTo("saved");
      hosts.awaitNoTraces();
    }
  }

  @Test
  @Tag("full")
  void eachTimeLimitWarnsTasksBehindAScriptAndAPipe() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      BatchJob job = new BatchJob(hosts, TRAIN);
      job.edit("srun ./train", "sh -c 'srun ./train | tee copy'");
      job.submit();
      for (int step = 0; step < 2; step++) {
        awaitStep(job, step);
        job.run("scontrol update JobId=1 TimeLimit=9");
        job.resume();
      }
      awaitStep(job, 2);
    }
  }

  @Test
  @Tag("full")
  void theWarningOfAPreemptionRequeuesButACancelledJobStaysSo() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      BatchJob job = new BatchJob(hosts, TRAIN);
      job.submit();
      awaitStep(job, 0);
      job.run("scancel --signal=TERM 1"); // only the steps, as a grace time begins
      job.resume();
      awaitStep(job, 1);
      job.run("scancel 1");
      job.awaitState("CANCELLED");
      job.run("regionfs load saved loaded");
      assertThat(job.run("cat loaded/0 loaded/1")).isEqualTo("2\n2");
      hosts.awaitNoTraces();
    }
  }

  @Test
  @Tag("full")
  void userSignalsThatReachOnlyTheStepsAreWarnings() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      BatchJob job = new BatchJob(hosts, TRAIN.replace("TERM", "USR1 USR2"));
      job.submit();
      for (int step = 0; step < 2; step++) {
        awaitStep(job, step);
        job.run("scancel --signal=USR%d 1".formatted(step + 1));
        job.resume();
      }
      awaitStep(job, 2);
      job.awaitState("COMPLETED");
      assertThat(job.log()).doesNotContain("copied through");
      hosts.awaitNoTraces();
    }
  }

  @Test
  @Tag("full")
  void tasksThatDoNotEndKeepTheirCheckpointsAndLeaveNothing() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      BatchJob job = new BatchJob(hosts, TRAIN);
      job.edit("--grace 5m", "--grace 15s");
      job.edit("--signal=B:TERM@600", "");
      job.run("touch stubborn");
      job.submit();
      awaitStep(job, 0);
      job.run("scancel --batch --signal=TERM 1");
      job.resume();
      awaitStep(job, 1);
      job.run("scontrol update JobId=1 TimeLimit=1");
      job.awaitState("TIMEOUT");
      assertThat(job.log()).contains("--grace gives it more time");
      hosts.awaitNoTraces();
      assertThat(hosts.on("gpu02", "find /tmp -path '/tmp/scratch-*/*'").succeeded().out())
          .isEmpty();
      job.submit();
      awaitStep(job, 2);
    }
  }

  @Test
  @Tag("full")
  void commandsThatOnlyLookFindTheJobFromTheLoginHost() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      BatchJob job = new BatchJob(hosts, TRAIN);
      job.submit();
      awaitStep(job, 0);
      String mount = job.mountPoint();
      assertThat(job.run("regionfs status"))
          .contains("All is well: 2 hosts up", mount, "/checkpoints has no files saved in");
      assertThat(job.run("regionfs top -b -n 1 " + mount + "/checkpoints")).contains("gpu02");
      assertThat(job.run("sh -c 'regionfs status /tmp/other 2>&1; true'"))
          .contains("/tmp/other is in no RegionFS of this host or of your job 1");
      assertThat(job.run("regionfs host list")).contains("gpu01", "gpu02");
      assertThat(job.run("env REGIONFS_MOUNT=" + mount + " regionfs du")).contains("(total)");
      assertThat(job.run("regionfs cache list --json")).contains("\"caches\"");
      assertThat(job.run("sh -c 'regionfs prefetch 2>&1; true'"))
          .contains(mount + " has no sealed or cached files");
      assertThat(job.run("sh -c 'regionfs drain gpu01 2>&1; true'"))
          .contains("no RegionFS is mounted");
      String page =
          """
          bash -c 'regionfs top --http 127.0.0.1:7480 >page & until grep -q Ctrl-C page; do kill -0 $! || exit; sleep 0.2; done
            exec 3<>/dev/tcp/127.0.0.1/7480; printf "GET /now.json$(grep -o "?token=[0-9a-f]*" page) HTTP/1.0\\r\\nHost: 127.0.0.1:7480\\r\\n\\r\\n" >&3; cat <&3; kill $!'\
          """;
      assertThat(job.run(page)).contains("\"name\":\"gpu02\"");
    }
  }

  @Test
  @Tag("full")
  void aSilentHostIsNamedBeforeSlurmNotices() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      BatchJob job = new BatchJob(hosts, TRAIN);
      job.submit();
      awaitStep(job, 0);
      hosts.on("login", "ip link set gpu02 down").succeeded();
      job.awaitLog("gpu02 has not answered for 30 s");
      hosts.on("login", "ip link set gpu02 up").succeeded();
      job.awaitLog("gpu02 answers again");
      job.run("scancel --batch --signal=TERM 1");
      job.resume();
      awaitStep(job, 1);
      assertThat(job.log()).doesNotContain("gpu01 has not answered", "has lost its step");
    }
  }

  @Test
  @Tag("full")
  void whatAKilledRunHasLeftDoesNotStopTheNext() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      BatchJob job = new BatchJob(hosts, TRAIN);
      // A cluster of 'up' is kept, as that of 'run' is during its last pass.
      job.edit(
          "exec regionfs",
          """
          [ -n "$SLURM_RESTART_COUNT" ] || { regionfs up "$mount"; echo waiting; sleep 600; }
          exec regionfs\
          """);
      job.submit();
      job.awaitLog("is up on 2 hosts", "waiting\n");
      String killAgent = "guard=$(echo /tmp/regionfs-up-*/guard-*); kill -KILL ${guard##*-}";
      hosts.on("gpu02", killAgent).succeeded();
      job.run("scontrol requeue 1");
      job.awaitState("PENDING");
      String mount = job.mountPoint();
      hosts.on("gpu01", "install -d -o guest " + mount + "; touch " + mount + "/stray").succeeded();
      job.resume();
      awaitStep(job, 0);
      assertThat(job.log()).contains("hides files such as " + mount + "/stray");
    }
  }

  @Test
  @Tag("full")
  void aJobIsRequeuedWhenItsMetadataReplicaDiesAndTheNextHasTheSameMountPoint() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      String train =
          """
          cd "$REGIONFS_MOUNT/checkpoints"
          [ "$SLURM_PROCID" = 0 ] || exit 0
          if [ -e latest ]; then echo "job $SLURM_JOB_ID resumes from $(cat latest)"; exit; fi
          ln -s "$PWD/trainer_state.json" latest; sleep 0.1; echo weights >trainer_state.json; sync .
          trap '' TERM; while :; do ls >/dev/null; sleep 0.1; done
          """;
      BatchJob job = new BatchJob(hosts, train);
      job.edit("--grace 5m", "--grace 5m --persist-every 1s");
      job.submit();
      Polling.awaitPassed(() -> job.run("grep -q weights saved/current/trainer_state.json"));
      hosts.on("gpu01", "kill -KILL $(cat /tmp/regionfs-up-*/replica/lock)").succeeded();
      job.awaitLog("the only metadata replica, on gpu01, has died");
      job.resume();
      job.awaitLog("job 1 resumes from weights");
      job.awaitState("COMPLETED");
      hosts.awaitNoTraces();

      String mount = job.mountPoint();
      hosts.on("gpu02", "install -d -o guest " + mount + "; touch " + mount + "/stray").succeeded();
      job.submit();
      job.awaitLog("job 2 resumes from weights", "hides files such as");
      job.awaitState(2, "COMPLETED");
      assertThat(job.log()).doesNotContain("was written in", "beneath the mount");
    }
  }
}
