package io.regionfs.jobs;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.doctor.Finding;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.jobs.agent.Slurm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Finds sites at which each step of a job has a mount namespace of its own, as with SPANK plugins
 * for a private /tmp. Tasks would there work in the bare mount point.
 */
public final class StepNamespaces {
  private static final String CURE =
      "give --ssh and a mount point outside of the job's private directories, or ask the site for job_container/tmpfs, which has one namespace for a job";

  private StepNamespaces() {}

  /**
   * @param hosts that have mounted
   * @param bySteps whether they have done so in steps of their own
   * @throws CommandException if a new step of this process's job does not see the mount
   */
  static void checkMount(String mountPoint, List<String> hosts, boolean bySteps)
      throws IOException, InterruptedException {
    Launcher.Job job = Launcher.Job.of(System.getenv());
    Optional<String> host = hosts.stream().filter(job.hosts()::contains).findFirst();
    MountTable mounts = MountTable.now();
    if (host.isEmpty()
        || (bySteps
            && Launcher.isInStep()
            && mounts.isRegionFs(DefaultDirectories.mountPoint(Path.of(mountPoint), mounts)))) {
      return; // this step is the proof
    }
    String script =
        "findmnt -t fuse.regionfs -T %s >/dev/null; echo found $?"
            .formatted(AgentScript.quote(mountPoint));
    if (inStep(job, host.get(), script).contains("found 1")) {
      throw new CommandException(
          "the job's tasks would not see %s, because each step has a mount namespace of its own: %s"
              .formatted(mountPoint, CURE));
    }
  }

  /** For {@code doctor}. Empty unless this process is a step and can start another. */
  public static Optional<Finding> examine() throws IOException, InterruptedException {
    Launcher.Job job = Launcher.Job.of(System.getenv());
    String host = System.getenv().getOrDefault("SLURMD_NODENAME", "");
    if (!job.hosts().contains(host)) {
      return Optional.empty();
    }
    String own = Files.readSymbolicLink(Path.of("/proc/self/ns/mnt")).toString();
    return inStep(job, host, "readlink /proc/self/ns/mnt").stream()
        .filter(line -> line.startsWith("mnt:"))
        .findFirst()
        .map(other ->
            other.equals(own)
                ? Finding.ok("slurm", "the steps of this job share their mounts")
                : Finding.warn(
                    "slurm",
                    "each step has a mount namespace of its own, and may not see the mount of 'run'",
                    CURE));
  }

  private static List<String> inStep(Launcher.Job job, String host, String script)
      throws IOException, InterruptedException {
    return Slurm.ask(new Launcher(job, null, false).scriptOn(host, script, false))
        .orElse("")
        .lines()
        .toList();
  }
}
