package io.regionfs.memory.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import java.util.concurrent.TimeUnit;

/**
 * Lets one move of a region run at a time, because each change of the region waits for the backup
 * of each move. The turn only limits that load, and so it may end by a time-out. Safe for use by
 * many threads.
 */
final class MoveTurn {
  /** A host that takes over the region asks for its next step more often than this. */
  private static final long MOVING_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** Others wait so long for a host that asks for no step. A write may wait for their moves. */
  private static final long SILENT_NANOS = TimeUnit.SECONDS.toNanos(2);

  private final Environment environment;

  @GuardedBy("this")
  private NodeId holder = NodeId.NONE;

  @GuardedBy("this")
  private int runningSteps;

  /** When a step has last begun or ended. */
  @GuardedBy("this")
  private long activeAt;

  MoveTurn(Environment environment) {
    this.environment = environment;
  }

  /** Whether a move needs one backup more than the region should have. */
  synchronized boolean isMoving() {
    return !holder.equals(NodeId.NONE) && environment.nanos() - activeAt < MOVING_NANOS;
  }

  synchronized boolean isWithAnotherThan(NodeId host) {
    return isMoving()
        && !holder.equals(host)
        && (runningSteps > 0 || environment.nanos() - activeAt < SILENT_NANOS);
  }

  /** Takes or keeps the turn. {@link #endStep} must follow if this succeeds. */
  synchronized boolean tryBeginStep(NodeId host) {
    if (isWithAnotherThan(host)) {
      return false;
    }
    holder = host;
    runningSteps++;
    activeAt = environment.nanos();
    return true;
  }

  synchronized void endStep() {
    runningSteps--;
    activeAt = environment.nanos();
  }

  /** Ends the turn if this host has it. */
  synchronized void end(NodeId host) {
    if (holder.equals(host)) {
      holder = NodeId.NONE;
    }
  }
}
