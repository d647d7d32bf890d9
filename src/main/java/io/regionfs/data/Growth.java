package io.regionfs.data;

import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.placement.Placer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Finds memory for a file when the primary of one of its parts is full. */
record Growth(InodeId inode, ClusterRegions regions) {
  private static final Logger LOG = LoggerFactory.getLogger(Growth.class);

  /**
   * Moves the part to the emptiest host that has room for it.
   *
   * @param needed for how many bytes more
   * @return the layout now
   * @throws FsException what the primary has answered, if there is no such host
   */
  Layout makeRoom(Layout known, PartFailure full, long needed) {
    try {
      Layout layout = regions.metadata().attributes(inode).layout();
      if (layout.primaries().equals(known.primaries())) {
        move(layout, full, needed);
      }
      return regions.metadata().attributes(inode).layout();
    } catch (FsException e) {
      LOG.debug("file {} gets no more room: {}", inode, e.getMessage());
      throw Retry.orInterrupt(e, full.failure());
    }
  }

  private void move(Layout layout, PartFailure full, long needed) {
    NodeId from = layout.part(full.part()).primary();
    long held = regions.at(from).stat(inode, from).allocatedBytes();
    NodeId to =
        Placer.among(regions.metadata().recentNodes())
            .forGrowth(layout, full.part(), held, needed)
            .orElseThrow(full::failure);
    LOG.info("file {} grows beyond the memory of node {}: it moves to {}", inode, from, to);
    regions.move(inode, from, to);
  }
}
