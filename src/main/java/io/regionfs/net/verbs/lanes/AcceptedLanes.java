package io.regionfs.net.verbs.lanes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.net.verbs.FabricListener;
import java.util.ArrayList;
import java.util.List;

/**
 * The further lanes that peers have opened to this host. Each belongs to a first connection, whose
 * ticket stands for all of them in calls, and ends with it. Thread-safe.
 */
public final class AcceptedLanes {
  private record Accepted(long first, long ticket, boolean isOptional) {}

  private final FabricListener listener;
  private final LaneBudget budget;

  @GuardedBy("this")
  private final List<Accepted> lanes = new ArrayList<>();

  public AcceptedLanes(FabricListener listener) {
    this.listener = listener;
    this.budget =
        new LaneBudget(
            listener instanceof LanedListener laned ? laned.fabric().options() : LaneOptions.ONE);
  }

  /**
   * Ties a lane to its first connection. The caller then checks that this connection still lasts.
   *
   * @param isOptional whether this host may refuse the lane, to stay within its {@link LaneBudget}
   */
  public synchronized boolean tryAdd(long first, long ticket, boolean isOptional) {
    lanes.removeIf(this::retire);
    int ofPeer = (int) lanes.stream().filter(lane -> lane.first == first).count();
    if (isOptional && !budget.tryTake(ofPeer)) {
      return false;
    }
    lanes.add(new Accepted(first, ticket, isOptional));
    return true;
  }

  /** Whether nothing arrives any more over this connection, or over any of its lanes. */
  public boolean hasEnded(long first) {
    return !listener.honours(first) && listener.fence(first).isDone() && retireLanesOf(first);
  }

  private synchronized boolean retireLanesOf(long first) {
    lanes.removeIf(lane -> lane.first == first && retire(lane));
    return lanes.stream().noneMatch(lane -> lane.first == first);
  }

  /** Fences a lane whose first connection has ended. Returns whether the lane is gone. */
  private boolean retire(Accepted lane) {
    boolean lasts = listener.honours(lane.first) && listener.honours(lane.ticket);
    if (lasts || !listener.fence(lane.ticket).isDone()) {
      return false;
    }
    if (lane.isOptional) {
      budget.giveBack();
    }
    return true;
  }
}
