package io.regionfs.jobs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.posix.processes.SpawnedProcess;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.Slurm;
import io.regionfs.jobs.end.KillWait;
import io.regionfs.jobs.end.RunEnd;
import java.io.File;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jline.utils.Signals;
import org.jspecify.annotations.Nullable;

/**
 * Gives {@link RunEnd} the signals of this process, Slurm's answers and the clock. It decides
 * nothing. No signal ends the process: the thread that makes this object does. Thread-safe.
 */
public final class JobEnd {
  private static final int TERMINATED = 128 + 15;
  private static final long WITNESS_MILLIS = 200;

  /** Batch systems warn with these. They are the same on all supported processors. */
  private static final Map<String, Integer> WARNINGS = Map.of("USR1", 10, "USR2", 12);

  private final String job = Slurm.ownJob();
  private final Thread owner = Thread.currentThread();
  private final Runnable pass;
  private final KillWait killWait;

  /** A child that ends only of SIGTERM, or with this process. Null outside a job. */
  private final @Nullable Process witness;

  @GuardedBy("this")
  private final RunEnd state;

  /** Null before its start, and when its processes are gone. */
  @GuardedBy("this")
  private @Nullable SpawnedProcess command;

  @GuardedBy("this")
  private @Nullable Instant signalled;

  /** Whether an event has come that {@link #awaitEvent} has not yet reported. */
  @GuardedBy("this")
  private boolean hasNews;

  private JobEnd(Duration grace, Runnable pass) throws IOException, InterruptedException {
    this.pass = pass;
    killWait = job.isEmpty() ? KillWait.NONE : new KillWait(Slurm.killWait());
    state = new RunEnd(grace, killWait);
    witness =
        job.isEmpty()
            ? null
            : new ProcessBuilder("/bin/sh", "-c", "trap '' HUP INT QUIT USR1 USR2; read -r _")
                .directory(new File("/"))
                .start();
  }

  /**
   * Takes over the signals of this process.
   *
   * @param pass begins to persist, and returns at once
   */
  public static JobEnd watch(Duration grace, Runnable pass)
      throws IOException, InterruptedException {
    // While Slurm is asked for its KillWait, a warning must not end the process.
    CompletableFuture<JobEnd> made = new CompletableFuture<>();
    WARNINGS.forEach((name, number) -> Signals.register(name, () -> made.join().onWarning(number)));
    Signals.register("INT", () -> made.join().onStop(Processes.isInForeground()));
    Signals.register("HUP", () -> made.join().onStop(false));
    Signals.register("TERM", () -> made.join().onSigterm());
    made.complete(new JobEnd(grace, pass));
    return made.join();
  }

  private synchronized void onStop(boolean isCtrlC) {
    noteSignal();
    perform(state.onStop(isCtrlC, System.nanoTime()));
  }

  private void onSigterm() {
    if (job.isEmpty()) {
      onStop(false);
      return;
    }
    long nanos = System.nanoTime();
    boolean ends;
    synchronized (this) {
      noteSignal();
      state.onSigterm();
      ends = state.isJobEnding();
    }
    try {
      ends = ends || Slurm.ends(job);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // as without an answer
    } finally {
      synchronized (this) {
        perform(state.onSlurmAnswer(ends, nanos, System.nanoTime()));
      }
    }
  }

  @GuardedBy("this")
  private void noteSignal() {
    signalled = signalled == null ? Instant.now() : signalled;
  }

  private synchronized void onWarning(int signal) {
    List<RunEnd.Action> actions = state.onWarning();
    perform(actions);
    if (actions.contains(RunEnd.Action.FORWARD)
        && command != null
        && !command.exitCode().isDone()) {
      LibC.INSTANCE.kill(command.pid(), signal);
    }
  }

  /** Does the actions that need no look at the command, and wakes those who wait. */
  @GuardedBy("this")
  private void perform(List<RunEnd.Action> actions) {
    if (actions.contains(RunEnd.Action.INTERRUPT)) {
      owner.interrupt();
    }
    if (actions.contains(RunEnd.Action.PASS)) {
      pass.run();
    }
    wake();
  }

  private synchronized void wake() {
    hasNews = true;
    notifyAll();
  }

  /** Ends the command without its time to save, or keeps it from starting. Waits for its end. */
  public synchronized void onLoss() {
    state.onLoss();
    wake();
    try {
      while (command != null) {
        wait();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Starts a command. */
  interface Start {
    SpawnedProcess run() throws IOException;
  }

  /**
   * Empty if the filesystem is lost.
   *
   * @throws InterruptedException if a signal has come
   */
  synchronized Optional<SpawnedProcess> start(Start start)
      throws IOException, InterruptedException {
    awaitSlurm(); // a SIGTERM that has just come must count
    if (state.onReady(System.nanoTime())) {
      command = start.run();
      var _ = command.exitCode().thenRun(this::wake);
      return Optional.of(command);
    }
    if (!state.isLost()) {
      throw new InterruptedException();
    }
    return Optional.empty();
  }

  /** Returns what the caller has to do with the command's processes. */
  synchronized List<RunEnd.Action> onLook(RunEnd.Left left) {
    List<RunEnd.Action> actions = state.onLook(left, System.nanoTime());
    if (!actions.isEmpty()) {
      perform(actions);
    }
    return actions;
  }

  /** The caller has stopped following the command, also if that has failed. */
  synchronized void onCommandGone() {
    command = null;
    if (state.hasCommand()) {
      state.onFinishing(true, System.nanoTime());
    }
    wake();
  }

  /** Returns after an event, the command's exit, or this time. */
  synchronized void awaitEvent(long millis) throws InterruptedException {
    long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
    while (!hasNews && end - System.nanoTime() > 0) {
      TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
    }
    hasNews = false;
  }

  /**
   * For the thread of {@code run}, before each piece of work that follows the command.
   *
   * @param interruptible false if nobody could repeat the work
   */
  public synchronized void onFinishing(boolean interruptible) {
    state.onFinishing(interruptible, System.nanoTime());
    var _ = Thread.interrupted(); // it was meant for the work before
    wake();
  }

  /** Reads the state. */
  public synchronized <T> T ask(Function<RunEnd, T> question) {
    return question.apply(state);
  }

  public synchronized boolean isJobEnding() throws InterruptedException {
    awaitSlurm();
    return state.isJobEnding();
  }

  /** Waits for Slurm's answer if a SIGTERM has just come. That question has a deadline. */
  private synchronized void awaitSlurm() throws InterruptedException {
    while (state.awaitsSlurm()) {
      wait();
    }
  }

  /** When the first signal came that ends the command, also outside a job. */
  public synchronized Optional<Instant> signalled() {
    return Optional.ofNullable(signalled);
  }

  Duration mountTime() {
    return killWait.mountTime();
  }

  /**
   * Whether the SIGTERM has also gone to the children of this process, as with proctrack/linuxproc
   * and not with proctrack/cgroup. A second one could kill a command that is saving.
   */
  boolean hasSignalledChildren() throws InterruptedException {
    return witness != null
        && witness.waitFor(WITNESS_MILLIS, TimeUnit.MILLISECONDS)
        && witness.exitValue() == TERMINATED;
  }

  /** Slurm sends the SIGTERM of a preemption's grace time only to the steps, as the agents are. */
  public boolean wasWarned(Agents agents, List<String> hosts) {
    try {
      return ask(RunEnd::wasWarned)
          || agents
              .each("asking for warnings", hosts, AgentCall.WARNED, host -> Agents.NOTHING)
              .replies()
              .containsValue(new AgentCall.Warned(true));
    } catch (InterruptedException e) {
      return ask(RunEnd::wasWarned);
    }
  }
}
