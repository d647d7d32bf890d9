package io.regionfs.simulation;

import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.ReplicaSet.Role;
import java.time.Duration;

/**
 * Checks that a host has its copy when the service lists it as in sync. Programs would notice a
 * missing one only if the primary were lost before its next change.
 */
record ListedCopies(SimulatedCluster cluster) implements Consensus.LayoutListener {
  private static final Duration PAUSE = Duration.ofMillis(50);

  @Override
  public void changed(InodeId file, Layout before) {
    for (NodeHost host : cluster.nodes) {
      if (before.roleOf(host.id()) != Role.IN_SYNC) {
        checkWhenUp(host, file);
      }
    }
  }

  private void checkWhenUp(NodeHost host, InodeId file) {
    Layout layout = cluster.consensus.layoutOf(file);
    if (layout.roleOf(host.id()) != Role.IN_SYNC || host.hasLostMemory()) {
      return;
    }
    if (!host.isUp()) {
      cluster.scheduler.after(PAUSE.toNanos(), () -> checkWhenUp(host, file));
    } else if (!host.lent().heldCopies().has(file) && host.lent().findOrNull(file) == null) {
      cluster.scheduler.story.fail(host + " has no copy of file " + file + " in " + layout);
    }
  }
}
