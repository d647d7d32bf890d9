package io.regionfs.store;

import io.regionfs.data.Slot;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.CopyAdopted;
import java.time.InstantSource;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The copies that this host has of regions of other homes. Only the home of a region reaches its
 * copy, because it knows the copy's number. The memory of copies counts for no quota.
 *
 * <p>What a thread has found out about a copy may be old when it acts. So it passes the {@link
 * Held} that it saw before it asked, and nothing happens if a home has made or adopted the copy
 * since.
 */
public final class BackupReplicas {
  private final SlotTable slots;
  private final RegionContext host;
  private final InstantSource clock;
  private final ConcurrentMap<InodeId, Held> copies = new ConcurrentHashMap<>();

  /**
   * A copy.
   *
   * @param home of the region; {@link NodeId#NONE} if a former process had the copy, so that it is
   *     not known
   * @param number of the copy when this home made or adopted it
   * @param since when this object was made, by System.nanoTime
   */
  public record Held(LentRegion region, NodeId home, long number, long since) {
    Held(LentRegion region, NodeId home) {
      this(region, home, region.slot().copyNumber(), System.nanoTime());
    }

    /**
     * The version of the layout that decides on a <i>pending</i> replica: one of a further part,
     * whose role this host does not know yet. 0 for other replicas.
     */
    public long pendingVersion() {
      return home.equals(NodeId.NONE) ? region.slot().leastLayout() : 0;
    }
  }

  BackupReplicas(SlotTable slots, RegionContext host, InstantSource clock) {
    this.slots = slots;
    this.host = host.withAllowances(new Allowances());
    this.clock = clock;
  }

  /**
   * @throws FsException EIO if there is no copy with this number
   */
  public LentRegion find(InodeId inode, long number) {
    Held held = copies.get(inode);
    if (held == null || held.region.slot().copyNumber() != number) {
      throw new FsException(Errno.EIO, "there is no such copy of region " + inode);
    }
    return held.region;
  }

  /** Begins an empty copy. Earlier ones of the same region are dropped. */
  synchronized void make(InodeId inode, long number, NodeId home) {
    Held former = copies.get(inode);
    if (former != null && former.pendingVersion() != 0) {
      throw new FsException(Errno.EBUSY, "this host is getting the spill-over of file " + inode);
    }
    drop(inode);
    RegionSlot slot = slots.occupy(inode, clock.instant());
    slot.setCopyNumber(number);
    slot.setState(Slot.IS_COPY);
    copies.put(inode, new Held(new LentRegion(inode, slot, host, clock), home));
  }

  /** Begins a pending replica. Hosts that come here for the part wait until its role is known. */
  synchronized void makePending(InodeId inode, long number, long layoutVersion) {
    make(inode, number, NodeId.NONE);
    LentRegion region = find(inode, number);
    region.role().become(Role.CANDIDATE);
    boolean unused = region.slot().raiseLeastLayout(layoutVersion);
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
  public synchronized CopyAdopted adopt(InodeId inode, long number, NodeId home, long size) {
    Held held = copies.get(inode);
    if (held == null) {
      throw new FsException(Errno.EIO, "there is no copy of region " + inode);
    }
    if (isReplacingHome(inode)) {
      throw new FsException(Errno.EAGAIN, "this host may be the home of region " + inode);
    }
    LentRegion region = held.region;
    KnownAppends appends = region.changes().appends();
    synchronized (appends) {
      if (region.slot().copyNumber() != number) { // else the call was repeated
        renumber(inode, region.slot().copyNumber(), number);
        copies.put(inode, new Held(region, home));
        if (region.slot().size() > size) {
          region.shape().truncate(size);
        }
      }
      long kept = region.slot().size();
      return CopyAdopted.newBuilder().setSize(kept).addAllAppends(appends.keepBelow(kept)).build();
    }
  }

  /** Makes a copy of a region whose home this host was until now. Nobody can use the region. */
  synchronized void keep(LentRegion former) {
    RegionSlot slot = former.slot();
    former.handOn();
    slot.setCopyNumber(0);
    former.role().become(Role.BACKUP);
    recover(slot, former.changes().appends(), former.shape());
  }

  /** Takes over the copy of a former process. */
  void recover(RegionSlot slot) {
    recover(slot, KnownAppends.fromNowOn(), null);
  }

  private void recover(RegionSlot slot, KnownAppends appends, @Nullable RegionShape former) {
    if (slot.isDirect()) {
      slot.sizeWord().beginEpoch(Long.MAX_VALUE, false); // it was marked so while the region moved
    }
    LentRegion region = new LentRegion(slot.inode(), slot, host, clock, appends);
    recoverMemory(region, slot.inode());
    if (former != null) {
      region.shape().succeed(former);
    }
    copies.put(slot.inode(), new Held(region, NodeId.NONE));
  }

  private void recoverMemory(LentRegion region, InodeId inode) {
    if (host.files().exists(inode)) {
      boolean unused = region.recover();
    }
  }

  public synchronized void belongsTo(InodeId inode, Held seen, NodeId home) {
    replacesNoHome(inode);
    copies.replace(inode, seen, new Held(seen.region, home));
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

  public synchronized void drop(InodeId inode, Held seen) {
    if (seen.equals(copies.get(inode))) {
      drop(inode);
    }
  }

  synchronized void drop(InodeId inode) {
    Held held = copies.remove(inode);
    if (held != null) {
      held.region.drop(slots, false);
    }
  }

  /** Drops a copy with this number, if there is one. */
  public synchronized void drop(InodeId inode, long number) {
    Held held = copies.get(inode);
    if (held != null && held.region.slot().copyNumber() == number) {
      drop(inode);
    }
  }

  /**
   * This host asks to become the home of a region. From now on, hosts that come here for the region
   * have to wait until it is known whose it is.
   *
   * @return false if the copy is not what it was
   */
  public synchronized boolean replacesHome(InodeId inode, Held seen) {
    if (!seen.equals(copies.get(inode))) {
      return false;
    }
    if (seen.region.role().is(Role.BACKUP)) {
      seen.region.role().become(Role.CANDIDATE);
    }
    return true;
  }

  /** This host is not the primary after all. */
  public synchronized void replacesNoHome(InodeId inode) {
    Held held = copies.get(inode);
    if (held != null && held.region.role().is(Role.CANDIDATE)) {
      held.region.role().become(Role.BACKUP);
    }
  }

  public boolean isReplacingHome(InodeId inode) {
    Held held = copies.get(inode);
    return held != null && held.region.role().is(Role.CANDIDATE);
  }

  /**
   * Gives the memory of a candidate to a new region, which is {@link Role#UNDECIDED}. The former
   * primary cannot reach it any more.
   *
   * @param context of the new region
   * @param publish lets others find the region, before they miss the backup
   * @return null if the backup is not what it was
   */
  synchronized @Nullable LentRegion promote(
      InodeId inode, Held seen, RegionContext context, Consumer<LentRegion> publish) {
    if (!replacesHome(inode, seen)) {
      return null;
    }
    KnownAppends appends = seen.region.changes().appends();
    RegionSlot slot = seen.region.slot();
    try {
      seen.region.shape().trim();
      synchronized (appends) {
        seen.region.handOn();
      }
      slot.shrinkTo(Long.MAX_VALUE);
      slot.setWantsCopies(true); // there is no written range
      seen.region.role().become(Role.UNDECIDED);
      LentRegion region = new LentRegion(inode, slot, context, clock, appends);
      region.appendTurn().inherit();
      recoverMemory(region, inode);
      region.shape().succeed(seen.region.shape());
      publish.accept(region);
      copies.remove(inode);
      return region;
    } catch (FsException e) {
      seen.region.handOn();
      slot.setState(Slot.IS_COPY);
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
