package io.regionfs.temporary;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.Program;
import io.regionfs.posix.MountTable;
import io.regionfs.posix.Processes;
import io.regionfs.posix.ShellWords;
import io.regionfs.temporary.agent.ClusterPlan;
import io.regionfs.temporary.agent.WorkDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A cluster that {@code up} has started from this host, and that is not mounted here. Commands for
 * it run on one of its hosts, by ssh or srun.
 */
public final class RemoteCluster {
  /** The exit codes of the script on a host without a node, and of an ssh that has failed. */
  private static final List<Integer> NOT_THERE = List.of(254, 255);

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
    if (MountTable.now().mounts().stream()
        .filter(MountTable.Mount::isRegionFs)
        .anyMatch(mount -> areBelow(paths, mount.mountPoint()))) {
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
              + ShellWords.command(plans.stream().map(ClusterPlan::mountPoint).toArray()));
    }
    return plans.stream()
        .findFirst()
        .map(plan -> new RemoteCluster(plan, Launcher.Job.of(System.getenv())));
  }

  private static boolean areBelow(List<Path> paths, Path directory) {
    return paths.stream().allMatch(path -> path.startsWith(directory));
  }

  public Maintenance maintenance(Reporter reporter) {
    return new Maintenance(plan, null, reporter);
  }

  public String mountPoint() {
    return plan.mountPoint();
  }

  /** Those on which a command may run, to be tried in this order. */
  public List<String> hosts() throws IOException {
    List<String> others = new ArrayList<>();
    for (String host : plan.hosts()) {
      if (!Launcher.isThisHost(host)) {
        others.add(host);
      }
    }
    return others;
  }

  /** Runs a command with this process's output, and returns its exit code. */
  public int run(List<String> arguments) throws IOException, InterruptedException {
    boolean terminal = Processes.isInputTerminal() && Processes.isOutputTerminal();
    for (String host : hosts()) {
      // Without a terminal, ssh passes on neither a signal nor its own end.
      String script = AgentScript.ofCommand(plan, host, arguments, !terminal);
      ProcessBuilder builder = launcher.scriptOn(host, script, terminal).inheritIO();
      Process process =
          (terminal ? builder : builder.redirectInput(ProcessBuilder.Redirect.PIPE)).start();
      Runtime.getRuntime().addShutdownHook(new Thread(process::destroy, "hang-up"));
      if (!NOT_THERE.contains(process.waitFor())) {
        return process.exitValue();
      }
    }
    throw noAnswer();
  }

  public ProcessBuilder commandOn(String host, List<String> arguments) throws IOException {
    return launcher.scriptOn(host, AgentScript.ofCommand(plan, host, arguments, false), false);
  }

  public CommandException noAnswer() {
    return new CommandException(
        "no host of %s has its mount (%s): restart them with %s, or end the cluster with %s"
            .formatted(
                mountPoint(),
                Reporter.some(plan.hosts()),
                Program.command("up", mountPoint()),
                Program.command("down", mountPoint())));
  }
}
