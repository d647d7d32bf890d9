package io.regionfs.jobs;

import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.WorkDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A cluster that {@code up} has started from this host, and that is not mounted here. Commands for
 * it run on one of its hosts, by ssh or srun.
 */
public final class RemoteCluster implements RemoteMount {
  private final ClusterPlan plan;
  private final Launcher launcher;

  private RemoteCluster(ClusterPlan plan, Launcher.Job job) {
    this.plan = plan;
    this.launcher =
        new Launcher(
            plan.job().isEmpty() ? Launcher.Job.NONE : job, plan.access().sshConfig(), false);
  }

  /**
   * @param paths absolute and normalized; none: the only cluster, if this host has no mount at all
   * @throws CommandException if there are several clusters to choose from
   */
  public static Optional<RemoteCluster> of(List<Path> paths) throws IOException {
    if (isMountedHere(paths)) {
      return Optional.empty();
    }
    List<ClusterPlan> plans =
        WorkDirectory.notedPlans().stream()
            .filter(
                plan -> plan.job().isEmpty() || plan.job().equals(System.getenv("SLURM_JOB_ID")))
            .filter(plan -> areBelow(paths, Path.of(plan.mountPoint())))
            .toList();
    if (plans.size() > 1) {
      throw new CommandException(
          "there are several clusters, name one: "
              + ShellQuoting.command(plans.stream().map(ClusterPlan::mountPoint).toArray()));
    }
    return plans.stream()
        .findFirst()
        .map(plan -> new RemoteCluster(plan, Launcher.Job.of(System.getenv())));
  }

  /** Whether one mount of this host has all these paths. */
  static boolean isMountedHere(List<Path> paths) {
    return MountTable.now().mounts().stream()
        .filter(MountTable.Mount::isRegionFs)
        .anyMatch(mount -> areBelow(paths, mount.mountPoint()));
  }

  private static boolean areBelow(List<Path> paths, Path directory) {
    return paths.stream().allMatch(path -> path.startsWith(directory));
  }

  public Maintenance maintenance(Reporter reporter) {
    return new Maintenance(plan, null, reporter);
  }

  private String mountPoint() {
    return plan.mountPoint();
  }

  @Override
  public List<String> hosts() throws IOException {
    List<String> others = new ArrayList<>();
    for (String host : plan.hosts()) {
      if (!Launcher.isThisHost(host)) {
        others.add(host);
      }
    }
    return others;
  }

  @Override
  public ProcessBuilder commandOn(
      String host, List<String> arguments, boolean addsMount, Input input) throws IOException {
    List<String> words = new ArrayList<>(arguments);
    if (addsMount) {
      words.add(mountPoint());
    }
    String script = AgentScript.ofCommand(plan, host, words, input == Input.LIFELINE);
    return launcher.scriptOn(host, script, input == Input.TERMINAL);
  }

  @Override
  public CommandException noAnswer() {
    return new CommandException(
        "no host of %s has its mount (%s): restart them with %s, or stop the cluster with %s"
            .formatted(
                mountPoint(),
                Reporter.some(plan.hosts()),
                CommandHints.command("up", mountPoint()),
                CommandHints.command("down", mountPoint())));
  }
}
