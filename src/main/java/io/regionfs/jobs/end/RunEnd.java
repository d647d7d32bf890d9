package io.regionfs.jobs.end;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Decides how {@code run} ends its command and itself. For one thread at a time; times are
 * nanoseconds of any clock.
 *
 * <pre>
 * STARTING --> RUNNING --the command exits, its children stay--> LINGERING
 *                 | a stop, or the loss of the filesystem            | the same, or 2 s
 *                 +------------------------+-------------------------+
 *                                          |
 *   Slurm ends the job: SIGTERM, unless    | otherwise the tasks of srun are warned
 *   Slurm has sent it                      v
 *       |                          CTRL_C_QUIET --2 s--> CTRL_C_TOLD
 *       |                               | no Ctrl-C, or two  | the grace, or a second Ctrl-C
 *       v                               | SIGTERM            | SIGTERM
 *   TERMINATING &lt;-----------------------+--------------------+
 *       | the grace; at the end of a job, the command's share of KillWait
 *       v
 *   KILLING_STEPS --10 s, or no srun: SIGKILL--> ENDED --> INTERRUPTIBLE &lt;--> SHIELDED
 * </pre>
 *
 * <p>Each phase of the command leads to ENDED when no process is left. The last two phases are for
 * the last pass, the stage-out, the unmounting and the requeue.
 *
 * <p>A <em>stop</em> is SIGINT, SIGHUP or SIGTERM. Only the first one counts: it interrupts the
 * start, or ends the command, or interrupts what follows. So the signal that ends the command never
 * costs its results. In a job, a SIGTERM is a warning or the end of the job, and the command's
 * phase stays until Slurm has said which. SIGUSR1 and SIGUSR2 only warn.
 */
public final class RunEnd {
  /** For children that are about to end, such as the gzip of a process substitution. */
  static final Duration LINGER = Duration.ofSeconds(2);

  /** For a command whose filesystem is lost, and for an srun that kills its tasks. */
  static final Duration SHORT_GRACE = Duration.ofSeconds(10);

  /** Ctrl-C may end the command so much sooner than it arrives here. */
  static final Duration SIGNAL_DELAY = Duration.ofMillis(500);

  enum Phase {
    STARTING,
    RUNNING,
    LINGERING,
    /** The command has got the terminal's SIGINT too. A SIGTERM would kill it while it saves. */
    CTRL_C_QUIET,
    CTRL_C_TOLD,
    TERMINATING,
    KILLING_STEPS,
    ENDED,
    INTERRUPTIBLE,
    SHIELDED
  }

  /** What the caller has to do, in the order of the list. */
  public enum Action {
    /** Interrupt the thread of {@code run}. */
    INTERRUPT,
    /** Begin to persist. */
    PASS,
    /** Send the warning on to the command. */
    FORWARD,
    NAME_LEFTOVERS,
    /** Send SIGTERM to the tasks of the command's sruns, which are spared from now on. */
    WARN_STEPS,
    TELL_OF_SECOND_CTRL_C,
    /** Send SIGTERM to all processes that are not spared. */
    TERMINATE,
    /** The same with the sruns spared, unless Slurm has signalled the processes itself. */
    TERMINATE_AFTER_SLURM,
    /** Say why, and send SIGTERM to the spared sruns, which then kill their tasks. */
    KILL_STEPS,
    /** Send SIGKILL to all, and wait a while for them. */
    KILL
  }

  /** Which processes of the command run. */
  public enum Left {
    COMMAND,
    CHILDREN,
    /** Some, and among them spared sruns. */
    STEPS,
    NOTHING
  }

  /** Why the command is killed. */
  public enum Overdue {
    GRACE,
    KILL_WAIT,
    LOSS
  }

  private static final long NEVER = Long.MIN_VALUE;

  private final Duration grace;
  private final KillWait killWait;
  private Phase phase = Phase.STARTING;
  private long phaseBegan;

  /** When this machine began to end the command, and when the command had ended. */
  private long stopBegan = NEVER;

  private long commandEnded = NEVER;

  /** When the SIGTERM came with which Slurm ends the job. */
  private long jobEndBegan = NEVER;

  private int ctrlCs;
  private int openQuestions;
  private boolean hasStop;
  private boolean isLost;
  private boolean isSecondPassDue;
  private boolean wasWarned;
  private boolean wasStopped;
  private boolean wasKilled;

  /**
   * @param grace the command's time between SIGTERM and SIGKILL
   */
  public RunEnd(Duration grace, KillWait killWait) {
    this.grace = grace;
    this.killWait = killWait;
  }

  /**
   * SIGINT or SIGHUP, or SIGTERM outside a job.
   *
   * @param isCtrlC whether the command has got it from the terminal too
   */
  public List<Action> onStop(boolean isCtrlC, long now) {
    ctrlCs += isCtrlC ? 1 : 0;
    boolean isFirst = !hasStop;
    hasStop = true;
    boolean interrupts =
        phase == Phase.STARTING
            || (phase == Phase.INTERRUPTIBLE
                && (commandEnded == NEVER || isOver(commandEnded, SIGNAL_DELAY, now)));
    return isFirst && interrupts ? List.of(Action.INTERRUPT) : List.of();
  }

  /** A SIGTERM in a job. The caller asks Slurm, and calls {@link #onSlurmAnswer}. */
  public void onSigterm() {
    wasWarned = true;
    openQuestions++;
  }

  /**
   * @param signalled when the SIGTERM came
   */
  public List<Action> onSlurmAnswer(boolean endsJob, long signalled, long now) {
    openQuestions--;
    List<Action> actions = new ArrayList<>(onStop(false, now));
    if (endsJob && !isJobEnding()) {
      jobEndBegan = signalled;
      isSecondPassDue = true;
      actions.add(Action.PASS);
    }
    return actions;
  }

  /** SIGUSR1 or SIGUSR2. */
  public List<Action> onWarning() {
    wasWarned = true;
    return phase == Phase.RUNNING && !hasStop
        ? List.of(Action.PASS, Action.FORWARD)
        : List.of(Action.PASS);
  }

  /** The filesystem cannot come back, so the command cannot save. */
  public void onLoss() {
    isLost = true;
  }

  /** Returns whether the command may start: not after a stop or a loss. */
  public boolean onReady(long now) {
    if (!hasStop && !isLost) {
      enter(Phase.RUNNING, now);
    }
    return phase == Phase.RUNNING;
  }

  /** To be called while {@link #hasCommand}: after each event and action, and every so often. */
  public List<Action> onLook(Left left, long now) {
    if (isSecondPassDue && isOver(jobEndBegan, killWait.secondPassTime(), now)) {
      isSecondPassDue = false;
      return List.of(Action.PASS);
    }
    if (awaitsSlurm()) {
      return List.of();
    }
    if (left == Left.NOTHING) {
      return enter(Phase.ENDED, now);
    }
    return switch (phase) {
      case RUNNING, LINGERING -> whileRunning(left, now);
      case CTRL_C_QUIET, CTRL_C_TOLD -> afterCtrlC(now);
      case TERMINATING -> {
        if (!isCutShort(now) && (isJobEnding() || !isOver(phaseBegan, grace, now))) {
          yield List.of();
        }
        wasKilled = true;
        yield enter(Phase.KILLING_STEPS, now, Action.KILL_STEPS);
      }
      case KILLING_STEPS ->
          left != Left.STEPS || isOver(phaseBegan, SHORT_GRACE, now) || isPastKillWait(now)
              ? enter(Phase.ENDED, now, Action.KILL)
              : List.of();
      case STARTING, ENDED, INTERRUPTIBLE, SHIELDED -> List.of();
    };
  }

  private List<Action> whileRunning(Left left, long now) {
    List<Action> actions = new ArrayList<>();
    if (!hasStop && !isLost) {
      if (phase == Phase.RUNNING && left != Left.COMMAND) {
        enter(Phase.LINGERING, now);
      }
      if (phase == Phase.RUNNING || !isOver(phaseBegan, LINGER, now)) {
        return actions;
      }
      actions.add(Action.NAME_LEFTOVERS);
    }
    wasStopped = hasStop;
    stopBegan = now;
    enter(isJobEnding() ? Phase.TERMINATING : Phase.CTRL_C_QUIET, now);
    actions.add(isJobEnding() ? Action.TERMINATE_AFTER_SLURM : Action.WARN_STEPS);
    return actions;
  }

  private List<Action> afterCtrlC(long now) {
    boolean isQuiet = phase == Phase.CTRL_C_QUIET;
    if (ctrlCs != 1 || isCutShort(now) || (!isQuiet && isOver(phaseBegan, grace, now))) {
      return enter(Phase.TERMINATING, now, Action.TERMINATE);
    }
    return isQuiet && isOver(phaseBegan, LINGER, now)
        ? enter(Phase.CTRL_C_TOLD, now, Action.TELL_OF_SECOND_CTRL_C)
        : List.of();
  }

  /** Whether the command gets no more time, whatever its grace. */
  private boolean isCutShort(long now) {
    return isPastKillWait(now) || (isLost && isOver(stopBegan, SHORT_GRACE, now));
  }

  private boolean isPastKillWait(long now) {
    return isOver(jobEndBegan, killWait.commandTime(), now);
  }

  /**
   * Work after the command begins, or the command could not be started.
   *
   * @param interruptible false if nobody could repeat the work
   */
  public void onFinishing(boolean interruptible, long now) {
    enter(interruptible ? Phase.INTERRUPTIBLE : Phase.SHIELDED, now);
  }

  @CanIgnoreReturnValue
  private List<Action> enter(Phase next, long now, Action... actions) {
    phase = next;
    phaseBegan = now;
    commandEnded = next == Phase.ENDED ? now : commandEnded;
    return List.of(actions);
  }

  private static boolean isOver(long began, Duration time, long now) {
    return began != NEVER && now - began >= time.toNanos();
  }

  public boolean hasCommand() {
    return phase != Phase.STARTING && phase.compareTo(Phase.ENDED) < 0;
  }

  /** Whether nothing has begun to end the command. Only its exit needs to be noticed then. */
  public boolean isRunning() {
    return phase == Phase.RUNNING;
  }

  public boolean awaitsSlurm() {
    return openQuestions > 0;
  }

  public boolean isJobEnding() {
    return jobEndBegan != NEVER;
  }

  public boolean isLost() {
    return isLost;
  }

  /** Whether this process has got a warning. The agents may know of further ones. */
  public boolean wasWarned() {
    return wasWarned;
  }

  /** Whether a stop has ended the command. */
  public boolean wasStopped() {
    return wasStopped;
  }

  /** Whether a process of the command has outlasted its time, whatever the exit code says. */
  public boolean wasKilled() {
    return wasKilled;
  }

  public Overdue overdue() {
    if (isJobEnding()) {
      return Overdue.KILL_WAIT;
    }
    return isLost ? Overdue.LOSS : Overdue.GRACE;
  }
}
