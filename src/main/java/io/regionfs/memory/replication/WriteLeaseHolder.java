package io.regionfs.memory.replication;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.store.LentRegion;
import java.util.List;
import java.util.concurrent.locks.Lock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The host that may write to a region and its backups one-sided, if there is one. It changes while
 * the primary holds the order of changes. The holder's calls do not wait for that order: the
 * primary may hold it until the holder's write has ended.
 *
 * <p>If nobody else reads the region, the lease is exclusive. Then a write may be here before the
 * backups have it. So the primary recalls the lease before anybody else reads. If the last write
 * has failed, the primary first gives the backups the range that it concerned, which the holder
 * wrote to the region's slot before the bytes.
 *
 * <pre>
 * from       to         when
 * free       shared     a host asks, all backups are filled, and others read the region
 * free       exclusive  the same, and nobody else reads it
 * either     free       the holder returns the lease, or the primary recalls it. Unless the holder
 *                       says that all its writes are complete, it is fenced and backups are refilled
 * </pre>
 */
public final class WriteLeaseHolder {
  private static final Logger LOG = LoggerFactory.getLogger(WriteLeaseHolder.class);

  private final InodeId inode;
  private final LentRegion region;
  private final BackupHosts hosts;
  private final PrimaryReplica primary;

  /** Held during a call of the holder. */
  private final Lock calls;

  /** The thread that holds {@link #calls} for one. Others may see an old value. */
  private @Nullable Thread caller;

  private volatile @Nullable Holder holder;

  /** Whether this primary may have bytes that a backup does not have. */
  private volatile boolean exclusive;

  /** A host and the number of its lease. */
  public record Holder(NodeId host, long lease) {}

  /**
   * What a host gets that asks for a lease.
   *
   * @param backups none: there is no lease now
   */
  public record Grant(List<Backup> backups, boolean exclusive) {
    public static final Grant NONE = new Grant(List.of(), false);
  }

  WriteLeaseHolder(InodeId inode, LentRegion region, BackupHosts hosts, PrimaryReplica primary) {
    this.inode = inode;
    this.region = region;
    this.hosts = hosts;
    this.primary = primary;
    this.calls = hosts.environment().newLock();
  }

  /** Gives a host the lease, until this primary recalls it. */
  public Grant lend(Holder host) {
    return primary.inOrderKeepingLease(() -> {
      if (primary.isOnlyMoving()
          || !primary.isComplete()
          || region.slot().isBuffered()
          || (holder != null && !host.equals(holder))) {
        return Grant.NONE;
      }
      primary.reportBackups();
      primary.atBackups(JournaledBackup::leaveJournal);
      if (!primary.isComplete()) {
        return Grant.NONE;
      }
      set(host);
      hosts.uses(host.host);
      Grant grant = new Grant(List.copyOf(primary.backups()), excludeReaders(host.host));
      LOG.debug("node {} writes to region {}: {}", host.host, inode, grant);
      return grant;
    });
  }

  /** Returns false if others read the region too. */
  private boolean excludeReaders(NodeId host) {
    if (!region.readers().areNoneBut(host)) {
      return false;
    }
    region.slot().setWantsCopies(true); // there is no written range
    boolean alone = false;
    exclusive = true; // from now on, everybody who reads calls endExclusive()
    try {
      region.awaitReads();
      alone = region.readers().areNoneBut(host);
    } finally {
      exclusive = alone;
    }
    return alone;
  }

  public boolean isExclusive() {
    return exclusive;
  }

  public boolean isLentTo(NodeId host) {
    Holder now = holder;
    return now != null && now.host.equals(host);
  }

  /**
   * Recalls an exclusive lease, because somebody else is about to read. Later leases are not
   * exclusive, so that more reads do not end them.
   */
  public void endExclusive() {
    if (exclusive) {
      region.readers().add(NodeId.NONE);
      boolean _ =
          primary.inOrderKeepingLease(() -> {
            if (exclusive) {
              recall();
            }
            return true;
          });
    }
  }

  private void set(@Nullable Holder now) {
    calls.lock(); // waits for the calls of the former one
    try {
      holder = now;
    } finally {
      calls.unlock();
    }
  }

  /**
   * Carries out a call that is a part of a write.
   *
   * @throws FsException ESTALE if the lease has ended
   */
  public <T> T call(long lease, Supplier<T> call) {
    primary.requireHome();
    calls.lock();
    try {
      Holder now = holder;
      if (now == null || now.lease != lease) {
        throw new FsException(Errno.ESTALE, "the write lease has ended");
      }
      caller = Thread.currentThread();
      return call.get();
    } finally {
      caller = null;
      calls.unlock();
    }
  }

  boolean isCalledByThisThread() {
    return Thread.currentThread().equals(caller);
  }

  /**
   * The holder returns the lease.
   *
   * @param complete whether each of its writes has reached all backups and the primary
   */
  public void returned(long lease, boolean complete) {
    primary.inOrderKeepingLease(() -> {
      Holder now = holder;
      if (now != null && now.lease == lease) {
        end(complete);
      }
      return true;
    });
  }

  /** Ends the lease, if a host has it. The caller holds the order of changes. */
  void recall() {
    Holder now = holder;
    if (now == null) {
      if (exclusive) {
        repeatLastWrite(); // failed before
      }
      return;
    }
    boolean complete = false;
    try {
      complete = Uninterrupted.get(() -> hosts.recall(inode, now));
    } catch (FsException e) {
      LOG.warn("host {} cannot write to region {} any more: {}", now.host, inode, e.getMessage());
    }
    end(complete);
  }

  private void end(boolean complete) {
    set(null);
    if (complete) {
      exclusive = false;
    } else {
      primary.backups().forEach(Backup::refill);
      hosts.markIncomplete(inode);
      fence();
      long size = region.slot().size();
      primary.atBackups(backup -> backup.truncate(size));
      repeatLastWrite();
    }
    region.shape().trim();
  }

  /** Gives the backups what this primary may have got before them. */
  private void repeatLastWrite() {
    if (exclusive) {
      long range = region.slot().writtenRange();
      primary.atBackups(backup ->
          primary
              .resync()
              .send(backup, SlotLayout.writtenFrom(range), SlotLayout.writtenTo(range)));
      exclusive = false;
    }
  }

  /** What the former holder still sends changes nothing any more. */
  private void fence() {
    region.fence();
    primary.replaceBackups(backup -> hosts.renumber(inode, backup));
  }

  /**
   * Whether a host has the lease, and it and all backups are alive. Then nothing is to be done for
   * the backups.
   */
  boolean isWriting() {
    Holder now = holder;
    return now != null
        && hosts.homes().isAlive(now.host)
        && primary.backups().stream().allMatch(backup -> hosts.homes().isAlive(backup.host()));
  }
}
