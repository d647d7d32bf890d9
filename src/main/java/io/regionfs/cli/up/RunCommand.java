package io.regionfs.cli.up;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.Program;
import io.regionfs.cli.output.Reporters;
import io.regionfs.model.UserInput;
import io.regionfs.posix.Inheritance;
import io.regionfs.posix.Processes;
import io.regionfs.temporary.Agents;
import io.regionfs.temporary.ClusterRequest;
import io.regionfs.temporary.CommandProcess;
import io.regionfs.temporary.CommandTree;
import io.regionfs.temporary.JobEnd;
import io.regionfs.temporary.MissingCommand;
import io.regionfs.temporary.Reporter;
import io.regionfs.temporary.StageOut;
import io.regionfs.temporary.Staging;
import io.regionfs.temporary.Startup;
import io.regionfs.temporary.Survey;
import io.regionfs.temporary.agent.Agent;
import io.regionfs.temporary.agent.AgentCall;
import io.regionfs.temporary.agent.ClusterPlan;
import io.regionfs.temporary.agent.Slurm;
import io.regionfs.threads.DaemonThreads;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Stack;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.IParameterConsumer;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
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
      "%nThe command runs on this host, with $REGIONFS_MOUNT and $REGIONFS_HOSTS, and all words after its"
          + " name are its own. This host gets a mount too. The command's exit code is"
          + " that of 'run'. Ctrl-C or SIGTERM ends the command, and --stage-out and --persist still take"
          + " place. If Slurm ends the job, only --persist does. If"
          + " 'run' is killed, the command and the filesystem end by themselves.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs run /mnt/regions --hosts 'gpu[01-08]' -- ./train.sh",
      "  In a Slurm job:",
      "  regionfs run /tmp/job$SLURM_JOB_ID --stage-out results -- srun ./step",
      "  regionfs run /tmp/job$SLURM_JOB_ID --persist checkpoints=saved -- srun ./step"
    })
public final class RunCommand implements Callable<Integer> {
  private static final long SIGNAL_MILLIS = 500;
  private static final Duration LONGEST_GRACE = Duration.ofDays(1);

  @Spec private @Nullable CommandSpec spec;
  @Mixin private final HostOptions hosts = new HostOptions();
  @Mixin private final UpOptions options = new UpOptions();
  @Mixin private final PersistOptions persistOptions = new PersistOptions();

  @Option(
      names = "--no-local-mount",
      description =
          "Do not mount on this host unless it is among the hosts. That is the default for the"
              + " commands ssh and srun.")
  private boolean noLocalMount;

  @Option(
      names = "--grace",
      paramLabel = "TIME",
      description =
          "After a signal, give the command and the tasks of its srun so long between SIGTERM and"
              + " SIGKILL, and as long between Ctrl-C and SIGTERM. Default: 10s.")
  private @Nullable String grace;

  @Option(
      names = "--requeue",
      description =
          "Requeue the Slurm job if the command has ended after a warning: SIGTERM, SIGUSR1 or"
              + " SIGUSR2.")
  private boolean requeue;

  @Parameters(
      index = "1..*",
      parameterConsumer = AllThatFollows.class,
      arity = "1..*",
      paramLabel = "COMMAND",
      description = "The command and its arguments.")
  private List<String> words = new ArrayList<>();

  private Optional<Path> stageOut = Optional.empty();

  /** All words after the command's name are the command's, as for env and srun. */
  static final class AllThatFollows implements IParameterConsumer {
    @Override
    @SuppressWarnings("JdkObsolete") // picocli's signature
    public void consumeParameters(Stack<String> arguments, ArgSpec parameter, CommandSpec command) {
      List<String> all = new ArrayList<>();
      while (!arguments.isEmpty()) {
        all.add(arguments.pop());
      }
      parameter.setValue(all);
    }
  }

  /** Whether these first arguments of {@code run} include the name of its command. */
  public static boolean reachCommand(CommandSpec run, List<String> arguments) {
    int positionals = 0;
    boolean isValue = false;
    for (String word : arguments) {
      OptionSpec option = isValue ? null : run.optionsMap().get(word);
      positionals += isValue || word.startsWith("-") ? 0 : 1;
      isValue = option != null && option.arity().min() > 0;
    }
    return positionals > 1;
  }

  @Override
  public Integer call() throws IOException {
    CommandSpec command = Objects.requireNonNull(spec);
    Startup startup;
    PersistedDirectories persisted;
    Duration graceTime;
    try {
      graceTime = graceTime();
      if (requeue && Slurm.ownJob().isEmpty()) {
        throw new IllegalArgumentException("--requeue needs a Slurm job: start this with sbatch");
      }
      ClusterRequest wanted = options.request(hosts.request().mountPoint());
      stageOut = wanted.stages().out();
      startup = new Startup(hosts.request(), wanted, false);
      persisted = new PersistedDirectories(persistOptions, hosts.request().mountPoint(), command);
      if (noLocalMount && !persisted.isEmpty()) {
        throw new IllegalArgumentException(
            "--persist needs a mount on this host: leave out --no-local-mount");
      }
    } catch (IllegalArgumentException e) {
      throw new ParameterException(command.commandLine(), e.getMessage(), e);
    }
    Reporter reporter = Reporters.of(command);
    Inheritance inherited = Inheritance.ofLauncher();
    Optional<MissingCommand> missing =
        MissingCommand.of(
            words.get(0), inherited.searchPath(), Path.of(hosts.request().mountPoint()));
    if (missing.isPresent()) {
      reporter.say(missing.get().reason());
      return missing.get().exitCode();
    }
    JobEnd jobEnd = new JobEnd(persisted::hurry);
    CommandProcess process = new CommandProcess(reporter, jobEnd, graceTime, inherited);
    boolean mountsHere =
        !persisted.isEmpty() || (!noLocalMount && !words.get(0).matches("(.*/)?(ssh|srun)"));
    return Interruptible.run(
        reporter,
        () -> {
          jobEnd.watch();
          try (Agents agents = startup.agents(reporter);
              persisted) {
            persisted.openTargets();
            Survey survey = startup.survey(agents);
            if (startup.running(survey).isPresent()) {
              throw new CommandException(
                  hosts.request().mountPoint()
                      + " is up already: choose another directory, or end it with 'regionfs down'");
            }
            return run(
                process, jobEnd, startup.start(agents, survey, mountsHere), agents, persisted);
          }
        });
  }

  private Duration graceTime() {
    Duration time =
        grace == null ? CommandTree.GRACE : UserInput.time("--grace", grace, ChronoUnit.SECONDS);
    if (time.isNegative() || time.compareTo(LONGEST_GRACE) > 0) {
      throw new IllegalArgumentException("--grace takes a time of up to a day, such as 5m");
    }
    return time;
  }

  private int run(
      CommandProcess process,
      JobEnd jobEnd,
      Startup.Cluster cluster,
      Agents agents,
      PersistedDirectories persisted)
      throws IOException, InterruptedException {
    String mountPoint = cluster.plan().mountPoint();
    agents.reporter().say(cluster.text());
    AtomicBoolean running = new AtomicBoolean(true);
    agents.watchHosts(running::get);
    persisted.start(agents, cluster.hosts());
    int exitCode =
        process.run(
            words,
            Map.of(
                "REGIONFS_MOUNT",
                mountPoint,
                "REGIONFS_HOSTS",
                String.join(",", cluster.hosts()),
                Agent.RUN_ID,
                cluster.plan().id()),
            agents,
            cluster.plan());
    running.set(false);
    persisted.onCommandEnded(
        process.wasKilled() ? PersistedDirectories.KILLED : exitCode,
        jobEnd.signalled(),
        () -> process.wasSignalled() || jobEnd.wasWarned(agents, cluster.hosts()));
    boolean requeues = requeue && jobEnd.wasWarned(agents, cluster.hosts());
    boolean succeeded = true;
    if (jobEnd.hasBegun() && !cluster.plan().job().isEmpty()) {
      succeeded = despiteSignals(() -> saveAtJobEnd(persisted, agents.reporter()));
    } else if (stageOut.isEmpty() && persisted.isEmpty()) {
      reportUsers(cluster, agents);
    } else {
      succeeded = save(persisted, cluster, agents);
    }
    // A job that cannot persist would repeat the same work for ever.
    if (requeues && persisted.remedies().isEmpty()) {
      agents.close();
      succeeded &= despiteSignals(() -> requeueJob(agents.reporter()));
    }
    return exitCode == 0 && !succeeded ? 1 : exitCode;
  }

  /** A stage-out that Slurm cuts short would leave a mix of old and new files. */
  private boolean saveAtJobEnd(PersistedDirectories persisted, Reporter reporter) {
    if (stageOut.isPresent()) {
      reporter.say("the job is ending, so nothing is staged out: sbatch --signal warns in time");
    }
    try {
      if (persisted.finish()) {
        return stageOut.isEmpty();
      }
      reporter.say("the job is ending, and the newest changes are not persisted");
    } catch (InterruptedException e) {
      reporter.say("interrupted");
    }
    return false;
  }

  private static boolean requeueJob(Reporter reporter) {
    try {
      if (Slurm.requeue()) {
        reporter.say("the job is requeued, because the command has ended after a warning");
      }
      return true;
    } catch (CommandException e) {
      reporter.say("" + e.getMessage());
    } catch (InterruptedException e) {
      reporter.say("interrupted");
    }
    return false;
  }

  private static boolean despiteSignals(Supplier<Boolean> work) {
    return CompletableFuture.supplyAsync(work, task -> DaemonThreads.start(task, "finish")).join();
  }

  private static void reportUsers(Startup.Cluster cluster, Agents agents) {
    try {
      agents.reportUsers(cluster.plan().hosts());
    } catch (InterruptedException e) {
      return; // the signal that has ended the command, whose exit code counts
    }
  }

  /** In a batch job, a signal warns that time is short. Nobody could repeat the stage-out then. */
  private boolean save(PersistedDirectories persisted, Startup.Cluster cluster, Agents agents) {
    if (cluster.plan().job().isEmpty() || Processes.isInputTerminal()) {
      absorbSignal();
      return saveAndEnd(persisted, cluster, agents);
    }
    return despiteSignals(() -> saveAndEnd(persisted, cluster, agents));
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
  private boolean saveAndEnd(
      PersistedDirectories persisted, Startup.Cluster cluster, Agents agents) {
    ClusterPlan plan = cluster.plan();
    boolean saved = false;
    try {
      Agents.Results<AgentCall.Empty> kept =
          agents.each("detaching", plan.hosts(), AgentCall.KEEP, host -> plan.kept());
      agents.reporter().say(kept.failures());
      List<String> mounted = List.copyOf(kept.replies().keySet());
      boolean isPersisted = persisted.finish();
      agents.reportUsers(mounted); // not earlier, or it would name this process
      if (stageOut.isPresent()) {
        List<String> lenders = cluster.hosts().stream().filter(mounted::contains).toList();
        StageOut.run(Staging.to(stageOut.get(), agents, lenders), plan, mounted);
      }
      if (!isPersisted) {
        throw new CommandException("the newest changes are not persisted");
      }
      saved = true;
      Agents.Results<AgentCall.Empty> removed =
          agents.each("unmounting", plan.hosts(), AgentCall.REMOVE, host -> Agents.NOTHING);
      agents.reporter().say(removed.failures());
      // Not earlier: a new agent removes what a killed one has left, with its files.
      agents.release(List.copyOf(kept.failures().keySet()));
      List<String> reached = new ArrayList<>(mounted);
      reached.addAll(agents.open(kept.failures().keySet()).replies().keySet());
      StageOut.checkMountPoints(agents, plan, reached);
      return true;
    } catch (CommandException | IOException e) {
      agents.reporter().say("" + e.getMessage());
    } catch (InterruptedException e) {
      agents.reporter().say("interrupted");
    }
    if (!saved) {
      String until =
          plan.job().isEmpty()
              ? ""
              : " until the job ends (at once, if 'run' is the job's last command)";
      List<String> remedies = new ArrayList<>(persisted.remedies());
      String step = remedies.isEmpty() ? "the stage-out" : "the last generation";
      remedies.add(downCommand(plan));
      String text = "%s has failed, so %s stays up with its files%s. Save them with: %s";
      agents
          .reporter()
          .say(text.formatted(step, plan.mountPoint(), until, String.join(" && ", remedies)));
    }
    return false;
  }

  private String downCommand(ClusterPlan plan) {
    List<Object> down = new ArrayList<>(plan.arguments("down", plan.hosts()));
    stageOut.ifPresent(target -> down.addAll(List.of("--stage-out", target)));
    return Program.command(down.toArray());
  }
}
