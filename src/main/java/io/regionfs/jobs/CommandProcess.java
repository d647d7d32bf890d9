package io.regionfs.jobs;

import io.regionfs.base.posix.mounts.MountUsers;
import io.regionfs.base.posix.processes.Inheritance;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.posix.processes.SpawnedProcess;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.end.RunEnd;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * The user's command of {@code run}. It has all that the caller has passed on, and none of its
 * processes outlives it. If {@code run} is killed, a shell notices the end of a pipe and ends the
 * processes that it was last told of. {@link RunEnd} says when they get which signal. For one
 * thread.
 */
public final class CommandProcess {
  private static final int ABORTED = 1;
  private static final long LOOK_MILLIS = 500;
  private static final long END_LOOK_MILLIS = 50;
  private static final String WATCHDOG =
      "trap '' USR1 USR2; while read -r line; do [ \"$line\" != done ] || exit; last=$line; done; exec \"$@\" $last";

  private final Reporter reporter;
  private final JobEnd jobEnd;
  private final Duration grace;
  private final Inheritance inherited;
  private final Termination termination = new Termination();

  /** The sruns whose tasks have been warned, and the processes that they need. */
  private List<ProcessHandle> spared = List.of();

  /**
   * @param grace as the {@link JobEnd} has it, for messages
   */
  public CommandProcess(Reporter reporter, JobEnd jobEnd, Duration grace, Inheritance inherited) {
    this.inherited = inherited;
    this.jobEnd = jobEnd;
    this.grace = grace;
    this.reporter = reporter;
  }

  /**
   * Runs the command until none of its processes is left.
   *
   * @param agents of the plan's hosts, one of which may have this host's mount
   * @return its exit code; 128 and the number, if a signal has ended it
   * @throws InterruptedException if a signal has come before its start
   */
  public int run(
      List<String> command, Map<String, String> variables, Agents agents, ClusterPlan plan)
      throws IOException, InterruptedException {
    Process shell = watchdog();
    OutputStream watchdog = shell.getOutputStream();
    try (CommandTree tree = new CommandTree()) {
      var known =
          new AgentCall.Watchdog(
              shell.pid(), Processes.startOf(shell.pid()), jobEnd.mountTime().toMillis());
      var _ = agents.each("starting the command", plan.hosts(), AgentCall.OUTLAST, host -> known);
      Optional<SpawnedProcess> process =
          jobEnd.start(
              () -> tree.start(command, inherited.with(variables), Path.of(plan.mountPoint())));
      if (process.isPresent()) {
        follow(process.get(), tree, watchdog);
      }
      tell(watchdog, "done");
      // A process that waits for the mount may not end before the mount does.
      return jobEnd.ask(RunEnd::isLost) ? ABORTED : process.orElseThrow().exitCode().join();
    } finally {
      jobEnd.onCommandGone();
      dismiss(watchdog);
    }
  }

  private void follow(SpawnedProcess process, CommandTree tree, OutputStream watchdog)
      throws InterruptedException {
    Supplier<List<ProcessHandle>> all = CommandTree.withDescendants(tree::roots);
    while (jobEnd.ask(RunEnd::hasCommand)) {
      boolean runs = jobEnd.ask(RunEnd::isRunning) && !process.exitCode().isDone();
      if (runs) {
        tell(watchdog, CommandTree.text(tree.roots()));
      }
      termination.poll();
      for (RunEnd.Action action : jobEnd.onLook(runs ? RunEnd.Left.COMMAND : left(all.get()))) {
        perform(action, tree, all);
      }
      if (jobEnd.ask(RunEnd::hasCommand)) {
        jobEnd.awaitEvent(runs ? LOOK_MILLIS : END_LOOK_MILLIS);
      }
    }
  }

  private RunEnd.Left left(List<ProcessHandle> all) {
    if (all.isEmpty()) {
      return RunEnd.Left.NOTHING;
    }
    return spared.isEmpty() ? RunEnd.Left.CHILDREN : RunEnd.Left.STEPS;
  }

  private void perform(RunEnd.Action action, CommandTree tree, Supplier<List<ProcessHandle>> all)
      throws InterruptedException {
    switch (action) {
      case NAME_LEFTOVERS -> nameLeftovers(tree.roots());
      case WARN_STEPS -> spared = CommandSteps.warn(all.get(), reporter::say);
      case TELL_OF_SECOND_CTRL_C ->
          reporter.say(
              "waiting up to %d s for the command to end: another Ctrl-C sends SIGTERM at once"
                  .formatted(grace.toSeconds()));
      case TERMINATE -> termination.begin(all.get(), spared);
      case TERMINATE_AFTER_SLURM -> {
        if (!jobEnd.hasSignalledChildren()) {
          spared = CommandSteps.sruns(all.get()); // Slurm has signalled their tasks
          termination.begin(all.get(), spared);
        }
      }
      case KILL_STEPS -> {
        reporter.say(whyKilled());
        spared.forEach(ProcessHandle::destroy);
      }
      case KILL -> CommandTree.kill(all);
      case INTERRUPT, PASS, FORWARD -> {} // JobEnd does these
    }
  }

  private String whyKilled() {
    return switch (jobEnd.ask(RunEnd::overdue)) {
      case KILL_WAIT -> "killing the command, because Slurm's KillWait is running out";
      case LOSS -> "killing the command, which cannot save any more";
      case GRACE ->
          "killing the command, which has not ended within %d s of SIGTERM: --grace gives it more time"
              .formatted(grace.toSeconds());
    };
  }

  /** An agent waits for its end. Unless it was told "done", it ends the command first. */
  private static void dismiss(OutputStream watchdog) {
    try {
      watchdog.close();
    } catch (IOException e) {
      return; // it has ended
    }
  }

  private void nameLeftovers(List<ProcessHandle> roots) {
    List<MountUsers.User> left =
        roots.stream()
            .map(one -> new MountUsers.User(one.pid(), CommandTree.nameOf(one), false))
            .toList();
    if (!left.isEmpty()) {
      reporter.say(
          "stopping what the command has left running: %s. A script waits for its children with 'wait'"
              .formatted(MountUsers.text(left)));
    }
  }

  private static void tell(OutputStream watchdog, String line) {
    try {
      watchdog.write((line + "\n").getBytes(StandardCharsets.US_ASCII));
      watchdog.flush();
    } catch (IOException e) {
      return; // a watchdog that is missing is no reason to end the command
    }
  }

  private static Process watchdog() throws IOException {
    String launcher = AgentScript.launcher().toString();
    return new ProcessBuilder("setsid", "/bin/sh", "-c", WATCHDOG, "sh", launcher, "agent", "--end")
        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
        .redirectError(ProcessBuilder.Redirect.DISCARD)
        .start();
  }
}
