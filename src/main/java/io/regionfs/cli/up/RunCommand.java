package io.regionfs.cli.up;

import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.processes.Inheritance;
import io.regionfs.cli.cache.JobCacheOptions;
import io.regionfs.cli.cache.JobCaches;
import io.regionfs.cli.options.BucketOptions;
import io.regionfs.cli.output.ExitCodes;
import io.regionfs.cli.output.Reporters;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.monitor.Troubles;
import io.regionfs.jobs.Agents;
import io.regionfs.jobs.ClusterRequest;
import io.regionfs.jobs.CommandProcess;
import io.regionfs.jobs.CommandTree;
import io.regionfs.jobs.JobEnd;
import io.regionfs.jobs.MissingCommand;
import io.regionfs.jobs.Reporter;
import io.regionfs.jobs.ServiceWatch;
import io.regionfs.jobs.StageOut;
import io.regionfs.jobs.Startup;
import io.regionfs.jobs.Survey;
import io.regionfs.jobs.TroubleWatch;
import io.regionfs.jobs.agent.Agent;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.Slurm;
import io.regionfs.jobs.end.RunEnd;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Stack;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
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
      "Start a filesystem, run a command, and stop the filesystem again.",
      "%nThe command runs on this host, with $REGIONFS_MOUNT and $REGIONFS_HOSTS set. All"
          + " arguments after its name are passed to it. This host gets a mount too. 'run' exits"
          + " with the command's exit code. Ctrl-C or SIGTERM stops the command, and --stage-out"
          + " and --persist still take place. If Slurm ends the job, only --persist takes place."
          + " If 'run' is killed, the command and the filesystem stop by themselves.%n"
    },
    footer = {
      "%nExamples:",
      "  regionfs run /mnt/regions --hosts 'gpu[01-08]' -- ./train.sh",
      "  In a Slurm job:",
      "  regionfs run /tmp/job$SLURM_JOB_ID --stage-out results -- srun ./step",
      "  regionfs run /tmp/$USER-run7 --persist checkpoints=run7 -- srun ./step"
    })
public final class RunCommand implements Callable<Integer> {
  /** In place of an exit code: the filesystem has died with unsaved files. */
  private static final int LOST = -1;

  private static final Duration LONGEST_GRACE = Duration.ofDays(1);

  @Spec private @Nullable CommandSpec spec;
  @Mixin private final HostOptions hosts = new HostOptions();
  @Mixin private final UpOptions options = new UpOptions();
  @Mixin private final JobCacheOptions cacheOptions = new JobCacheOptions();
  @Mixin private final PersistOptions persistOptions = new PersistOptions();

  @Option(names = StageOut.DELETE_OPTION, description = DownCommand.DELETE_HELP)
  private boolean stageOutDelete;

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
          "How long the command and the tasks of its srun have between SIGTERM and SIGKILL when"
              + " 'run' gets a signal. After Ctrl-C, 'run' waits equally long before it sends"
              + " SIGTERM. Default: 10s.")
  private @Nullable String grace;

  @Option(
      names = "--requeue",
      description =
          "Requeue the Slurm job if the command has exited after a warning signal (SIGTERM,"
              + " SIGUSR1 or SIGUSR2), or if the filesystem has died.")
  private boolean requeue;

  @Parameters(
      index = "1..*",
      parameterConsumer = AllThatFollows.class,
      arity = "1..*",
      paramLabel = "COMMAND",
      description = "The command and its arguments.")
  private List<String> words = new ArrayList<>();

  private boolean stagesIn;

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
    JobCaches caches;
    BucketOptions buckets = persistOptions.shareBuckets(cacheOptions.hasBucket());
    Duration graceTime;
    Inheritance inherited = Inheritance.ofLauncher();
    try {
      List<String> given = command.commandLine().getParseResult().expandedArgs();
      ForgottenMountPoint.check(
          hosts.request().directory(),
          given.subList(0, given.size() - words.size()),
          inherited.searchPath());
      graceTime = graceTime();
      if (requeue && Slurm.ownJob().isEmpty()) {
        throw new IllegalArgumentException("--requeue needs a Slurm job: start this with sbatch");
      }
      ClusterRequest wanted = options.request(hosts.request().mountPoint());
      stagesIn = wanted.stages().in().isPresent();
      if (stageOutDelete && wanted.stages().out().isEmpty()) {
        throw new IllegalArgumentException(StageOut.DELETE_OPTION + " needs --stage-out");
      }
      startup = new Startup(hosts.request(), wanted, false);
      persisted = new PersistedDirectories(persistOptions, hosts.request().mountPoint(), command);
      caches = new JobCaches(cacheOptions, hosts.request().mountPoint(), persisted.paths());
      if (noLocalMount && !(persisted.isEmpty() && caches.isEmpty())) {
        throw new IllegalArgumentException(
            (persisted.isEmpty() ? "--cache" : "--persist")
                + " needs a mount on this host: leave out --no-local-mount");
      }
    } catch (IllegalArgumentException e) {
      throw new ParameterException(command.commandLine(), e.getMessage(), e);
    }
    Reporter reporter = Reporters.of(command);
    Optional<MissingCommand> missing =
        MissingCommand.of(
            words.get(0), inherited.searchPath(), Path.of(hosts.request().mountPoint()));
    if (missing.isPresent()) {
      reporter.say(missing.get().reason());
      return missing.get().exitCode();
    }
    boolean mountsHere =
        !persisted.isEmpty()
            || !caches.isEmpty()
            || (!noLocalMount && !words.get(0).matches("(.*/)?(ssh|srun)"));
    try {
      JobEnd jobEnd = JobEnd.watch(graceTime, persisted::hurry);
      CommandProcess process = new CommandProcess(reporter, jobEnd, graceTime, inherited);
      try (Agents agents = startup.agents(reporter);
          persisted;
          caches) {
        persisted.openTargets();
        agents.forward(persisted.variables());
        Survey survey = startup.survey(agents);
        if (startup.running(survey).isPresent()) {
          throw new CommandException(
              hosts.request().mountPoint()
                  + " is up already: choose another directory, or stop it with 'regionfs down'");
        }
        Startup.Cluster cluster = startup.start(agents, survey, mountsHere);
        agents.reporter().say(cluster.text());
        caches.beginImports(buckets, command);
        return run(process, jobEnd, cluster, agents, persisted, caches);
      }
    } catch (InterruptedException e) {
      reporter.say("interrupted");
      return ExitCodes.FAILED;
    }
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
      PersistedDirectories persisted,
      JobCaches caches)
      throws IOException, InterruptedException {
    Consumer<String> onLoss =
        reason -> {
          say(reason + ", so the filesystem cannot come back: stopping the command");
          jobEnd.onLoss();
        };
    ServiceWatch service = agents.watchService(cluster.plan(), onLoss);
    try (service;
        TroubleWatch troubles = watchTroubles(cluster.plan(), agents, persisted)) {
      int exitCode =
          runAndSave(process, jobEnd, cluster, agents, persisted, caches, service, troubles);
      if (exitCode != LOST) {
        return exitCode;
      }
    } catch (CommandException e) {
      if (!service.isLost()) {
        throw e;
      }
    }
    jobEnd.onFinishing(false);
    persisted.close();
    var _ = giveUp(cluster.plan(), agents, persisted);
    return ExitCodes.FAILED;
  }

  /** The passes report their own failures, and {@link LastSave} names the lost stores. */
  private TroubleWatch watchTroubles(
      ClusterPlan plan, Agents agents, PersistedDirectories persisted) {
    Path mountPoint = Path.of(plan.mountPoint());
    List<String> own =
        persisted.paths().stream().map(path -> "/" + mountPoint.relativize(path)).toList();
    return agents.watchTroubles(
        trouble ->
            !Troubles.isAboutLostStores(trouble)
                && own.stream().noneMatch(path -> Troubles.isAboutPersisting(trouble, path)),
        this::say);
  }

  /** Returns the exit code, or {@link #LOST}. */
  private int runAndSave(
      CommandProcess process,
      JobEnd jobEnd,
      Startup.Cluster cluster,
      Agents agents,
      PersistedDirectories persisted,
      JobCaches caches,
      ServiceWatch service,
      TroubleWatch troubles)
      throws IOException, InterruptedException {
    ClusterPlan plan = cluster.plan();
    AtomicBoolean running = new AtomicBoolean(true);
    agents.watchHosts(plan, running::get);
    caches.awaitImportsBeforeLoad();
    persisted.start(agents, cluster.hosts());
    caches.awaitImports();
    UnsavedFiles unsaved =
        new UnsavedFiles(Path.of(plan.mountPoint()), persisted.paths(), Instant.now(), stagesIn);
    Runnable endRoomWatch = CheckpointRoom.watch(persisted.paths(), this::say);
    RunSummary summary = new RunSummary(plan.mountPoint());
    summary.onCommandStarts();
    int exitCode = process.run(words, variables(cluster), agents, plan);
    running.set(false);
    endRoomWatch.run();
    if (service.isLost()) {
      return LOST;
    }
    summary.onCommandEnded(troubles.finish());
    persisted.onCommandEnded(
        jobEnd.ask(RunEnd::wasKilled) ? PersistedDirectories.KILLED : exitCode,
        jobEnd.signalled(),
        () -> jobEnd.ask(RunEnd::wasStopped) || jobEnd.wasWarned(agents, cluster.hosts()));
    boolean requeues = requeue && jobEnd.wasWarned(agents, cluster.hosts());
    boolean succeeded =
        new LastSave(cluster, agents, service, persisted, unsaved, summary, stageOutDelete)
            .run(jobEnd);
    jobEnd.onFinishing(true);
    service.close();
    if (!succeeded && service.isLost()) {
      return LOST;
    }
    if (succeeded) { // or else the remedy stays the last line
      summary.print(agents.reporter(), persisted.states());
    }
    // A job that cannot persist would repeat the same work for ever.
    if (requeues && persisted.remedies().isEmpty()) {
      agents.close();
      jobEnd.onFinishing(false);
      succeeded &= requeueJob("the command has ended after a warning");
    }
    return exitCode == 0 && !succeeded ? ExitCodes.FAILED : exitCode;
  }

  private static Map<String, String> variables(Startup.Cluster cluster) {
    return Map.of(
        "REGIONFS_MOUNT",
        cluster.plan().mountPoint(),
        "REGIONFS_HOSTS",
        String.join(",", cluster.hosts()),
        Agent.RUN_ID,
        cluster.plan().id());
  }

  /** Removes a filesystem that is lost. It may have been kept for its last pass. */
  private boolean giveUp(ClusterPlan plan, Agents agents, PersistedDirectories persisted) {
    try {
      var _ = agents.each("unmounting", plan.hosts(), AgentCall.REMOVE, any -> Agents.NOTHING);
    } catch (InterruptedException e) {
      say("interrupted");
    }
    agents.close();
    say(
        "the files in %s are lost%s"
            .formatted(
                plan.mountPoint(),
                persisted.isEmpty() ? "" : ", except for the generations in the target"));
    return !requeue || requeueJob("its filesystem is lost");
  }

  private boolean requeueJob(String reason) {
    try {
      if (Slurm.requeue()) {
        say("the job is requeued, because " + reason);
      }
      return true;
    } catch (CommandException e) {
      say("" + e.getMessage());
    } catch (InterruptedException e) {
      say("interrupted");
    }
    return false;
  }

  /** For any thread, which a {@code Reporter} is not. */
  private void say(String text) {
    Reporters.of(Objects.requireNonNull(spec)).say(text);
  }
}
