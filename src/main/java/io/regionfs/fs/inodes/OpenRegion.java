package io.regionfs.fs.inodes;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.Seal;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.BackingFile;
import io.regionfs.memory.ConfirmedLayout;
import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.Metadata;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Condition;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The region of one open inode, if it has one. The node that begins the first write session of a
 * file makes its region. A node that only reads attaches the region when it needs it.
 *
 * <p>At its home, or from a cached copy, the region may be passed through to the kernel. The kernel
 * refuses to open the same inode both ways at a time, so this is decided once, until nobody has the
 * inode open.
 *
 * <p>An origin's file in a writable cache is never passed through, because any host may copy it.
 * Its {@link UnchangedRegion} is detached when {@link #learn} gets attributes without the origin.
 *
 * <p>Guarded by the lock of the {@link OpenInode} it belongs to. Needing no lock: {@link #region},
 * {@link #isPassed}, {@link #readByKernelAt}, {@link #refusedMemory}, {@link #end}, and the
 * questions whether the inode is lost or has ended.
 */
final class OpenRegion {
  private static final Logger LOG = LoggerFactory.getLogger(OpenRegion.class);

  /**
   * The node that writes a file first makes its region right after opening the file. Another node
   * may want to use the region before it exists. If the home cannot tell that the file is empty,
   * that node waits this long before it considers the region lost.
   */
  static final Duration ATTACH_GRACE = Duration.ofSeconds(2);

  private static final long ATTACH_RETRY_MILLIS = 10;

  private final Environment environment;
  private final InodeId id;
  private final Metadata metadata;
  private final Regions regions;
  private final PassthroughPolicy policy;
  private final ConfirmedLayout confirmed;
  private final FileRoom room;
  private final CopyUps copyUps;
  private final Supplier<@Nullable Region> present;

  /** Signalled when the region has been attached. */
  private final Condition attached;

  private Layout layout = Layout.NONE;

  /** The attributes of a sealed file; null for others. */
  private volatile @Nullable Attributes sealed;

  /** As far as this node knows, nobody has ever written the file, so there may be no region. */
  private boolean untouched;

  /**
   * The first write session of the file may have begun a moment ago, so the region may not exist
   * yet.
   */
  private boolean justBegun;

  /**
   * Set while this node has the first write session and has not made the region yet: the file's
   * size and times.
   */
  private @Nullable RegionStat unwritten;

  /**
   * Changes in this node's write session get later times than this one, which the service had
   * before.
   */
  private @Nullable Instant notBefore;

  private volatile @Nullable Region region;

  /** Stays open after the file was copied, because reads and waits may still use it. */
  private volatile @Nullable UnchangedRegion unchanged;

  /** Of a file with an origin: whether its cache is writable. Null until that is needed. */
  private volatile @Nullable Boolean changeable;

  private volatile long shownNumber;

  private boolean passingDecided;

  /** Whether an earlier process has passed a cached copy of the origin's bytes through. */
  private boolean passesOrigin;

  /** Set while the region is passed through. Changed under the lock, but read by any thread. */
  private volatile @Nullable BackingFile passed;

  private volatile boolean sealPending;

  /** How many leases on the file have ended. */
  private final AtomicLong leases = new AtomicLong();

  private volatile boolean lost;
  private volatile boolean ended;
  private volatile boolean unsettled;

  /**
   * @param attached a condition of the lock that guards this object
   * @param present as {@link OpenInode#regionIfWritten}
   */
  OpenRegion(
      Environment environment,
      InodeId id,
      Metadata metadata,
      Regions regions,
      PassthroughPolicy policy,
      CopyUps copyUps,
      Condition attached,
      Supplier<@Nullable Region> present) {
    this.copyUps = copyUps;
    this.present = present;
    this.shownNumber = id.value();
    this.environment = environment;
    this.id = id;
    this.metadata = metadata;
    this.regions = regions;
    this.policy = policy;
    this.room = new FileRoom(id, regions, policy);
    this.attached = attached;
    this.confirmed = new ConfirmedLayout(environment, metadata, id);
  }

  /** The region if it is attached; needs no lock. */
  @Nullable Region region() {
    return region;
  }

  /** The inode was removed or sealed while this node's lease had run out. */
  void lose() {
    lost = true;
  }

  boolean isLost() {
    return lost;
  }

  /** The process that exported the file has ended, and the file with it. */
  void end() {
    ended = true;
  }

  @Nullable Attributes sealed() {
    return sealed;
  }

  void countOpen() {
    Attributes known = sealed;
    if (known != null) {
      regions.countSealedOpen(known);
    }
  }

  /** Whether the file had an origin when this node last looked. Needs no lock. */
  boolean hasOrigin() {
    Attributes known = sealed;
    return known != null && known.hasOrigin();
  }

  /** The same, in a writable cache. May ask the service, but needs no lock. */
  boolean mayBeCopied() {
    if (!hasOrigin()) {
      return false;
    }
    Boolean known = changeable;
    if (known == null) {
      known = copyUps.isChangeable(id);
      changeable = known;
    }
    return known;
  }

  /** See {@link Attributes#shownNumber}. Needs no lock. */
  long shownNumber() {
    return shownNumber;
  }

  boolean isSealPending() {
    return sealPending;
  }

  boolean isEnded() {
    return ended;
  }

  /** ESTALE if the inode is lost or has ended. */
  void requireUsable() {
    if (ended) {
      throw endedFailure();
    }
    if (lost) {
      throw lostFailure();
    }
  }

  FsException lostFailure() {
    return new FsException(
        Errno.ESTALE, "inode " + id + " was removed or sealed while this host's lease had run out");
  }

  FsException endedFailure() {
    return new FsException(
        Errno.ESTALE, "inode " + id + " has ended with the process that exported it");
  }

  /**
   * Takes over the service's attributes of a file. If this node has a write session, they are from
   * before that.
   */
  void learn(Attributes attributes) {
    if (hasOrigin() && !attributes.hasOrigin()) {
      region = null; // first: whoever finds no origin must not find its region
    }
    shownNumber = attributes.shownNumber();
    layout = attributes.layout();
    sealed = attributes.isSealed() ? attributes : null;
    sealPending = attributes.seal() == Seal.PENDING;
    untouched = attributes.size() == 0 && !attributes.atHome();
    justBegun = attributes.size() == 0 && attributes.atHome();
  }

  /**
   * This node's write session has begun.
   *
   * @param before the service's attributes from before the session
   */
  void beginSession(Attributes before) {
    learn(before);
    noEarlierThan(before.ctime());
    // After a lost lease, others may have written what this node was the first to open.
    unwritten = untouched && region == null ? statOf(before) : null;
    makeIfFirst();
  }

  /**
   * Makes the region if this node has to. The region gets the modification time that the file had
   * so far.
   */
  void makeIfFirst() {
    RegionStat unwritten = this.unwritten;
    if (unwritten != null) {
      make(unwritten.mtime());
    }
  }

  /**
   * Changes from now on get later times than this one, even if this host's clock is behind the
   * clock that the time is from.
   */
  private void noEarlierThan(Instant time) {
    notBefore = time;
    Region region = this.region;
    if (region != null) {
      region.noEarlierThan(time);
    }
  }

  /** This node made the file, and no other node has had a write session before. */
  void created(Attributes file, boolean write) {
    layout = file.layout();
    sealPending = file.seal() == Seal.PENDING;
    untouched = region == null && !write;
    if (write) {
      noEarlierThan(file.ctime());
    }
    if (write && region == null) {
      unwritten = statOf(file);
      make(file.mtime());
    }
  }

  /** This node made the file, but others may have written it since. */
  void createdAndUsed() {
    if (region == null) {
      make(null);
    }
  }

  @SuppressWarnings("MustBeClosed") // closed here or by close()
  private void make(@Nullable Instant mtime) {
    refreshIfLate();
    Region made = regions.open(id, layout, !confirmed.isWritten());
    try {
      refreshIfLate();
      if (layout.wanted() > 1) {
        regions.keepCopies(id, layout, layout.wanted());
      }
      if (mtime != null && !confirmed.isWritten()) {
        made.setModified(mtime);
      }
    } catch (RuntimeException e) {
      made.close();
      throw e;
    }
    attached(made);
  }

  /** Another node may have moved or written the file since this one opened it. */
  private void refreshIfLate() {
    layout = confirmed.refresh(layout);
    if (confirmed.isWritten()) {
      unwritten = null;
    }
  }

  /** The deadline for a call of {@link #attach} that begins now. Needs no lock. */
  long attachDeadline() {
    return environment.nanos() + ATTACH_GRACE.toNanos();
  }

  /**
   * Returns the region, and attaches it first if necessary. Null while nobody has written the file.
   *
   * @param deadline by {@link Environment#nanos}; a region that does not exist by then is lost
   * @param write whether this node has a write session
   */
  @Nullable Region attach(long deadline, boolean write) {
    boolean mayBeWritten = false;
    while (region == null) {
      requireUsable();
      makeIfFirst();
      if (untouched) {
        learn(metadata.attributes(id));
      }
      if (untouched) {
        return null;
      }
      // The region may be made while a failed attempt waits for other hosts.
      boolean lastAttempt = mayBeWritten && environment.nanos() - deadline > 0;
      try {
        if (region == null) {
          attachExisting();
        }
      } catch (FsException e) {
        if (!justBegun || e.errno() != Errno.EIO) {
          throw e;
        }
        if (isStillEmpty()) { // the first writer may be slow, or gone
          if (write) {
            make(null);
          }
          return region;
        }
        if (lastAttempt) {
          throw e;
        }
        mayBeWritten = true;
        awaitAttached();
      }
    }
    return region;
  }

  /** Asks the current home. A former one has no region, whatever the file holds. */
  private boolean isStillEmpty() {
    while (true) {
      Layout asked = layout;
      boolean empty = ask(() -> regions.isEmpty(id, asked.home()), false);
      Layout now = ask(() -> metadata.attributes(id).layout(), Layout.NONE);
      if (now.equals(Layout.NONE)) {
        return false;
      }
      layout = now;
      if (now.version() == asked.version()) {
        return empty;
      }
    }
  }

  private <T> T ask(Supplier<T> question, T ifRefused) {
    try {
      return question.get();
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR || e.errno() == Errno.ETIMEDOUT) {
        throw e;
      }
      LOG.debug("inode {} may have lost its region: {}", id, e.getMessage());
      return ifRefused;
    }
  }

  /** Releases the lock for a moment, so that another local open can attach the region. */
  @SuppressWarnings("WaitNotInLoop") // attach() loops
  private void awaitAttached() {
    try {
      var _ = attached.await(ATTACH_RETRY_MILLIS, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      throw OpenInode.interrupted(id, e);
    }
  }

  /** Attaches a region that must exist. EIO if it is lost or not made yet. */
  @SuppressWarnings("MustBeClosed") // closed here or by close()
  private void attachExisting() {
    Attributes known = sealed;
    if (known != null && mayBeCopied()) {
      var file = new UnchangedRegion.File(present, () -> metadata.leasedNanos(id));
      var ofOrigin =
          new UnchangedRegion(environment, regions, known, regions.openSealed(known), file);
      unchanged = ofOrigin;
      attached(ofOrigin);
      return;
    }
    Region existing = known != null ? regions.openSealed(known) : regions.open(id, layout, false);
    try {
      if (justBegun) {
        existing.stat();
      }
    } catch (RuntimeException e) {
      existing.close();
      throw e;
    }
    attached(existing);
  }

  /** The lease on the file has ended. Needs no lock. */
  void leaseEnded() {
    leases.incrementAndGet();
    UnchangedRegion ofOrigin = unchanged;
    if (ofOrigin != null) {
      ofOrigin.onLeaseEnded();
    }
  }

  /** As {@link Region#readsUnder}. A lease is counted as ended before the next one begins. */
  private long leaseWithoutWriters() {
    long number = leases.get();
    Attributes file = metadata.leasedAttributes(id);
    return file != null && !file.atHome() && leases.get() == number ? number : Region.NO_LEASE;
  }

  private void attached(Region region) {
    region.readsUnder(this::leaseWithoutWriters);
    this.region = region;
    if (notBefore != null) {
      region.noEarlierThan(notBefore);
    }
    untouched = false;
    justBegun = false;
    unwritten = null;
    attached.signalAll();
  }

  /**
   * The file that the kernel uses itself. Decides at the first call whether there is one. Null: the
   * kernel sends all requests to this node.
   *
   * @param write whether programs have the file open for writing
   * @param writeOnly whether the open that asks can neither read nor map the file. It then loses
   *     only speed without passthrough
   */
  @Nullable BackingFile passThrough(boolean write, boolean writeOnly) {
    if (passesOrigin && (write || !hasOrigin())) { // only 0.10.0 does that in a writable cache
      throw new FsException(Errno.EBUSY, "programs have used the file since before an upgrade");
    }
    if (!passingDecided) {
      try {
        passed =
            mayPassThrough(write)
                    && !(write
                        && metadata.evictions().isEvictable(id)) // the kernel would not evict
                    && !(writeOnly && regions.isSoonOutgrown())
                    && !outgrowsHome()
                    && policy.reserveDescriptor()
                ? backingFile()
                : null;
      } catch (FsException e) {
        LOG.debug("inode {} is not passed through: {}", id, e.getMessage());
      }
      passingDecided = true;
    }
    return passed;
  }

  /** Decides unless that has been done, as for an earlier process, to which the kernel keeps. */
  void decidePassing(boolean wasPassed) {
    if (!passingDecided) {
      passingDecided = true;
      passesOrigin = wasPassed && hasOrigin();
      try {
        passed = wasPassed ? backingFile() : null;
      } catch (FsException e) {
        LOG.debug("inode {} is passed through without its region: {}", id, e.getMessage());
      }
    }
  }

  private boolean mayPassThrough(boolean write) {
    Attributes known = sealed;
    return known != null
        ? policy.allowsSealed(known) && !mayBeCopied()
        : policy.allows(layout.home(), write, regions.hasRoomToGrow());
  }

  /** Also for a reader: in a tmpfs, reading a hole through a mapping gives it memory. */
  private boolean outgrowsHome() {
    Region written =
        sealed == null && !layout.hasSeveralParts() && layout.wanted() == 1 ? regionToPass() : null;
    return written != null && room.outgrowsHome(written.stat());
  }

  private @Nullable BackingFile backingFile() {
    Region written = regionToPass();
    return written == null ? null : written.passThrough();
  }

  private @Nullable Region regionToPass() {
    makeIfFirst();
    if (region == null && !untouched) {
      attachExisting();
    }
    return region;
  }

  /** Needs no lock. */
  FileRoom room() {
    return room;
  }

  /** A request has failed with ENOSPC. A file that is passed through could not move elsewhere. */
  void refusedMemory() {
    if (passed != null) {
      room.onRefused();
    }
  }

  boolean isPassed() {
    return passed != null;
  }

  /** As {@link BackingFile#readAt}; null if the region is not passed through. */
  @Nullable Instant readByKernelAt() {
    BackingFile known = passed;
    return known == null ? null : known.readAt();
  }

  /**
   * Nobody has the inode open any more. When this returns, the region has taken over the size,
   * times and memory that the kernel changed.
   *
   * @return when the kernel first read the file; null if it did not
   */
  @Nullable Instant endPassing() {
    BackingFile ended = passed;
    passed = null;
    passingDecided = false;
    passesOrigin = false;
    if (ended != null && ended.takeFullMemoryMark()) {
      room.onRefused();
    }
    room.onLastClose();
    return ended == null ? null : ended.end();
  }

  /**
   * Programs may change the file after the write session. Its end then commits no size and times,
   * so the service grants no lease before the home has settled the file. Needs no lock.
   */
  void leaveUnsettled() {
    unsettled = true;
  }

  /**
   * The size and times to commit at the end of a write session; null if the home is gone or has
   * lost the region, after {@link #leaveUnsettled}, and if this node knows only the origin's.
   */
  @Nullable RegionStat finalStat() {
    if (unsettled || hasOrigin()) {
      return null;
    }
    if (unwritten != null) {
      return unwritten;
    }
    try {
      Region region = this.region;
      return region != null ? region.finalStat() : regions.stat(id, layout);
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR || e.errno() == Errno.ETIMEDOUT) {
        throw e;
      }
      LOG.warn("inode {} is closed with its home {} away: {}", id, layout.home(), e.getMessage());
      return null;
    }
  }

  /**
   * This node's write session has ended.
   *
   * @return true if this node should have made the region but could not. Then nobody can have
   *     written the file.
   */
  boolean endSession() {
    boolean unmade = unwritten != null;
    unwritten = null;
    return unmade;
  }

  /** Closes the region on this node. May be called again. */
  void close() {
    Region region = this.region;
    Region ofOrigin = unchanged;
    this.region = null;
    unchanged = null;
    if (region != null) {
      region.close();
    }
    if (ofOrigin != null && !ofOrigin.equals(region)) {
      ofOrigin.close();
    }
  }

  private static RegionStat statOf(Attributes attributes) {
    return new RegionStat(
        attributes.size(), attributes.allocatedBytes(), attributes.mtime(), attributes.ctime());
  }
}
