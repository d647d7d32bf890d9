package io.regionfs.simulation;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet.Role;
import java.time.Duration;

/**
 * Checks that a host has its copy as long as the service lists it as in sync. Programs would notice
 * a missing one only if the primary were lost before its next change.
 */
record ListedCopies(SimulatedCluster cluster) implements Consensus.LayoutListener {
  private static final Duration PAUSE = Duration.ofMillis(250);

  @Override
  public void changed(InodeId file, Layout before) {
    for (NodeHost host : cluster.nodes) {
      if (before.roleOf(host.id()) != Role.IN_SYNC) {
        watch(host, file);
      }
    }
  }

  private void watch(NodeHost host, InodeId file) {
    if (!isListed(host, file)) {
      return;
    }
    if (host.isUp()
        && !host.lent().heldCopies().has(file)
        && host.lent().findOrNull(file) == null) {
      host.process().execute(() -> check(host, file));
    }
    cluster.scheduler.after(PAUSE.toNanos(), () -> watch(host, file));
  }

  /**
   * Waits while a region becomes a backup. Skips a delegated file, whose removal may still be in a
   * journal.
   */
  private void check(NodeHost host, InodeId file) {
    if (host.isUp()
        && !host.lent().hasBytesOf(file)
        && isListed(host, file)
        && cluster.consensus.holderOf(file).equals(NodeId.NONE)) {
      Layout layout = cluster.consensus.layoutOf(file);
      cluster.scheduler.story.fail(host + " has no copy of file " + file + " in " + layout);
    }
  }

  private boolean isListed(NodeHost host, InodeId file) {
    return cluster.consensus.layoutOf(file).roleOf(host.id()) == Role.IN_SYNC
        && !host.hasLostMemory();
  }
}
