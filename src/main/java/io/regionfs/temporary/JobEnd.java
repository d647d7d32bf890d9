package io.regionfs.temporary;

import io.regionfs.temporary.agent.AgentCall;
import io.regionfs.temporary.agent.Slurm;
import io.regionfs.threads.DaemonThreads;
import java.io.File;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jline.utils.Signals;
import org.jspecify.annotations.Nullable;

/**
 * The end of the Slurm job in which {@code run} runs. Slurm sends SIGTERM to the first process of
 * each task, at some sites also to its descendants, and SIGKILL after its KillWait. That time is
 * divided, here for the usual 30 s:
 *
 * <pre>
 *  0 s  a pass begins, and the command may save
 * 10 s  another pass, in case the command has saved and does not end
 * 20 s  the command is killed if it still runs; the last pass follows
 * 25 s  each agent removes its host's share, unless run has ended before
 * </pre>
 *
 * <p>A SIGTERM while the job goes on is a warning. Outside a job nothing happens. Thread-safe.
 */
public final class JobEnd {
  private static final int TERMINATED = 128 + 15;
  private static final Duration LEAST_CLEANUP = Duration.ofSeconds(3);

  private static final long WITNESS_MILLIS = 200;

  private final String job = Slurm.ownJob();
  private final Runnable pass;
  private volatile Duration mountTime = Duration.ZERO;
  private final AtomicReference<@Nullable Instant> signalled = new AtomicReference<>();
  private volatile boolean warned;
  private volatile boolean begun;
  private volatile long begunNanos;

  /** A child that ends only of SIGTERM, or with this process. */
  private volatile @Nullable Process witness;

  /**
   * @param pass begins to persist, and returns at once
   */
  public JobEnd(Runnable pass) {
    this.pass = pass;
  }

  /** Takes over SIGTERM, which then also has its usual effect. */
  public void watch() throws IOException, InterruptedException {
    if (!job.isEmpty()) {
      mountTime = mountTime(Slurm.killWait());
      witness =
          new ProcessBuilder("/bin/sh", "-c", "trap '' HUP INT QUIT USR1 USR2; read -r _")
              .directory(new File("/"))
              .start();
      Signals.register(
          "TERM",
          () -> {
            onSignalled();
            onSigterm(System.nanoTime());
            Runtime.getRuntime().exit(TERMINATED); // see Interruptible
          });
    }
  }

  /** How long the mounts may stay after the SIGTERM. */
  Duration mountTime() {
    return mountTime;
  }

  private static Duration mountTime(Duration killWait) {
    long cleanupMillis = Math.max(LEAST_CLEANUP.toMillis(), killWait.toMillis() / 6);
    return Duration.ofMillis(Math.max(0, killWait.toMillis() - cleanupMillis));
  }

  private Duration commandTime() {
    return mountTime.multipliedBy(4).dividedBy(5);
  }

  private synchronized void onSigterm(long nanos) {
    warned = true;
    try {
      if (!begun && Slurm.ends(job)) {
        begunNanos = nanos;
        begun = true;
        DaemonThreads.start(this::passTwice, "job-end");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the process ends anyway
    }
  }

  private void passTwice() {
    try {
      pass.run();
      TimeUnit.MILLISECONDS.sleep(commandTime().toMillis() / 2);
      pass.run();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the process ends anyway
    }
  }

  void onSignalled() {
    signalled.compareAndSet(null, Instant.now());
  }

  /** When the first signal came that ends the command, also outside a job. */
  public Optional<Instant> signalled() {
    return Optional.ofNullable(signalled.get());
  }

  /** For SIGUSR1 and SIGUSR2. */
  void onWarning() {
    warned = true;
    pass.run();
  }

  /** Waits for Slurm's answer if a SIGTERM has just come. */
  public synchronized boolean hasBegun() {
    return begun;
  }

  /**
   * Whether the SIGTERM has also gone to the children of this process, as with proctrack/linuxproc
   * and not with proctrack/cgroup. A second one could kill a command that is saving.
   */
  boolean hasSignalledChildren() throws InterruptedException {
    Process child = witness;
    return child != null
        && child.waitFor(WITNESS_MILLIS, TimeUnit.MILLISECONDS)
        && child.exitValue() == TERMINATED;
  }

  /** Whether the rest of the time is needed for the last pass. */
  boolean isCommandOverdue() {
    return begun && System.nanoTime() - begunNanos > commandTime().toNanos();
  }

  /** Slurm sends the SIGTERM of a preemption's grace time only to the steps, as the agents are. */
  public boolean wasWarned(Agents agents, List<String> hosts) {
    try {
      return warned
          || agents
              .each("asking for warnings", hosts, AgentCall.WARNED, host -> Agents.NOTHING)
              .replies()
              .containsValue(new AgentCall.Warned(true));
    } catch (InterruptedException e) {
      return warned;
    }
  }
}
