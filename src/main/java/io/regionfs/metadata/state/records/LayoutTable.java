package io.regionfs.metadata.state.records;

import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.metadata.FileLayouts;
import java.util.HashMap;
import java.util.Map;

/**
 * The layouts that inodes have. Inodes with equal layouts share one object, so a layout costs an
 * inode only a reference. The table also counts the inodes at each host.
 */
public final class LayoutTable {
  private final Map<Layout, Shared> layouts = new HashMap<>();
  private final Map<NodeId, Integer> primaries = new HashMap<>();
  private final Map<NodeId, Integer> backups = new HashMap<>();
  private int striped;
  private int unknownToOldNodes;

  private static final class Shared {
    private final Layout layout;
    private int inodes;

    private Shared(Layout layout) {
      this.layout = layout;
    }
  }

  /** Counts one more inode with this layout. Returns the object that the inode has to keep. */
  Layout add(Layout layout) {
    Shared shared = layouts.computeIfAbsent(layout, Shared::new);
    shared.inodes++;
    count(layout, 1);
    return shared.layout;
  }

  void remove(Layout layout) {
    layouts.computeIfPresent(layout, (key, shared) -> --shared.inodes == 0 ? null : shared);
    count(layout, -1);
  }

  private void count(Layout layout, int change) {
    striped += layout.isStriped() ? change : 0;
    unknownToOldNodes += FileLayouts.isKnownToOldNodes(layout) ? 0 : change;
    for (ReplicaSet part : layout.parts()) {
      count(primaries, part.primary(), change);
      for (NodeId backup : part.inSync()) {
        count(backups, backup, change);
      }
    }
  }

  private static void count(Map<NodeId, Integer> counts, NodeId host, int change) {
    counts.merge(host, change, (before, now) -> before + now == 0 ? null : before + now);
  }

  /** The number of inodes of which this node is the primary of a part. */
  int primariesAt(int node) {
    return primaries.getOrDefault(new NodeId(node), 0);
  }

  /** The number of files of which this node has a backup in sync. */
  int backupsAt(int node) {
    return backups.getOrDefault(new NodeId(node), 0);
  }

  public boolean hasStriped() {
    return striped > 0;
  }

  /** Whether there are files that a release without layouts would read wrongly. */
  public boolean hasUnknownToOldNodes() {
    return unknownToOldNodes > 0;
  }
}
