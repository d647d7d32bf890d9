package io.regionfs.memory.store;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.store.slots.RegionSlot;
import io.regionfs.memory.store.slots.SlotTable;
import io.regionfs.proto.AdoptCopy;
import io.regionfs.proto.CopyAdopted;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The copies that this host has of regions of other homes. Only the home of a region reaches its
 * copy, because it knows the copy's number. The memory of copies counts for no quota.
 *
 * <p>What a thread has found out about a copy may be old when it acts. So it passes the {@link
 * Held} that it saw before it asked, and nothing happens if a home has made or adopted the copy
 * since. {@link ReplicaRole} lists the roles of a copy. Its owner changes as follows:
 *
 * <pre>
 * from      to        when
 * (none)    OWNED     a primary makes it
 * (none)    PENDING   a host begins a further part here
 * (none)    UNOWNED   a former process has left it, or this host was its primary until now
 * UNOWNED   OWNED     the layout names its primary; the same for PENDING
 * any       OWNED     a new primary adopts it, under a new number; not while it is a candidate
 * any       (none)    it is dropped, or promoted to a region
 * </pre>
 */
public final class BackupReplicas {
  private final SlotTable slots;
  private final Consumer<InodeId> whenDropped;
  private final RegionContext host;
  private final Lock lock;
  private final ConcurrentMap<InodeId, Held> copies = new ConcurrentHashMap<>();

  /**
   * A copy.
   *
   * @param home of the region; {@link NodeId#NONE} if a former process had the copy, so that it is
   *     not known
   * @param number of the copy when this home made or adopted it
   * @param since when this object was made, by {@link Environment#nanos}
   */
  public record Held(LentRegion region, NodeId home, long number, long since) {
    Held(LentRegion region, NodeId home) {
      this(region, home, region.slot().copyNumber(), region.context().environment().nanos());
    }

    /**
     * The version of the layout that decides on a <i>pending</i> replica: one of a further part,
     * whose role this host does not know yet. 0 for other replicas.
     */
    public long pendingVersion() {
      return home.equals(NodeId.NONE) ? region.slot().leastLayout() : 0;
    }
  }

  BackupReplicas(SlotTable slots, RegionContext host, Consumer<InodeId> whenDropped) {
    this.whenDropped = whenDropped;
    this.slots = slots;
    this.host = host.withoutQuotas();
    this.lock = host.environment().newLock();
  }

  /** Meanwhile, no other thread makes, adopts, promotes or drops a backup, or makes a region. */
  public void runUnderLock(Runnable task) {
    lock.lock();
    try {
      task.run();
    } finally {
      lock.unlock();
    }
  }

  <T extends @Nullable Object> T underLock(Supplier<T> task) {
    lock.lock();
    try {
      return task.get();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Runs a primary's call that has waited for the service. That primary may have given up
   * meanwhile, and a newer copy may be in sync.
   *
   * @param seen the copy before the wait; null: there was none
   * @throws FsException EAGAIN if the copy is not what it was
   */
  public <T> T unlessReplaced(InodeId inode, @Nullable Held seen, Supplier<T> change) {
    return underLock(() -> {
      Held now = copies.get(inode);
      if (now != null && !now.equals(seen)) {
        throw new FsException(Errno.EAGAIN, "the replica of region " + inode + " has just changed");
      }
      return change.get();
    });
  }

  /**
   * @throws FsException EIO if there is no copy with this number
   */
  public LentRegion find(InodeId inode, long number) {
    Held held = copies.get(inode);
    if (held == null || held.region.slot().copyNumber() != number) {
      throw new FsException(Errno.EIO, "there is no such replica of region " + inode);
    }
    return held.region;
  }

  /** Begins an empty copy. Earlier ones of the same region are dropped. Under the lock. */
  void make(InodeId inode, long number, NodeId home) {
    Held former = copies.get(inode);
    if (former != null && former.pendingVersion() != 0) {
      throw new FsException(Errno.EBUSY, "this host is getting the spill-over of file " + inode);
    }
    drop(inode);
    RegionSlot slot = slots.occupyForCopy(inode, number, host.environment().timeOfDay());
    copies.put(inode, new Held(new LentRegion(inode, slot, host), home));
  }

  /**
   * Begins a pending replica, under the lock. Hosts that come here for the part wait until its role
   * is known.
   */
  void makePending(InodeId inode, long number, long layoutVersion) {
    make(inode, number, NodeId.NONE);
    LentRegion region = find(inode, number);
    region.role().become(ReplicaRole.CANDIDATE);
    region.changes().appends().words().forgetAll(); // its words have changed in another part
    var _ = region.slot().raiseLeastLayout(layoutVersion);
  }

  /** The writer of a pending replica is still at work. ESTALE if there is none of this version. */
  public void renewPending(InodeId inode, long layoutVersion) {
    runUnderLock(() -> {
      Held held = copies.get(inode);
      if (held == null || held.pendingVersion() != layoutVersion) {
        throw new FsException(Errno.ESTALE, "this host has given up its part of file " + inode);
      }
      copies.put(inode, new Held(held.region, held.home));
    });
  }

  /**
   * Gives a copy another number. Whoever knows only the old one cannot change the copy any more.
   * Does nothing if the copy has the new number already, because the call was repeated.
   */
  public void renumber(InodeId inode, long number, long now) {
    Held held = copies.get(inode);
    if (held == null || held.region.slot().copyNumber() != now) {
      LentRegion region = find(inode, number);
      region.slot().setCopyNumber(now);
      region.fence();
    }
  }

  /**
   * Gives a copy to a new home. Former homes, and hosts with their write leases, cannot change it
   * any more.
   */
  public CopyAdopted adopt(InodeId inode, long number, AdoptCopy ask) {
    return underLock(() -> adoptLocked(inode, number, ask));
  }

  private CopyAdopted adoptLocked(InodeId inode, long number, AdoptCopy ask) {
    long size = ask.getSize();
    Held held = copies.get(inode);
    if (held == null) {
      throw new FsException(Errno.EIO, "there is no replica of region " + inode);
    }
    if (isCandidate(inode)) {
      throw new FsException(Errno.EAGAIN, "this host may be the home of region " + inode);
    }
    LentRegion region = held.region;
    KnownAppends appends = region.changes().appends();
    appends.changing().lock();
    try {
      if (region.slot().copyNumber() != number) { // else the call was repeated
        renumber(inode, region.slot().copyNumber(), number);
        copies.put(inode, new Held(region, new NodeId(ask.getHome())));
        if (!ask.getIsEqual()) {
          appends.words().forgetAll(); // it may be one change ahead of the home, or behind
        }
        if (region.slot().size() > size) {
          appends.forgetBetween(size, region.slot().size());
          region.shape().truncate(size);
        }
      }
      long kept = region.slot().size();
      return CopyAdopted.newBuilder().setSize(kept).addAllAppends(appends.list()).build();
    } finally {
      appends.changing().unlock();
    }
  }

  /**
   * Makes a copy of a region whose home this host was until now, under the lock. Nobody can use the
   * region.
   */
  void keep(LentRegion former) {
    RegionSlot slot = former.slot();
    former.handOn();
    slot.setCopyNumber(0);
    former.role().become(ReplicaRole.BACKUP);
    recover(slot, former.changes().appends(), former.shape());
  }

  /** Takes over the copy of a former process. */
  void recover(RegionSlot slot) {
    recover(slot, KnownAppends.fromNowOn(host.environment()), null);
  }

  private void recover(RegionSlot slot, KnownAppends appends, @Nullable RegionShape former) {
    if (slot.isDirect()) {
      slot.sizeWord().beginEpoch(Long.MAX_VALUE, false); // it was marked so while the region moved
    }
    LentRegion region = new LentRegion(slot.inode(), slot, host, appends);
    recoverMemory(region, slot.inode());
    if (former != null) {
      region.shape().succeed(former);
    }
    copies.put(slot.inode(), new Held(region, NodeId.NONE));
  }

  private void recoverMemory(LentRegion region, InodeId inode) {
    if (region.slot().allocatedBytes() != 0 || host.files().exists(inode)) {
      var _ = region.recover();
    }
  }

  public void assignTo(InodeId inode, Held seen, NodeId home) {
    runUnderLock(() -> {
      endCandidacy(inode);
      copies.replace(inode, seen, new Held(seen.region, home));
    });
  }

  public boolean has(InodeId inode) {
    return copies.containsKey(inode);
  }

  /** Whether there is a copy that another host than {@code home} has made, or may have. */
  public boolean isOfAnother(InodeId inode, NodeId home) {
    Held held = copies.get(inode);
    return held != null && !held.home.equals(home);
  }

  public Map<InodeId, Held> all() {
    return copies;
  }

  public void drop(InodeId inode, Held seen) {
    runUnderLock(() -> {
      if (seen.equals(copies.get(inode))) {
        drop(inode);
      }
    });
  }

  void drop(InodeId inode) {
    runUnderLock(() -> {
      Held held = copies.remove(inode);
      if (held != null) {
        whenDropped.accept(inode);
        held.region.drop(slots, false);
      }
    });
  }

  /** Drops a copy with this number, if there is one. */
  public void drop(InodeId inode, long number) {
    runUnderLock(() -> {
      Held held = copies.get(inode);
      if (held != null && held.region.slot().copyNumber() == number) {
        drop(inode);
      }
    });
  }

  /**
   * This host asks to become the home of a region. From now on, hosts that come here for the region
   * have to wait until it is known whose it is.
   *
   * @return false if the copy is not what it was
   */
  public boolean becomeCandidate(InodeId inode, Held seen) {
    return underLock(() -> {
      if (!seen.equals(copies.get(inode))) {
        return false;
      }
      if (seen.region.role().is(ReplicaRole.BACKUP)) {
        seen.region.role().become(ReplicaRole.CANDIDATE);
      }
      return true;
    });
  }

  /** This host is not the primary after all. */
  public void endCandidacy(InodeId inode) {
    runUnderLock(() -> {
      Held held = copies.get(inode);
      if (held != null && held.region.role().is(ReplicaRole.CANDIDATE)) {
        held.region.role().become(ReplicaRole.BACKUP);
      }
    });
  }

  public boolean isCandidate(InodeId inode) {
    Held held = copies.get(inode);
    return held != null && held.region.role().is(ReplicaRole.CANDIDATE);
  }

  /**
   * Gives the memory of a candidate to a new region, which is {@link ReplicaRole#UNDECIDED}. The
   * former primary cannot reach it any more. The caller holds the lock.
   *
   * @param context of the new region
   * @param publish lets others find the region, before they miss the backup
   * @return null if the backup is not what it was
   */
  @Nullable LentRegion promote(
      InodeId inode, Held seen, RegionContext context, Consumer<LentRegion> publish) {
    if (!becomeCandidate(inode, seen)) {
      return null;
    }
    KnownAppends appends = seen.region.changes().appends();
    RegionSlot slot = seen.region.slot();
    try {
      seen.region.shape().trim();
      appends.changing().lock();
      try {
        seen.region.handOn();
      } finally {
        appends.changing().unlock();
      }
      slot.shrinkTo(Long.MAX_VALUE);
      slot.setWantsCopies(true); // there is no written range
      seen.region.role().become(ReplicaRole.UNDECIDED);
      LentRegion region = new LentRegion(inode, slot, context, appends);
      region.appendTurn().inherit();
      recoverMemory(region, inode);
      region.shape().succeed(seen.region.shape());
      publish.accept(region);
      copies.remove(inode);
      return region;
    } catch (FsException e) {
      seen.region.handOn();
      slot.setState(SlotLayout.IS_COPY);
      recover(slot, appends, seen.region.shape()); // tried again soon
      throw e;
    }
  }

  /** Leaves the copies to the next process. */
  void close() {
    copies.values().forEach(held -> held.region.leave());
    copies.clear();
  }
}
