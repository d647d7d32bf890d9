package io.regionfs.temporary;

import io.regionfs.posix.Inheritance;
import io.regionfs.posix.LibC;
import io.regionfs.posix.MountUsers;
import io.regionfs.posix.Processes;
import io.regionfs.posix.SpawnedProcess;
import io.regionfs.temporary.agent.AgentCall;
import io.regionfs.temporary.agent.ClusterPlan;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.jline.utils.Signals;
import org.jspecify.annotations.Nullable;

/**
 * The user's command of {@code run}. It has all that the caller has passed on, and none of its
 * processes outlives it. If {@code run} is killed, a shell notices the end of a pipe and ends the
 * processes that it was last told of.
 */
public final class CommandProcess {
  /** For children that are about to end, such as the gzip of a process substitution. */
  private static final Duration LINGER = Duration.ofSeconds(2);

  private static final int INTERRUPTED = 128 + 2;
  private static final int ABORTED = 1;
  private static final long LOOK_MILLIS = 500;
  private static final String WATCHDOG =
      "trap '' USR1 USR2; while read -r line; do [ \"$line\" != done ] || exit; last=$line; done; exec \"$@\" $last";

  /** Batch systems warn with these. They are the same on all supported processors. */
  private static final Map<String, Integer> FORWARDED = Map.of("USR1", 10, "USR2", 12);

  private final Reporter reporter;
  private final JobEnd jobEnd;
  private final Duration grace;
  private final Inheritance inherited;
  private final AtomicInteger ctrlCs = new AtomicInteger();
  private volatile @Nullable SpawnedProcess running;
  private final CompletableFuture<Boolean> ended = new CompletableFuture<>();
  private volatile boolean started;
  private volatile boolean aborted;
  private boolean wasSignalled;
  private boolean wasKilled;

  /**
   * From now on SIGUSR1 and SIGUSR2 are for the command, and do nothing while there is none.
   *
   * @param grace the command's time between a SIGTERM of this process and its SIGKILL
   */
  public CommandProcess(Reporter reporter, JobEnd jobEnd, Duration grace, Inheritance inherited) {
    this.inherited = inherited;
    this.jobEnd = jobEnd;
    this.grace = grace;
    this.reporter = reporter;
    FORWARDED.forEach((name, number) -> Signals.register(name, () -> forward(number)));
    Signals.register("INT", this::onSigint);
  }

  /** Whether a signal to this process has ended the command. */
  public boolean wasSignalled() {
    return wasSignalled;
  }

  /** Whether a process of the command has outlasted its time, whatever the exit code says. */
  public boolean wasKilled() {
    return wasKilled;
  }

  /**
   * Ends the command without its time to save, or keeps it from starting. Returns when it has
   * ended. For any thread.
   */
  public void abort() {
    aborted = true;
    if (started) {
      ended.join();
    }
  }

  private void onSigint() {
    if (Processes.isInForeground()) {
      ctrlCs.incrementAndGet();
    }
    Runtime.getRuntime().exit(INTERRUPTED); // see Interruptible
  }

  private void forward(int signal) {
    jobEnd.onWarning();
    SpawnedProcess process = running;
    if (process != null && !process.exitCode().isDone()) {
      LibC.INSTANCE.kill(process.pid(), signal);
    }
  }

  /**
   * Runs the command. An interrupt ends it, and does not count for what follows.
   *
   * @param agents of the plan's hosts, one of which may have this host's mount
   * @return its exit code; 128 and the number, if a signal has ended it
   */
  public int run(
      List<String> command, Map<String, String> variables, Agents agents, ClusterPlan plan)
      throws IOException, InterruptedException {
    started = true;
    try {
      return aborted ? ABORTED : runToEnd(command, variables, agents, plan);
    } finally {
      ended.complete(true);
    }
  }

  private int runToEnd(
      List<String> command, Map<String, String> variables, Agents agents, ClusterPlan plan)
      throws IOException, InterruptedException {
    Process shell = watchdog();
    OutputStream watchdog = shell.getOutputStream();
    try (CommandTree tree = new CommandTree()) {
      var known =
          new AgentCall.Watchdog(
              shell.pid(), Processes.startOf(shell.pid()), jobEnd.mountTime().toMillis());
      var unused =
          agents.each("starting the command", plan.hosts(), AgentCall.OUTLAST, host -> known);
      SpawnedProcess process =
          tree.start(command, inherited.with(variables), Path.of(plan.mountPoint()));
      running = process;
      try {
        do {
          tell(watchdog, CommandTree.text(tree.roots()));
        } while (!aborted && !process.awaitEnd(LOOK_MILLIS));
        if (!aborted) {
          reportLeftovers(tree);
        }
      } catch (InterruptedException e) {
        running = null; // a signal: the command ends now
        wasSignalled = true;
        jobEnd.onSignalled();
      }
      try {
        end(tree);
      } catch (InterruptedException e) {
        end(tree); // there is only one interrupt, and it asks for just this
      }
      tell(watchdog, "done");
      // A process that waits for the mount may not end before the mount does.
      return aborted ? ABORTED : process.exitCode().join();
    } finally {
      dismiss(watchdog);
    }
  }

  private void end(CommandTree tree) throws InterruptedException {
    Supplier<List<ProcessHandle>> all = CommandTree.withDescendants(tree::roots);
    Termination termination = new Termination();
    long soonest = System.nanoTime() + CommandTree.GRACE.toNanos();
    Supplier<List<ProcessHandle>> waiting =
        () -> {
          termination.poll();
          return jobEnd.isCommandOverdue() ? List.of() : all.get();
        };
    Supplier<List<ProcessHandle>> awaited =
        () -> aborted && System.nanoTime() - soonest > 0 ? List.of() : waiting.get();
    List<ProcessHandle> spared = List.of();
    if (!jobEnd.hasBegun()) {
      spared = CommandSteps.warn(all.get(), reporter::say);
      awaitAfterCtrlC(awaited);
      termination.begin(all.get(), spared);
      CommandTree.await(awaited, grace);
    } else if (!jobEnd.hasSignalledChildren()) {
      spared = CommandSteps.sruns(all.get()); // Slurm has signalled their tasks
      termination.begin(all.get(), spared);
    }
    if (jobEnd.hasBegun()) {
      CommandTree.await(awaited, jobEnd.mountTime());
    }
    if (all.get().isEmpty()) {
      return;
    }
    wasKilled = true;
    reporter.say(whyKilled());
    if (!spared.isEmpty()) {
      spared.forEach(ProcessHandle::destroy); // srun kills its tasks, and waits for them
      CommandTree.await(waiting, CommandTree.GRACE);
    }
    CommandTree.kill(all);
  }

  private String whyKilled() {
    if (jobEnd.hasBegun()) {
      return "killing the command, because Slurm's KillWait is running out";
    }
    return aborted
        ? "killing the command, which cannot save any more"
        : "killing the command, which has not ended within %d s of SIGTERM: --grace gives it more time"
            .formatted(grace.toSeconds());
  }

  /** The command has got the terminal's SIGINT too. A SIGTERM would kill it while it saves. */
  private void awaitAfterCtrlC(Supplier<List<ProcessHandle>> processes)
      throws InterruptedException {
    Supplier<List<ProcessHandle>> awaited = () -> ctrlCs.get() == 1 ? processes.get() : List.of();
    if (!CommandTree.await(awaited, LINGER).isEmpty()) {
      reporter.say(
          "waiting up to %d s for the command to end: another Ctrl-C sends SIGTERM at once"
              .formatted(grace.toSeconds()));
      CommandTree.await(awaited, grace);
    }
  }

  /** An agent waits for its end. Unless it was told "done", it ends the command first. */
  private static void dismiss(OutputStream watchdog) {
    try {
      watchdog.close();
    } catch (IOException e) {
      return; // it has ended
    }
  }

  private void reportLeftovers(CommandTree tree) throws InterruptedException {
    List<MountUsers.User> left =
        CommandTree.await(tree::roots, LINGER).stream()
            .map(one -> new MountUsers.User(one.pid(), CommandTree.nameOf(one), false))
            .toList();
    if (!left.isEmpty()) {
      reporter.say(
          "ending what the command has left running: %s. A script waits for its children with 'wait'"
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
