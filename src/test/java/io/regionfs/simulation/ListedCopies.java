package io.regionfs.simulation;

import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.model.ReplicaSet.Role;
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
    Layout layout = cluster.consensus.layoutOf(file);
    if (layout.roleOf(host.id()) != Role.IN_SYNC || host.hasLostMemory()) {
      return;
    }
    // The removal of a delegated file may still be in a journal.
    boolean isKnown = host.isUp() && cluster.consensus.holderOf(file).equals(NodeId.NONE);
    if (isKnown && !host.lent().heldCopies().has(file) && host.lent().findOrNull(file) == null) {
      cluster.scheduler.story.fail(host + " has no copy of file " + file + " in " + layout);
    } else {
      cluster.scheduler.after(PAUSE.toNanos(), () -> watch(host, file));
    }
  }
}
