package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.manual.ManualScript;
import io.regionfs.testing.Polling;
import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The manual's batch script, as job 1 of an ordinary user on two hosts of a Slurm of its own. */
final class BatchJob {
  private final SshHosts hosts;
  private final Path directory;

  /**
   * @param train the lines of bash that each task runs
   */
  BatchJob(SshHosts hosts, String train) throws IOException, InterruptedException {
    this(hosts, train, Boolean.getBoolean("regionfs.slurm.cgroups"));
  }

  BatchJob(SshHosts hosts, String train, boolean cgroups) throws IOException, InterruptedException {
    this.hosts = hosts;
    directory = Files.createDirectory(hosts.shared.resolve("job"));
    ManualScript manual =
        ManualScript.of("docs/checkpoints.md").stream()
            .filter(script -> script.heading().equals("In a batch job"))
            .findFirst()
            .orElseThrow();
    Files.write(directory.resolve("script"), manual.lines());
    Files.writeString(directory.resolve("train"), "#!/bin/bash\n" + train);
    Files.createFile(directory.resolve("log"));
    hosts.on("login", "chown -R guest job && chmod +x job/train").succeeded();
    assumeThat(asGuest("/usr/bin/test -x '" + Shell.REGIONFS + "'").exit())
        .as("other users can read the checkout")
        .isZero();
    hosts.startSlurm(cgroups);
  }

  void edit(String text, String replacement) throws IOException {
    String script = Files.readString(directory.resolve("script"));
    assertThat(script).contains(text);
    Files.writeString(directory.resolve("script"), script.replace(text, replacement));
  }

  /** As the script chooses it. */
  String mountPoint() throws IOException, InterruptedException {
    return run("bash -c 'eval \"$(grep ^mount= script)\"; echo \"$mount\"'");
  }

  void submit() throws IOException, InterruptedException {
    run("sbatch --nodes=2 --output=log script");
  }

  private Shell.Result asGuest(String command) throws IOException, InterruptedException {
    return hosts.on(
        "login", "cd job; HOME=$PWD setpriv --reuid guest --regid 1234 --clear-groups " + command);
  }

  /** Runs a command as the job's owner, and returns its output. */
  String run(String command) throws IOException, InterruptedException {
    return asGuest(command).succeeded().out().strip();
  }

  String log() throws IOException {
    return Files.readString(directory.resolve("log"));
  }

  void awaitLog(String... texts) {
    Polling.awaitPassed(() -> assertThat(log()).contains(texts));
  }

  void awaitState(String state) throws IOException, InterruptedException {
    awaitState(1, state);
  }

  /** Waits until the job has left its hosts, and demands this state. */
  void awaitState(int job, String state) throws IOException, InterruptedException {
    String ask = "squeue --noheader --states=all --format=%T --jobs=" + job;
    Polling.awaitPassed(
        () -> assertThat(run(ask)).as("%s", log()).isNotIn("RUNNING", "SIGNALING", "COMPLETING"));
    assertThat(run(ask)).as("%s", log()).isEqualTo(state);
  }

  /** Waits for a requeue, and skips the two minutes for which Slurm then holds the job back. */
  void resume() throws IOException, InterruptedException {
    awaitState("PENDING");
    Thread.sleep(2000); // slurmd refuses credentials of the second in which it has ended the job
    hosts.on("login", "scontrol update JobId=1 StartTime=now TimeLimit=60").succeeded();
  }
}
