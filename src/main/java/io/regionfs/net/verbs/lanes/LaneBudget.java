package io.regionfs.net.verbs.lanes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.DaemonThreads;

/**
 * Counts the lanes that a host opens, or those that it accepts, beyond the first of each peer. Each
 * costs descriptors and, over TCP, a thread. Lanes that the user has asked for do not count.
 * Thread-safe.
 */
final class LaneBudget {
  static final int MOST = 64;

  private final LaneOptions options;

  @GuardedBy("this")
  private int taken;

  LaneBudget(LaneOptions options) {
    this.options = options;
  }

  /**
   * With several links, each peer gets one lane in any case. So many peers still use all links. At
   * the limit of processes none does: first connections need the spare threads.
   *
   * @param ofPeer how many that peer has taken
   */
  synchronized boolean tryTake(int ofPeer) {
    boolean fits = (options.lanes() > 1 && taken < MOST) || (options.links() > 1 && ofPeer == 0);
    boolean allowed = fits && !DaemonThreads.areScarce();
    taken += allowed ? 1 : 0;
    return allowed;
  }

  synchronized void giveBack() {
    assert taken > 0;
    taken--;
  }
}
