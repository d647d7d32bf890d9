package io.regionfs.jobs.end;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Decides what becomes of a host's share in a cluster when its agent ends. Safe for use by many
 * threads; no method waits.
 *
 * <pre>
 * SERVING --stdin ends, and the command of run is gone--> DISMISSED --> ENDED
 *    +------a signal; at the end of a job, after the mounts' share of KillWait------^
 * </pre>
 *
 * <table>
 *   <caption>The first row that applies decides</caption>
 *   <tr><td>the agent is a <em>guard</em>, a step of a job, and gets a signal<td>all is removed
 *   <tr><td>the host is new and was not kept<td>all is removed; in a running cluster after a drain
 *   <tr><td>otherwise<td>all stays. So does a guard, because Slurm ends a step's processes with it
 * </table>
 */
public final class ShareEnd {
  private enum Phase {
    SERVING,
    DISMISSED,
    ENDED
  }

  /** What the caller has to do, in the order of the list. A step that fails ends the list. */
  public enum Step {
    /** Move the host's files to the others, if it has joined a running cluster. */
    DRAIN,
    REMOVE,
    /** Delete the work directory, unless it has a cluster. */
    DELETE_DIRECTORY,
    /** The same, unless another agent has the directory. */
    DELETE_UNLOCKED_DIRECTORY,
    /** Have the mount accept changes again. */
    THAW
  }

  @GuardedBy("this")
  private Phase phase = Phase.SERVING;

  @GuardedBy("this")
  private Duration mountTime = Duration.ZERO;

  @GuardedBy("this")
  private boolean isNew;

  @GuardedBy("this")
  private boolean isFrozen;

  @GuardedBy("this")
  private boolean wasWarned;

  /** The agent makes this host a member. */
  public synchronized void onJoined() {
    isNew = true;
  }

  /** The share is kept or removed, or has files that cannot be moved: there is nothing to undo. */
  public synchronized void onSettled() {
    isNew = false;
  }

  public synchronized void onFrozen(boolean frozen) {
    isFrozen = frozen;
  }

  /**
   * @param time as in {@link KillWait#mountTime}
   */
  public synchronized void onCommandStarts(Duration time) {
    mountTime = time;
  }

  /** Slurm may send the warnings of a job only to its steps. */
  public synchronized void onWarning() {
    wasWarned = true;
  }

  public synchronized void onDismissed() {
    phase = phase == Phase.SERVING ? Phase.DISMISSED : phase;
  }

  /** Whether {@code run} may still need the mount so long after Slurm began to end the job. */
  public synchronized boolean isNeeded(Duration sinceSigterm) {
    return phase == Phase.SERVING && sinceSigterm.compareTo(mountTime) < 0;
  }

  /** A guard ends twice: with its stdin, and by a signal. */
  public synchronized List<Step> onEnd(boolean bySignal, boolean isGuard) {
    boolean endsWithJob = bySignal && isGuard;
    List<Step> steps = new ArrayList<>();
    if (endsWithJob) {
      steps.addAll(List.of(Step.REMOVE, Step.DELETE_DIRECTORY));
    } else {
      steps.addAll(isNew ? List.of(Step.DRAIN, Step.REMOVE) : List.of());
      steps.addAll(phase == Phase.ENDED ? List.of() : List.of(Step.DELETE_UNLOCKED_DIRECTORY));
    }
    steps.addAll(isFrozen ? List.of(Step.THAW) : List.of());
    phase = Phase.ENDED;
    return steps;
  }

  /** Nothing may be started or kept any more. */
  public synchronized boolean hasEnded() {
    return phase == Phase.ENDED;
  }

  /** Whether the end would undo this host's joining. */
  public synchronized boolean isNew() {
    return isNew;
  }

  public synchronized boolean wasWarned() {
    return wasWarned;
  }
}
