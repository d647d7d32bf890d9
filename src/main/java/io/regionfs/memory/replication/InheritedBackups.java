package io.regionfs.memory.replication;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.proto.CopyAdopted;
import io.regionfs.proto.EarlierAppends;
import io.regionfs.proto.KnownAppend;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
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
        LOG.info("host {} has no replica of region {} any more: {}", host, inode, e.getMessage());
      }
      waiting.remove();
    }
  }

  private void adopt(NodeId host) {
    long size = region.slot().size();
    BackupHosts.Adopted adopted =
        hosts.adopt(inode, host, size, stripeBytes, region.slot().bufferLease(), equal);
    Backup backup = adopted.backup();
    region.changes().appends().addMissing(adopted.state().getAppendsList());
    boolean usable = false;
    try {
      if (equal) {
        backup.complete(size);
      }
      usable = equal || catchUp(backup, adopted.state());
    } finally {
      if (usable) {
        primary.backups().add(backup);
      } else {
        primary.giveUp(List.of(backup));
      }
    }
  }

  /** Gives a backup what it is known to lack. All other bytes follow in the background. */
  private boolean catchUp(Backup backup, CopyAdopted state) {
    long itsSize = state.getSize();
    long size = region.slot().size();
    if (size - itsSize > MOST_LACKING_BYTES) {
      return false;
    }
    long range = region.slot().writtenRange();
    if (itsSize < size) {
      sendTail(backup, state, size);
    } else { // it may have been cut back, and only this host knows whether those appends count
      hosts.passOnAppends(inode, hosts.earlierAppends(region), backup);
    }
    primary
        .resync()
        .send(backup.region(), SlotLayout.writtenFrom(range), SlotLayout.writtenTo(range));
    return true;
  }

  /**
   * The backup may replace this host after any step. So it gets the bytes of an append together
   * with the id. If this host has lost ids, the backup learns that before it gets any bytes.
   */
  private void sendTail(Backup backup, CopyAdopted state, long to) {
    long from = state.getSize();
    EarlierAppends earlier = hosts.earlierAppends(region);
    if (earlier.getCompleteNanos() != 0) {
      List<KnownAppend> below =
          earlier.getAppendsList().stream().filter(one -> one.getOffset() < from).toList();
      hosts.passOnAppends(
          inode, earlier.toBuilder().clearAppends().addAllAppends(below).build(), backup);
    }
    // A backup would ignore the bytes of an append that it knows and has truncated.
    List<KnownAppend> unknown = new ArrayList<>(earlier.getAppendsList());
    unknown.removeAll(state.getAppendsList());
    long sent = from;
    for (LackingAppend append : appendsBetween(unknown, from, to)) {
      primary.resync().send(backup.region(), sent, append.offset());
      send(backup.region(), append);
      sent = append.offset() + append.length();
    }
    primary.resync().send(backup.region(), sent, to);
  }

  /** The length may include bytes that were written behind the append. */
  private record LackingAppend(long id, long offset, int length) {}

  /**
   * In the order of their offsets. Omits those that a truncation has cut off before a later one.
   */
  private static Deque<LackingAppend> appendsBetween(
      List<KnownAppend> oldestFirst, long from, long to) {
    Deque<LackingAppend> lacking = new ArrayDeque<>();
    long end = to;
    for (int i = oldestFirst.size() - 1; i >= 0; i--) {
      KnownAppend one = oldestFirst.get(i);
      if (one.getOffset() >= from && one.getOffset() < end) {
        int length = (int) Math.min(BackupHosts.BUFFER_BYTES, end - one.getOffset());
        lacking.addFirst(new LackingAppend(one.getId(), one.getOffset(), length));
        end = one.getOffset();
      }
    }
    return lacking;
  }

  private void send(Region backup, LackingAppend append) {
    long offset = append.offset();
    int length = append.length();
    hosts.withBuffer(buffer -> {
      region.read(offset, length, buffer, ReadSink.into(buffer, length));
      if (backup.appendAt(offset, buffer, 0, length, append.id()) != offset) {
        throw new FsException(Errno.EIO, "the replica has another size");
      }
    });
  }
}
