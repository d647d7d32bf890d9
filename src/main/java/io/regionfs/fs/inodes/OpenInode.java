package io.regionfs.fs.inodes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Block;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.fs.pages.InodePages;
import io.regionfs.fs.pages.TwinEvictor;
import io.regionfs.memory.BackingFile;
import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.FileLease;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.Metadata.Closing;
import io.regionfs.metadata.Metadata.Removal;
import java.time.Instant;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.Lock;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One file that this node has open. All its local opens share this object, which counts them. Only
 * the first local open and the last local close call the metadata service, and likewise the first
 * and the last writer. {@link ServiceOpenState} makes these calls. Readers under a lease make none.
 *
 * <p>All state changes under the inode's own lock, which is held during these calls. So an open
 * waits for a last close that is in progress. Reads and writes take no lock.
 *
 * <p>The writers of an origin's file have no write session until the file has been {@linkplain
 * CopyUps copied}. Each use of its region first checks, under a lease, that no host has done so.
 */
public final class OpenInode {

  private final InodeId id;
  private final Metadata metadata;
  private final Lock lock;

  /** Guarded by the lock, too. */
  private final ServiceOpenState atService;

  /** Guarded by the lock, too, except for the methods that need none. */
  private final OpenRegion region;

  private volatile boolean sizeOutdated;

  private final PrivilegeRemoval privileges;
  private final AccessTime accessTime;
  private final FileLosses losses;
  private final TwinEvictor evictor;
  private final CopyUps copyUps;

  /** Made when it is first needed, which is seldom for a sealed file. */
  private final AtomicReference<@Nullable InodePages> pages = new AtomicReference<>();

  @GuardedBy("lock")
  private int opens;

  @GuardedBy("lock")
  private int writes;

  /** The local opens that can read and write, through which programs can change pages. */
  @GuardedBy("lock")
  private int storers;

  @GuardedBy("lock")
  private boolean retired;

  /** Whether local opens can write, but have no write session because the file had an origin. */
  private volatile boolean sessionDue;

  /** Whether one of them has a writable mapping. */
  @GuardedBy("lock")
  private boolean mappingDue;

  private volatile boolean joinedWriters;

  /** As last seen. Page faults and write-backs must not wait for the metadata service. */
  private volatile int wordBytes = 1;

  /** As last seen. */
  private volatile boolean writesBehind;

  /** When a program last began to open it, by {@link Environment#nanos}. */
  private volatile long openedAt;

  /** Whether the last write session began with the creation of the file. */
  private volatile boolean created;

  /** The local opens for writing of which no descriptor was closed yet. */
  private final AtomicInteger activeWriters = new AtomicInteger();

  /**
   * @param policy says whether the file may be passed through to the kernel
   * @param evictor keeps the twins of mapped pages within their memory
   * @param accessTime of the file
   * @param ending called with the inode before each call that ends an open or a write session
   */
  OpenInode(
      Environment environment,
      InodeId id,
      Metadata metadata,
      Regions regions,
      PassthroughPolicy policy,
      TwinEvictor evictor,
      CopyUps copyUps,
      AccessTime accessTime,
      FileLosses losses,
      Consumer<InodeId> ending) {
    this.id = id;
    this.lock = environment.newLock();
    this.accessTime = accessTime;
    this.losses = losses;
    this.evictor = evictor;
    this.metadata = metadata;
    this.privileges = new PrivilegeRemoval(id, metadata);
    this.copyUps = copyUps;
    this.region =
        new OpenRegion(
            environment,
            id,
            metadata,
            regions,
            policy,
            copyUps,
            lock.newCondition(),
            this::regionIfWritten);
    this.atService = new ServiceOpenState(id, metadata, region, privileges, ending);
  }

  public InodeId id() {
    return id;
  }

  /**
   * Adds a local open. EISDIR or ELOOP if the inode is not a file. ENOENT if it has no name, unless
   * it is open here.
   *
   * @param inherited whether an earlier process of this node had it open, so that it needs no name
   * @return false if this entry has been retired: the caller has to use a new one
   */
  boolean open(boolean write, boolean inherited) {
    lockInterruptibly();
    try {
      if (retired) {
        return false;
      }
      if (opens > 0) {
        region.requireUsable();
      }
      if (opens == 0 || (write && writes == 0 && atService.isInSession())) {
        atService.checkIdle();
      }
      boolean wrote = atService.mayBeInSession();
      FileLosses.Question asked = losses.question();
      Attributes told = atService.begin(write);
      if (write) {
        joinedWriters = wrote || (told != null && told.atHome());
        created = created && told == null;
        sessionDue |= !atService.isInSession();
      }
      if (opens == 0 && !inherited && told != null && told.links() == 0) {
        throw new FsException(Errno.ENOENT, "inode " + id + " has no name any more");
      }
      Attributes known = told != null ? told : metadata.leasedAttributes(id);
      accessTime.seen(known);
      if (known != null) {
        learnSettings(known);
        losses.learn(asked, known);
      }
      count(write);
      return true;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Adds the local open that came with the creation of the inode.
   *
   * @param ended tells whether another thread may have ended this open at the service since
   * @return false if this entry has been retired: the caller has to use a new one
   */
  boolean adopt(Attributes made, boolean write, Predicate<InodeId> ended) {
    lock.lock();
    try {
      if (retired) {
        return false;
      }
      if (ended.test(id)) {
        atService.beginCreatedAndUsed(write);
      } else {
        atService.beginCreated(made, write);
        created = true;
        losses.learn(losses.question(), made);
      }
      learnSettings(made);
      count(write);
      return true;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Adds a local open without a call, so that the region stays attached. Returns false if no region
   * is attached.
   */
  boolean pin() {
    lock.lock();
    try {
      boolean idle = opens == 0 && !created && atService.isInSession() && metadata.isHeld(id);
      if ((opens == 0 && !idle) || region.region() == null || region.isLost()) {
        return false;
      }
      count(false);
      return true;
    } finally {
      lock.unlock();
    }
  }

  long openedAt() {
    return openedAt;
  }

  void onOpening(long time) {
    openedAt = time;
  }

  boolean isJustCreated() {
    return created;
  }

  boolean isOpen() {
    lock.lock();
    try {
      return opens > 0;
    } finally {
      lock.unlock();
    }
  }

  /** Whether the service has a write session that no local open uses. */
  boolean hasIdleSession() {
    lock.lock();
    try {
      return writes == 0 && atService.isInSession();
    } finally {
      lock.unlock();
    }
  }

  /** The modification time; null if the region is not attached, or a local open can write. */
  @Nullable Instant modifiedAtHome() {
    lock.lock();
    try {
      Region attached = region.region();
      return attached == null || writes > 0 ? null : attached.stat().mtime();
    } finally {
      lock.unlock();
    }
  }

  /** See {@link ServiceOpenState#checkClaimedOpen}; null while the inode is open. */
  @Nullable FileLease checkClaimedOpen() {
    lock.lock();
    try {
      return opens == 0 ? atService.checkClaimedOpen() : null;
    } finally {
      lock.unlock();
    }
  }

  /** Removes a local open. {@link #settle} has to follow. */
  void leave(boolean write) {
    lock.lock();
    try {
      if (opens > 0) {
        opens--;
        writes -= write ? 1 : 0;
        sessionDue &= writes > 0;
      }
      endIfLast();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Whether the inode has more than one local open, or else what the probe says. No open begins
   * during the probe: the kernel would fail an O_NONBLOCK open of a backing file that is probed.
   */
  boolean hasOtherOpensOr(Predicate<InodeId> probe) {
    lock.lock();
    try {
      return opens > 1 || probe.test(id);
    } finally {
      lock.unlock();
    }
  }

  /** See {@link OpenRegion#leaveUnsettled}. */
  void leaveUnsettled() {
    region.leaveUnsettled();
  }

  /** Ends all local opens at once, then does the same as {@link #settle}. */
  Removal releaseAll() {
    lock.lock();
    try {
      opens = 0;
      writes = 0;
      storers = Math.min(1, storers);
      removeStorer();
      endIfLast();
      return settle();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Ends the open and the write session at the service if no local open needs them any more. If
   * this fails, it has to be called again.
   *
   * @return an inode whose memory its home may free
   */
  Removal settle() {
    lock.lock();
    try {
      if (opens == 0) {
        return atService.endAll();
      }
      if (writes == 0 && atService.mayBeInSession()) {
        atService.endSession();
      }
      return Removal.NOTHING;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Begins to close the inode at the service in one call with others. Takes the lock, which {@link
   * #endClosing} releases. Does not wait for the lock, because the thread may hold the locks of
   * other inodes.
   *
   * @return null if the inode has to be {@link #settle settled} by itself; then the lock is not
   *     held
   */
  @SuppressWarnings("GuardedBy") // Error Prone does not understand tryLock
  @Nullable Closing tryClosing() {
    if (!lock.tryLock()) {
      return null;
    }
    Closing closing = null;
    try {
      closing = opens > 0 ? null : atService.beginClosing(created);
      return closing;
    } finally {
      if (closing == null) {
        lock.unlock();
      }
    }
  }

  /**
   * @param ended whether the service has been told of the close
   */
  @SuppressWarnings("GuardedBy") // locked by tryClosing
  void endClosing(boolean ended) {
    try {
      if (ended) {
        atService.ended();
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * Retires this entry for good if there are no local opens and the service has been told so.
   * Returns whether the entry is retired.
   */
  boolean retireIfUnused() {
    lock.lock();
    try {
      retired |= opens == 0 && !atService.mayBeOpen() && !atService.mayBeInSession();
      return retired;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Opens the inode again at the service, which forgot this node's opens when its lease ran out. If
   * the inode no longer exists, operations on it fail with ESTALE from now on.
   */
  void reopen() {
    lock.lock();
    try {
      if (opens > 0 && !region.isLost()) {
        atService.resume(writes > 0);
      }
    } finally {
      lock.unlock();
    }
  }

  /** Has the service count the open, if the file is open under a lease. A lock needs this. */
  void register() {
    lockInterruptibly();
    try {
      if (atService.isLeased()) {
        region.requireUsable();
        atService.register(false);
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * The service may count an open of this node that no program has. If so, the next {@link #settle}
   * ends it.
   *
   * @return false if this entry has been retired: the caller has to use a new one
   */
  boolean assumeCounted() {
    lock.lock();
    try {
      if (!retired) {
        atService.assumeCounted();
      }
      return !retired;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Returns the region, and attaches it first if necessary. ESTALE if the inode was lost with a
   * lease, or has ended.
   */
  public Region region() {
    Region written = regionIfWritten();
    if (written == null) {
      throw new FsException(Errno.EIO, "inode " + id + " is open for writing but has no region");
    }
    return written;
  }

  /** As {@link #region}, but null while nobody has written the file. It is then empty. */
  public @Nullable Region regionIfWritten() {
    region.requireUsable();
    if (region.mayBeCopied()) {
      followCopy(metadata.attributes(id));
    }
    Region attached = region.region();
    return attached != null ? attached : attach();
  }

  /** Detaches the origin's region if the file has been copied. */
  private void followCopy(Attributes now) {
    if (now.hasOrigin()) {
      return;
    }
    lockInterruptibly();
    try {
      if (region.hasOrigin()) {
        region.learn(now);
        if (mappingDue && !now.isSealed()) {
          beginDueSession(); // so that the loss of this host marks the file
        }
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * As {@link #region}, for an open that can write and is about to. Copies an origin's file.
   *
   * @param keptBytes see {@link CopyUps#copy}
   */
  public Region regionToChange(long keptBytes) {
    if (sessionDue) {
      region.requireUsable();
      copyUps.copy(id, keptBytes);
      lockInterruptibly();
      try {
        beginDueSession();
      } finally {
        lock.unlock();
      }
    }
    return region();
  }

  /** The same for a change that keeps all bytes. */
  public Region regionToChange() {
    return regionToChange(CopyUps.WHOLE);
  }

  @GuardedBy("lock")
  private void beginDueSession() {
    if (sessionDue) {
      var _ = atService.register(true);
      if (mappingDue) {
        atService.noteMapped();
      }
      mappingDue = false;
      sessionDue = false;
    }
  }

  /** Whether this is an origin's file in a writable cache, or was one a moment ago. */
  public boolean mayBeCopied() {
    return region.mayBeCopied();
  }

  /** Counts a program's open for the hit rate of the cached copies. Needs no lock. */
  public void countOpen() {
    region.countOpen();
  }

  /** Whether the file had an origin when this node last looked. Needs no lock. */
  public boolean hasOrigin() {
    return region.hasOrigin();
  }

  /** See {@link Attributes#shownNumber}. Needs no lock. */
  public long shownNumber() {
    return region.shownNumber();
  }

  /** Whether the region can be read without attaching it first. Needs no lock. */
  public boolean isAttached() {
    return region.region() != null;
  }

  /**
   * The size, if the attributes under a lease show that the file has no holes: it takes exactly the
   * pages of its size. Otherwise 0. Needs no lock.
   */
  public long sizeWithoutHoles() {
    Attributes file = metadata.leasedAttributes(id);
    if (file == null || file.atHome()) {
      return 0;
    }
    long spare = file.allocatedBytes() - file.size();
    return spare >= 0 && spare < Block.BYTES ? file.size() : 0;
  }

  /** Whether the file is sealed at its last close, as far as this node knows. Needs no lock. */
  boolean isSealPending() {
    return region.isSealPending();
  }

  AtomicInteger activeWriters() {
    return activeWriters;
  }

  /** Whether the latest open for writing may have overtaken the close that seals the file. */
  public boolean delaysSeal() {
    return joinedWriters && isSealPending() && activeWriters.get() == 1;
  }

  /** The attributes at the first open, if the file was sealed then and still is. Needs no lock. */
  public @Nullable Attributes sealed() {
    return region.sealed();
  }

  /** Whether the file is passed through to the kernel. Needs no lock. */
  public boolean isPassed() {
    return region.isPassed();
  }

  /** The privileges of the file. They are removed before it is written. */
  public PrivilegeRemoval privileges() {
    return privileges;
  }

  public FileLosses losses() {
    return losses;
  }

  public FileRoom room() {
    return region.room();
  }

  public AccessTime accessTime() {
    return accessTime;
  }

  /**
   * The attributes that stat(2) shows. They include reads that this node has not told the service
   * of.
   */
  Attributes withAccessTime(Attributes committed) {
    return accessTime.shown(committed, region.readByKernelAt());
  }

  /**
   * The file that the kernel uses itself for every open of this inode; null if the inode is not
   * passed through.
   *
   * @param writeOnly see {@link OpenRegion#passThrough}
   */
  public @Nullable BackingFile backing(boolean writeOnly) {
    lock.lock();
    try {
      if (opens > 0 && losses.mayBeBlocked()) {
        region.decidePassing(false); // the kernel would read the holes
      }
      return opens == 0 ? null : region.passThrough(writes > 0, writeOnly);
    } finally {
      lock.unlock();
    }
  }

  /**
   * The file has ended with the process that exported it. Operations on it fail with ESTALE from
   * now on.
   */
  void end() {
    region.end();
  }

  /**
   * Explains a failure of the region: returns ESTALE if the file has ended, ENOENT if it was
   * evicted with its host, otherwise the failure itself.
   *
   * @param ended asks the service whether the file has ended
   */
  public FsException explained(FsException failure, Predicate<InodeId> ended) {
    if (region.isEnded()) {
      return region.endedFailure();
    }
    if (failure.errno() == Errno.ENOSPC) {
      region.refusedMemory();
    }
    if (failure.errno() != Errno.EIO) {
      return orStale(failure);
    }
    try {
      if (ended.test(id)) {
        region.end();
        return region.endedFailure();
      }
      if (metadata.evictions().hasVanished(id)) {
        return new FsException(
            Errno.ENOENT, "file " + id + " was evicted, as its host is lost", failure);
      }
    } catch (FsException e) {
      failure.addSuppressed(e);
    }
    return orStale(failure);
  }

  /**
   * ESTALE if the service has said that the inode does not exist. This node may have been paused,
   * and not know yet that its lease has run out.
   */
  public FsException orStale(FsException failure) {
    return failure.foundFileRemoved() ? region.lostFailure() : failure;
  }

  /** What this node has cached of the inode is no longer valid. Needs no lock. */
  void leaseEnded() {
    accessTime().changed();
    region.leaseEnded();
  }

  /** Whether the size that stat(2) showed last may be an old one, because the home is lost. */
  boolean isSizeOutdated() {
    return sizeOutdated;
  }

  void sizeOutdated(boolean now) {
    sizeOutdated = now;
  }

  /** See {@link OpenRegion#decidePassing}. */
  public void resumePassing(boolean passed) {
    lock.lock();
    try {
      region.decidePassing(passed);
    } finally {
      lock.unlock();
    }
  }

  /** See {@link Attributes.Storage#wordBytes}. Needs no lock. */
  public int wordBytes() {
    return wordBytes;
  }

  /** Takes the word size and write-behind from recent attributes of the file. Needs no lock. */
  void learnSettings(Attributes file) {
    wordBytes = file.storage().wordBytes();
    writesBehind = file.storage().writesBehind();
  }

  /** See {@link Attributes.Storage#writesBehind}. Asks the service before it says yes. */
  public boolean writesBehind() {
    if (writesBehind) {
      learnSettings(metadata.attributes(id));
    }
    return writesBehind;
  }

  /** As {@link Region#deliver}. Needs no lock. */
  public void deliver(boolean flushes) {
    Region attached = region.region();
    if (attached != null) {
      attached.deliver(flushes);
    }
  }

  /** The pages that the kernel keeps for mappings. */
  public InodePages pages() {
    if (pages.get() == null) {
      pages.compareAndSet(null, new InodePages(id, evictor));
    }
    return Objects.requireNonNull(pages.get());
  }

  /** As {@link InodePages#mayBeDirty}. Needs no lock. */
  boolean mayBeDirty() {
    return pages.get() != null && pages().mayBeDirty();
  }

  /** ESTALE if the inode was lost with a lease, or has ended. */
  public void requireUsable() {
    region.requireUsable();
  }

  @GuardedBy("lock")
  private void count(boolean write) {
    opens++;
    writes += write ? 1 : 0;
  }

  /** A local open can read and write. {@link #removeStorer} comes before it leaves. */
  void addStorer() {
    lock.lock();
    try {
      if (storers++ == 0) {
        pages().beginStores();
      }
    } finally {
      lock.unlock();
    }
  }

  /** A program has a writable mapping. Waits for the service; see {@link Metadata#openMapped}. */
  public void noteMapped() {
    lockInterruptibly();
    try {
      if (storers > 0) {
        region.requireUsable();
        if (sessionDue) {
          mappingDue = true;
        } else {
          atService.noteMapped();
        }
        if (mappingDue && !region.hasOrigin()) {
          beginDueSession();
        }
      }
    } finally {
      lock.unlock();
    }
  }

  void removeStorer() {
    lock.lock();
    try {
      if (storers > 0 && --storers == 0) {
        mappingDue = false;
        pages().endStores(opens > 1 && pages().areMany());
      }
    } finally {
      lock.unlock();
    }
  }

  private @Nullable Region attach() {
    long deadline = region.attachDeadline();
    lockInterruptibly();
    try {
      return region.attach(deadline, writes > 0 && !sessionDue);
    } finally {
      lock.unlock();
    }
  }

  /**
   * After the last local close, ends the passthrough and the open under a lease. To be called
   * before the service is told size and times.
   */
  @GuardedBy("lock")
  private void endIfLast() {
    if (opens == 0) {
      atService.endLeased();
      if (pages.get() != null) {
        pages().forgetDigests();
      }
      boolean written = metadata.leasedNanos(id) == 0;
      if (written) {
        accessTime.changed();
      }
      accessTime.readByKernel(region.endPassing());
      accessTime.closed(written);
    }
  }

  private void lockInterruptibly() {
    FsException.lockUnlessInterrupted(lock, "the file is opened or closed");
  }

  public static FsException interrupted(InodeId id, InterruptedException e) {
    return new FsException(Errno.EINTR, "interrupted at inode " + id, e);
  }
}
