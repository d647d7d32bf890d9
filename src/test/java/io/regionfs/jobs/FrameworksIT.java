package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Real frameworks resume by their own logic under the manual's batch script. Each program of {@code
 * frameworks/} gets a warning in step 4 and a requeue in step 8, and must repeat no step.
 */
@EnabledIfSystemProperty(
    named = "regionfs.frameworks",
    matches = ".+",
    disabledReason = "scripts/test --frameworks runs it")
@SuppressWarnings("try") // the fixture may be interrupted
class FrameworksIT {
  private static final String MARKER = "--persist-marker trainer_state.json";
  private static final Path EXAMPLE = Shell.TOP.resolve("docs/examples/training");
  private static final String WITH_PYTHON =
      "env PATH='%s/bin':\"$PATH\" ".formatted(System.getProperty("regionfs.frameworks"));

  @SuppressWarnings("InlineFormatString") // a script of its own
  private static final String TRAIN =
      """
      export RANK=$SLURM_PROCID LOCAL_RANK=0 WORLD_SIZE=2 MASTER_ADDR=gpu01 MASTER_PORT=29500
      export HF_HUB_OFFLINE=1 OMP_NUM_THREADS=1
      exec '%s/bin/python' -B '%s/src/test/resources/frameworks/%s' "$REGIONFS_MOUNT/checkpoints"
      """;

  @Test
  void trainer() throws Exception {
    train("with_trainer.py", MARKER, "scontrol requeue 1");
  }

  /** At SIGUSR1, Lightning saves and requeues the job itself. */
  @Test
  void lightning() throws Exception {
    train("with_lightning.py", "", "scancel --signal=USR1 1");
  }

  /** The example as it stands, with a warning and a sudden requeue. */
  @Test
  void theExampleEndsWithTheWeightsOfAJobWithoutRegionFs() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      BatchJob job = new BatchJob(hosts, "");
      job.run("cp -r '" + EXAMPLE + "/.' .");
      job.run(WITH_PYTHON + "python3 make_inputs.py inputs");
      job.run(WITH_PYTHON + "sbatch --nodes=2 --output=log job.sbatch");
      job.awaitLog("saved step 20,");
      job.run("scancel --batch --signal=TERM 1");
      job.resume();
      job.awaitLog("saved step 60,");
      job.run("scontrol requeue 1");
      job.resume();
      job.awaitLog("finished with weights");
      job.awaitState("COMPLETED");
      System.out.println(job.log());

      List<String> said =
          job.log().lines().filter(line -> line.matches("(saved|starts|finished) .*")).toList();
      assertThat(said).filteredOn(line -> line.startsWith("starts")).hasSize(3);
      for (int line = 1; line < said.size(); line++) {
        if (said.get(line).startsWith("starts")) {
          assertThat(said.get(line - 1))
              .startsWith("saved step " + said.get(line).split(" ", -1)[3] + ",");
        }
      }
      String plain =
          "MASTER_ADDR=gpu01 MASTER_PORT=29500 srun --nodes=2 --ntasks=2 python3 train.py";
      assertThat(job.run(WITH_PYTHON + plain + " inputs plain --step-seconds 0"))
          .endsWith(said.getLast());
      awaitNoTracesOfOurs(hosts, "gpu01", "gpu02");
    }
  }

  @Test
  void theExampleRunsWithoutSlurm() throws Exception {
    try (SshHosts hosts = new SshHosts(1)) {
      String asGuest = "setpriv --reuid guest --regid 1234 --clear-groups env HOME=/tmp ";
      Shell.Result tried = hosts.on("gpu01", asGuest + WITH_PYTHON + "'" + EXAMPLE + "/try'");
      assertThat(tried.succeeded().err()).as("advice for a shared mount").doesNotContain("--share");
      assertThat(tried.out())
          .containsPattern(
              "(?s)saved step (\\d+),[^\\n]*\\n== .*starts after step \\1 of 80.*finished");
      awaitNoTracesOfOurs(hosts, "gpu01");
    }
  }

  /** In each worker of a DataLoader, OpenMP leaves a file of its own, also without RegionFS. */
  private static void awaitNoTracesOfOurs(SshHosts hosts, String... names) throws Exception {
    for (String name : names) {
      hosts.on(name, "rm -f /dev/shm/__KMP_REGISTERED_LIB_*").succeeded();
    }
    hosts.awaitNoTraces();
  }

  private static void train(String program, String marker, String requeue) throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      BatchJob job =
          new BatchJob(
              hosts,
              TRAIN.formatted(System.getProperty("regionfs.frameworks"), Shell.TOP, program));
      job.edit(MARKER, marker);
      job.submit();
      job.awaitLog("rank 0 waits in step 4", "rank 1 waits in step 4");
      job.run("scancel --batch --signal=TERM 1");
      job.resume();
      job.awaitLog("rank 0 waits in step 8", "rank 1 waits in step 8");
      job.run(requeue);
      job.resume();
      job.awaitLog("rank 0 ends after step 10", "rank 1 ends after step 10");
      job.awaitState("COMPLETED");
      System.out.println(job.log());
      assertThat(job.log().lines().filter(line -> line.startsWith("rank 1 starts after step ")))
          .map(line -> line.replaceFirst(".* ", ""))
          .containsExactly("0", "4", "8");
      hosts.awaitNoTraces();
    }
  }
}
