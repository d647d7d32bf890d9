package io.regionfs.simulation;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.memory.store.LentRegion;
import java.util.List;

/** Decides from the hosts' real memory, not from their reports, whether a write can get room. */
record Room(SimulatedCluster cluster, Outages outages, InodeId file, Layout layout) {
  /** What a further part needs beyond the bytes that are copied to it. */
  private static final long PART_BYTES = 1 << 20;

  /** Whether a part has a full host, and can neither move nor go on in a further part. */
  boolean isLacking(long offset, long bytes) {
    return layout.parts().stream()
        .anyMatch(
            part -> isFull(part, bytes) && !canMove(part, bytes) && !canSpill(part, offset, bytes));
  }

  private boolean isFull(ReplicaSet part, long bytes) {
    return cluster.nodes.stream()
        .filter(host -> part.hosts().contains(host.id()))
        .flatMap(host -> host.serving().stream())
        .anyMatch(memory -> memory.freeBytes() < bytes);
  }

  private boolean canMove(ReplicaSet part, long bytes) {
    return hostsWithRoom(heldBytes(part) + bytes).stream().anyMatch(this::isUnused)
        || hostsWithRoom(bytes).stream().anyMatch(host -> part.inSync().contains(host.id()));
  }

  /** The new part takes what lies beyond the offset, and begins a little earlier. */
  private boolean canSpill(ReplicaSet part, long offset, long bytes) {
    long held = layout.parts().stream().mapToLong(this::heldBytes).sum();
    long tail = Math.max(0, held - offset) + held / 32;
    return part.start() == layout.lastStart()
        && hostsWithRoom(tail + Math.max(bytes, PART_BYTES)).stream().filter(this::isUnused).count()
            >= layout.wanted();
  }

  private boolean isUnused(NodeHost host) {
    return layout.partOf(host.id()) < 0;
  }

  private long heldBytes(ReplicaSet part) {
    long held = 0;
    for (NodeHost host : cluster.running()) {
      LentRegion region = host.id().equals(part.primary()) ? host.lent().findOrNull(file) : null;
      held += region == null ? 0 : region.slot().allocatedBytes();
    }
    return held;
  }

  /** The last sixteenth of a host is for the files that it has. */
  private List<NodeHost> hostsWithRoom(long bytes) {
    return cluster.running().stream()
        .filter(host -> !outages.isAway(host.id()))
        .filter(host -> host.lent().freeBytes() - bytes > host.lent().offeredBytes() / 16)
        .toList();
  }
}
