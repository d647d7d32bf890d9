package io.regionfs.cli.up;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.Program;
import io.regionfs.cli.up.agent.AgentCall;
import io.regionfs.cli.up.agent.ClusterPlan;
import io.regionfs.cli.up.agent.WorkDirectory;
import io.regionfs.daemon.state.Directories;
import io.regionfs.posix.MountTable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Runs a command with a cluster of its own. */
@Command(
    name = "run",
    sortOptions = false,
    showEndOfOptionsDelimiterInUsageHelp = true,
    description = {
      "Run a command with a filesystem of its own: up, the command, down.",
      "%nThe command runs on this host, with $REGIONFS_MOUNT and $REGIONFS_HOSTS. Its exit code is"
          + " that of 'run'. A signal ends the command, and --stage-out still takes place. If"
          + " 'run' is killed, the command and the filesystem end by themselves.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs run /mnt/regions --hosts 'gpu[01-08]' -- ./train.sh",
      "  In a Slurm job:",
      "  regionfs run /tmp/scratch --stage-in data --stage-out results -- srun ./step"
    })
public final class RunCommand implements Callable<Integer> {
  private static final long SIGNAL_MILLIS = 500;

  @Spec private @Nullable CommandSpec spec;
  @Mixin private final HostOptions hosts = new HostOptions();
  @Mixin private final UpOptions options = new UpOptions();

  @Parameters(
      index = "1..*",
      arity = "1..*",
      paramLabel = "COMMAND",
      description = "The command and its arguments.")
  private List<String> words = new ArrayList<>();

  @Override
  public Integer call() throws IOException {
    CommandSpec command = Objects.requireNonNull(spec);
    Startup startup;
    try {
      startup = new Startup(hosts, options, false);
    } catch (IllegalArgumentException e) {
      throw new ParameterException(command.commandLine(), e.getMessage(), e);
    }
    Reporter reporter = new Reporter(command);
    return Interruptible.run(
        reporter,
        () -> {
          try (Agents agents = startup.agents(reporter)) {
            Survey survey = startup.survey(agents);
            if (startup.running(survey).isPresent()) {
              throw new CommandException(
                  hosts.mountPoint()
                      + " is up already: choose another directory, or end it with 'regionfs down'");
            }
            return run(startup.start(agents, survey), agents);
          }
        });
  }

  private int run(Startup.Cluster cluster, Agents agents) throws IOException, InterruptedException {
    String mountPoint = cluster.plan().mountPoint();
    agents.reporter().say(cluster.text());
    MountTable mounts = MountTable.now();
    if (!mounts.isRegionFs(Directories.mountPoint(Path.of(mountPoint), mounts))) {
      agents
          .reporter()
          .say("the command runs on this host, which has no mount: it is not among the hosts");
    }
    AtomicBoolean running = new AtomicBoolean(true);
    agents.reportBreaks(running::get);
    int exitCode =
        CommandProcess.run(
            words,
            Map.of(
                "REGIONFS_MOUNT", mountPoint, "REGIONFS_HOSTS", String.join(",", cluster.hosts())));
    running.set(false);
    if (options.stageOut().isPresent() && !stageOut(options.stageOut().get(), cluster, agents)) {
      return exitCode == 0 ? 1 : exitCode;
    }
    return exitCode;
  }

  /** Ctrl-C may end the command before its interrupt arrives here. It is not for the stage-out. */
  private static void absorbSignal() {
    try {
      TimeUnit.MILLISECONDS.sleep(SIGNAL_MILLIS);
    } catch (InterruptedException e) {
      return; // that was it
    }
  }

  /**
   * The cluster is kept first, so that neither a broken connection nor a kill loses the results.
   */
  private boolean stageOut(Path target, Startup.Cluster cluster, Agents agents) {
    ClusterPlan plan = cluster.plan();
    absorbSignal();
    boolean saved = false;
    try {
      Agents.Results<AgentCall.Empty> kept =
          agents.each("detaching", cluster.hosts(), AgentCall.KEEP, host -> plan.kept());
      agents.reporter().say(kept.failures());
      List<String> mounted = List.copyOf(kept.replies().keySet());
      StageOut.run(Staging.to(target, agents, mounted), plan, mounted);
      saved = true;
      Agents.Results<AgentCall.Empty> removed =
          agents.each("unmounting", cluster.hosts(), AgentCall.REMOVE, host -> Agents.NOTHING);
      agents.reporter().say(removed.failures());
    } catch (CommandException e) {
      agents.reporter().say("" + e.getMessage());
    } catch (InterruptedException e) {
      agents.reporter().say("interrupted");
    }
    if (!saved) {
      String until = plan.job().isEmpty() ? "" : " until the job ends";
      String text = "the stage-out has failed, so %s stays up with its files%s. Save them with: %s";
      agents.reporter().say(text.formatted(plan.mountPoint(), until, downCommand(plan, target)));
    }
    return saved;
  }

  private static String downCommand(ClusterPlan plan, Path target) {
    List<Object> down =
        new ArrayList<>(
            List.of("down", plan.mountPoint(), "--hosts", String.join(",", plan.hosts())));
    Optional.ofNullable(plan.access().sshConfig())
        .ifPresent(file -> down.addAll(List.of("--ssh-config", file)));
    if (!Path.of(plan.access().stateDirectory()).equals(WorkDirectory.DEFAULT_PARENT)) {
      down.addAll(List.of("--state-dir", plan.access().stateDirectory()));
    }
    down.addAll(List.of("--stage-out", target));
    return Program.command(down.toArray());
  }
}
