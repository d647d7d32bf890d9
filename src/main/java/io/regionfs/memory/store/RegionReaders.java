package io.regionfs.memory.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.NodeId;

/**
 * Who may read a region while a host writes to it one-sided. Once there are several, this stays so.
 */
public final class RegionReaders {
  @GuardedBy("this")
  private NodeId only = NodeId.NONE;

  @GuardedBy("this")
  private boolean several;

  /**
   * To be called after the region was exposed to a host, and before the host knows that.
   *
   * @param host {@link NodeId#NONE} if it did not say who it is
   */
  public synchronized void add(NodeId host) {
    several |= host.equals(NodeId.NONE) || !(only.equals(NodeId.NONE) || only.equals(host));
    only = host;
  }

  public synchronized boolean areNoneBut(NodeId host) {
    return !several && (only.equals(NodeId.NONE) || only.equals(host));
  }
}
