package io.regionfs.fs;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.LockRanges;
import io.regionfs.base.restart.LockRecords;
import io.regionfs.base.threads.Environment;
import io.regionfs.fs.HeldLocks.Holder;
import io.regionfs.memory.AttemptGuard;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.Lock;
import io.regionfs.metadata.Metadata;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The locks that programs take through one open file description. {@link Metadata} grants them.
 * {@link HeldLocks} has those of this node, so a request that changes nothing costs no call. Safe
 * for use by many threads. Only the last close holds a lock during its calls.
 *
 * <p>A lock may protect any file, for any program of this host. So none is released or weakened
 * while the change of a killed program {@linkplain Regions#awaitFences may still arrive}.
 *
 * <p>The kernel derives the owner of a flock or OFD lock from the open file's address, and reuses
 * that before RELEASE has arrived. So <b>the last close ends only the bytes that their owner has
 * not locked through another file</b>, and a request that overlaps such a close is repeated.
 */
final class FileLocks {
  private final Environment environment;
  private final InodeId inode;
  private final Metadata metadata;
  private final Regions regions;
  private final HeldLocks table;
  private final PageRefresh pages;
  private final NodeLease nodeLease;

  /** The owners that took locks through this file. Guarded by {@link #table}. */
  private final Set<Holder> holders = new HashSet<>(2);

  /** Of the locks that were taken through this file and are held. */
  private volatile HeldLocks.State state = HeldLocks.State.NONE;

  /** Null: no other process takes over these locks. Set before the first lock. */
  private volatile @Nullable LockRecords records;

  private volatile long handle;

  /** Held during {@link #close}. */
  private final java.util.concurrent.locks.Lock lastClose;

  private volatile boolean closing;

  /** Brings a file's mapped pages up to date, when a lock is taken or released. */
  interface PageRefresh {
    /**
     * @param dropsAll no page stays, even if locks leave the pages of this file or mount alone
     */
    void refresh(InodeId inode, boolean dropsAll);
  }

  FileLocks(
      Environment environment,
      InodeId inode,
      Metadata metadata,
      Regions regions,
      HeldLocks table,
      PageRefresh pages,
      NodeLease nodeLease) {
    this.nodeLease = nodeLease;
    this.environment = environment;
    this.inode = inode;
    this.metadata = metadata;
    this.regions = regions;
    this.table = table;
    this.pages = pages;
    this.lastClose = environment.newLock();
  }

  void recordIn(LockRecords lockRecords, long ownHandle) {
    handle = ownHandle;
    records = lockRecords;
  }

  /** See {@link OpenFile#resumeLock}. */
  void resume(LockRequest lock, boolean lost) {
    Holder holder = new Holder(inode, lock.owner(), lock.flock());
    if (!table.taken(holder, lock, this, nodeLease.lost().getAsLong(), List.of()) || lost) {
      table.lost(holder);
    }
    recordTaken(holder, lock);
  }

  private void recordTaken(Holder holder, LockRequest lock) {
    LockRecords known = records;
    if (known != null) {
      synchronized (table) { // so that no loss comes in between
        known.taken(
            new LockRecords.Lock(
                handle, recorded(holder), range(lock), lock.pid(), table.isLost(holder)));
      }
    }
  }

  /** The next process must not claim these locks. */
  void recordLost(Holder holder) {
    LockRecords known = records;
    if (known != null) {
      known.lost(recorded(holder));
    }
  }

  /** Returns what removes the record. */
  private Runnable recordWaiting(Holder holder, LockRequest request, long place) {
    LockRecords known = records;
    return known == null
        ? () -> {}
        : known.waiting(new LockRecords.Wait(recorded(holder), range(request), place));
  }

  private static LockRecords.Owner recorded(Holder holder) {
    return new LockRecords.Owner(holder.inode(), holder.owner(), holder.flock());
  }

  private static LockRanges.Range range(LockRequest lock) {
    return new LockRanges.Range(
        lock.first(), lock.last(), lock.kind() == LockRequest.Kind.EXCLUSIVE);
  }

  private void recordReleasing(Holder holder, long first, long last) {
    LockRecords known = records;
    if (known != null) {
      known.releasing(recorded(holder), first, last);
    }
  }

  boolean areGrantedHere() {
    return metadata.grantsLocks(inode);
  }

  boolean holdsAny() {
    return !state.equals(HeldLocks.State.NONE);
  }

  /** Whether this host holds a lock on the file, or may lose its locks and its lease soon. */
  boolean forbidBuffering() {
    return !table.of(inode).equals(HeldLocks.State.NONE) || !nodeLease.held().getAsBoolean();
  }

  boolean isClosing() {
    return closing;
  }

  Set<Holder> holders() {
    return holders;
  }

  void judged(HeldLocks.State now) {
    state = now;
  }

  /**
   * EIO if a lock that was taken through this file was lost with the node's lease. Ends when the
   * owner of that lock has released all its locks.
   */
  void requireKept() {
    requireKept(state);
  }

  private void requireKept(HeldLocks.State locks) {
    if (locks.lost()) {
      throw lost();
    }
  }

  /**
   * Carries out a write. If a lock was taken through this file, the write does not reach the home
   * after others may have got the lock.
   */
  void write(Runnable write) {
    write(state, write);
    requireKept();
  }

  /**
   * As {@link #write}, for bytes of mapped pages. The kernel may write back through this file what
   * a program has stored under a lock of another one.
   */
  void writePages(Runnable write) {
    HeldLocks.State all = table.of(inode);
    try {
      requireKept(all);
      if (all.lostLeases() >= 0 && !isKept(all.lostLeases())) {
        throw lost();
      }
      write(all, write);
      requireKept(table.of(inode));
    } catch (FsException e) {
      table.writeBackFailed(inode);
      throw e;
    }
  }

  private void write(HeldLocks.State locks, Runnable write) {
    long lease = locks.lostLeases();
    if (lease < 0) {
      write.run();
      return;
    }
    try {
      AttemptGuard.run(() -> requireLease(lease), write);
    } catch (FsException e) {
      throw e.errno() == Errno.ENOLCK ? lost() : e;
    }
    if (!isKept(lease)) {
      throw lost(); // the write may have waited for a long time
    }
  }

  private void requireLease(long lease) {
    if (!nodeLease.held().getAsBoolean()) {
      throw new FsException(Errno.EAGAIN, "others may have got this host's locks");
    }
    if (!isKept(lease)) {
      throw new FsException(Errno.ENOLCK, "others have got this host's locks");
    }
  }

  private FsException lost() {
    return new LostException(inode);
  }

  /** Others may have got a lock that this node had. */
  static final class LostException extends FsException {
    private LostException(InodeId inode) {
      super(Errno.EIO, "a lock of inode " + inode + " was lost when this host's lease ran out");
    }
  }

  /**
   * See {@link OpenFile#lock}.
   *
   * @param mapped the kernel may keep pages of the file
   */
  void lock(LockRequest request, boolean wait, boolean mapped) {
    Holder holder = new Holder(inode, request.owner(), request.flock());
    if (request.kind() == LockRequest.Kind.UNLOCK) {
      unlock(holder, request, mapped);
      return;
    }
    endFormerOwner(request);
    if (state.lost() || table.isLost(holder)) {
      throw lost();
    }
    if (table.covers(holder, request, this)) {
      return;
    }
    if (request.flock()) {
      // flock(2) gives up the old lock before it asks for the other kind.
      unlock(holder, request, mapped);
    } else if (request.kind() == LockRequest.Kind.SHARED
        && table.meets(holder, request.first(), request.last())) {
      regions.awaitFences();
    }
    Deque<Runnable> waitRecords = new ArrayDeque<>(1);
    try {
      take(
          holder,
          request,
          wait,
          place -> {
            if (wait) {
              waitRecords.add(recordWaiting(holder, request, place));
            }
            if (waitRecords.size() > 1) {
              waitRecords.remove().run();
            }
          });
      if (mapped) {
        refreshTaken();
      }
      // Only now, because the next process would not refresh the pages for it.
      recordTaken(holder, request);
    } finally {
      waitRecords.forEach(Runnable::run);
    }
  }

  /**
   * A request that meets the loss of the node's lease is repeated when the node has joined again.
   */
  private void take(Holder holder, LockRequest request, boolean wait, LongConsumer onQueued) {
    boolean granted = false;
    try {
      while (true) {
        long lostLeases = nodeLease.awaitJoin(environment);
        List<FileLocks> others = table.others(holder, this);
        metadata.lock(inode, message(request), wait, onQueued);
        granted = true;
        if (isKept(lostLeases) && table.taken(holder, request, this, lostLeases, others)) {
          return;
        }
        endFormerOwner(request);
      }
    } catch (FsException e) {
      if (granted) {
        releaseUnneeded(holder, request.first(), request.last());
      }
      throw e;
    }
  }

  /** Whether the node has lost no further lease after so many. */
  private boolean isKept(long lostLeases) {
    return nodeLease.lost().getAsLong() == lostLeases;
  }

  /** A signal for the wait comes too late now: EINTR would hide that the lock is held. */
  private void refreshTaken() {
    try {
      pages.refresh(inode, false);
    } catch (FsException e) {
      if (e.errno() != Errno.EINTR) {
        throw e;
      }
      pages.refresh(inode, false);
    }
  }

  /** See {@link OpenFile#formerOwners}. */
  List<Long> formerOwners(LockRequest request) {
    Holder holder = new Holder(inode, request.owner(), request.flock());
    return table.holders(this).contains(holder)
        ? List.of()
        : table.others(holder, this).stream().map(other -> other.handle).toList();
  }

  /** The owner of a flock is an open file, so any other file with that owner has been closed. */
  private void endFormerOwner(LockRequest request) {
    for (FileLocks other :
        table.others(new Holder(inode, request.owner(), request.flock()), this)) {
      if (other.closing || request.flock()) {
        other.closeInterruptibly();
      }
    }
  }

  private void unlock(Holder holder, LockRequest request, boolean mapped) {
    if (!table.meets(holder, request.first(), request.last())) {
      return;
    }
    if (mapped) {
      pages.refresh(inode, mayLeaveStores(holder));
    }
    release(holder, request.first(), request.last());
  }

  private void releaseUnneeded(Holder holder, long first, long last) {
    table
        .unneeded(holder, first, last)
        .forEach(range -> release(holder, range.first(), range.last()));
  }

  private void release(Holder holder, long first, long last) {
    regions.awaitFences();
    recordReleasing(holder, first, last);
    metadata.unlock(inode, new Lock(holder.owner(), holder.flock(), false, first, last, 0));
    table.released(holder, first, last);
  }

  /**
   * Whether the kernel has to drop its pages before a lock of this holder ends. Until then {@link
   * #writePages} refuses what was stored under a lost lock. Afterwards it would write these bytes,
   * even refused ones, together with the next store into their page.
   */
  private boolean mayLeaveStores(Holder holder) {
    return !nodeLease.held().getAsBoolean()
        || table.mayLeaveStores(holder, nodeLease.lost().getAsLong());
  }

  private static Lock message(LockRequest request) {
    return new Lock(
        request.owner(),
        request.flock(),
        request.kind() == LockRequest.Kind.EXCLUSIVE,
        request.first(),
        request.last(),
        request.pid());
  }

  /** See {@link OpenFile#conflicting}. */
  @Nullable LockRequest conflicting(LockRequest request) {
    Lock found = metadata.conflicting(inode, message(request));
    return found == null
        ? null
        : new LockRequest(
            found.owner(),
            found.flock(),
            found.exclusive() ? LockRequest.Kind.EXCLUSIVE : LockRequest.Kind.SHARED,
            found.first(),
            found.last(),
            found.pid());
  }

  /** close(2): all POSIX locks of the owner end, also those taken through other open files. */
  void endPosixLocks(long owner) {
    Holder holder = new Holder(inode, owner, false);
    if (table.meets(holder, 0, Long.MAX_VALUE)) {
      dropUnsavedStores(holder);
      release(holder, 0, Long.MAX_VALUE);
    }
  }

  /**
   * The last close: the locks of flock(2) and of this open file description (OFD locks) end. May be
   * called again.
   */
  void close() {
    lastClose.lock();
    try {
      endAll();
    } finally {
      lastClose.unlock();
    }
  }

  private void closeInterruptibly() {
    FsException.lockUnlessInterrupted(lastClose, "the file is closed");
    try {
      endAll();
    } finally {
      lastClose.unlock();
    }
  }

  private void endAll() {
    closing = true;
    List<Holder> own = table.holders(this);
    try {
      own.forEach(this::dropUnsavedStores);
    } finally { // nothing else would end them
      for (Holder holder : own) {
        releaseUnneeded(holder, 0, Long.MAX_VALUE);
        table.leave(holder, this);
      }
    }
  }

  /** For a close. The kernel has already tried to write back what programs have stored. */
  private void dropUnsavedStores(Holder holder) {
    if (mayLeaveStores(holder)) {
      pages.refresh(inode, true);
    }
  }
}
