package io.regionfs.replication;

import io.regionfs.data.Slot;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.store.KnownAppends;
import io.regionfs.store.LentRegion;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The copies that counted when this process became the home of a region. They go on counting, so
 * the home adopts them before its first change.
 */
final class InheritedBackups {
  private static final Logger LOG = LoggerFactory.getLogger(InheritedBackups.class);

  /** More than one write adds. A copy that lacks more was being truncated, and is given up. */
  private static final long MOST_LACKING_BYTES = 16 << 20;

  private final InodeId inode;
  private final LentRegion region;
  private final PrimaryReplica primary;
  private final BackupHosts hosts;
  private final Queue<NodeId> waiting = new ConcurrentLinkedQueue<>();
  private volatile boolean equal;
  private volatile long stripeBytes;

  InheritedBackups(InodeId inode, LentRegion region, PrimaryReplica primary, BackupHosts hosts) {
    this.inode = inode;
    this.region = region;
    this.primary = primary;
    this.hosts = hosts;
  }

  /**
   * @param areEqual whether the former home is known to have stopped between two changes
   */
  void add(Layout layout, boolean areEqual) {
    equal = areEqual;
    stripeBytes = layout.stripeBytes();
    waiting.addAll(hosts.steps().ownPart(layout).inSync());
  }

  boolean areAdopted() {
    return waiting.isEmpty();
  }

  /**
   * Adopts all copies that can be reached. The caller holds the order of changes, and then tells
   * the metadata service which copies count.
   */
  void adopt() {
    while (!waiting.isEmpty()) {
      NodeId host = waiting.element();
      try {
        if (hosts.homes().isAlive(host)) {
          Uninterrupted.run(() -> adopt(host));
        }
      } catch (FsException e) {
        LOG.info("node {} has no copy of region {} any more: {}", host, inode, e.getMessage());
      }
      waiting.remove();
    }
  }

  private void adopt(NodeId host) {
    long size = region.slot().size();
    BackupHosts.Adopted adopted = hosts.adopt(inode, host, size, stripeBytes);
    Backup copy = adopted.copy();
    KnownAppends appends = region.changes().appends();
    adopted.state().getAppendsList().forEach(one -> appends.add(one.getId(), one.getOffset()));
    boolean usable = false;
    try {
      if (equal) {
        copy.complete(size);
      }
      usable = equal || catchUp(copy, adopted.state().getSize());
    } finally {
      if (usable) {
        primary.copies().add(copy);
      } else {
        primary.giveUp(List.of(copy));
      }
    }
  }

  /** Gives a copy what it is known to lack. All other bytes follow in the background. */
  private boolean catchUp(Backup copy, long itsSize) {
    long size = region.slot().size();
    if (size - itsSize > MOST_LACKING_BYTES) {
      return false;
    }
    long range = region.slot().writtenRange();
    primary.resync().send(copy.region(), itsSize, size);
    primary.resync().send(copy.region(), Slot.writtenFrom(range), Slot.writtenTo(range));
    return true;
  }
}
