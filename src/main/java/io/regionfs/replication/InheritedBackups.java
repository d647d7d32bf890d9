package io.regionfs.replication;

import io.regionfs.data.Slot;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.store.LentRegion;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The backups that were in sync when this process became the primary of a region. They stay in
 * sync, so the primary adopts them before its first change.
 */
final class InheritedBackups {
  private static final Logger LOG = LoggerFactory.getLogger(InheritedBackups.class);

  /** More than one write adds. A backup that lacks more was being truncated, and is given up. */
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
   * @param areEqual whether the former primary is known to have stopped between two changes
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
   * Adopts all backups that can be reached. The caller holds the order of changes, and then tells
   * the metadata service which backups are in sync.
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
    Backup backup = adopted.backup();
    region.changes().appends().addMissing(adopted.state().getAppendsList());
    boolean usable = false;
    try {
      if (equal) {
        backup.complete(size);
      }
      usable = equal || catchUp(backup, adopted.state().getSize());
    } finally {
      if (usable) {
        primary.backups().add(backup);
      } else {
        primary.giveUp(List.of(backup));
      }
    }
  }

  /** Gives a backup what it is known to lack. All other bytes follow in the background. */
  private boolean catchUp(Backup backup, long itsSize) {
    long size = region.slot().size();
    if (size - itsSize > MOST_LACKING_BYTES) {
      return false;
    }
    long range = region.slot().writtenRange();
    primary.resync().send(backup.region(), itsSize, size);
    primary.resync().send(backup.region(), Slot.writtenFrom(range), Slot.writtenTo(range));
    return true;
  }
}
