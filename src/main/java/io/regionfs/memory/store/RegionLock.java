package io.regionfs.memory.store;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.threads.Environment;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A region's lock. It is held shared to touch bytes, and exclusive to allocate or free memory. Once
 * the region is gone, taking the lock fails with EIO.
 *
 * <p>A <i>fill</i> gives memory to pages. It holds the lock exclusive to claim them and to add them
 * to the set, but not {@linkplain #runUnlocked while it clears or copies them}. So fills of other
 * pages, and readers, go on meanwhile. All other takers of the exclusive lock wait for whole fills.
 */
final class RegionLock {
  private final InodeId inode;
  private final RegionMemory memory;
  private final ReadWriteLock lock;

  /** Comes before {@link #lock}. Fills share it, and other exclusive holders have it alone. */
  private final ReadWriteLock fills;

  /**
   * Whether the region is gone: it has no memory any more, and nothing may be touched. Changes
   * under the exclusive lock.
   */
  private volatile boolean gone;

  /** The version of the layout that took the region from this host, once it is gone. */
  private volatile long leftInVersion = NotPrimaryException.UNKNOWN;

  /** Changed by {@link RegionRole}. */
  private volatile ReplicaRole role;

  /**
   * Whether this thread may change a region of which other hosts have copies. Null: there are none.
   * Changes under the exclusive lock.
   */
  private volatile @Nullable BooleanSupplier mayChange;

  RegionLock(Environment environment, InodeId inode, RegionMemory memory, ReplicaRole role) {
    this.lock = environment.newReadWriteLock();
    this.fills = environment.newReadWriteLock();
    this.role = role;
    this.inode = inode;
    this.memory = memory;
  }

  /** Needs no lock. */
  boolean hasEnded() {
    return gone;
  }

  InodeId inode() {
    return inode;
  }

  /** Takes the lock. First loads the set of pages that hold memory, if it is not known yet. */
  void shared() {
    sharedForSlot();
    while (!memory.isLoaded()) {
      unlockShared();
      exclusive();
      unlockExclusive();
      sharedForSlot();
    }
  }

  /** Takes the lock to touch only the slot, so the set of pages need not be known. */
  void sharedForSlot() {
    if (!sharedIfAlive()) {
      throw isGone();
    }
    if (refusesEverything()) {
      unlockShared();
      throw isMoving();
    }
  }

  /** As {@link #sharedForSlot}, but returns false if the region is gone. */
  boolean sharedIfAlive() {
    lock.readLock().lock();
    if (gone) {
      unlockShared();
      return false;
    }
    return true;
  }

  /** Whether a thread has the exclusive lock or waits for it, so that readers wait too. */
  boolean isWantedExclusively() {
    try {
      if (lock.readLock().tryLock(0, TimeUnit.SECONDS)) { // tryLock() would pass the queue
        unlockShared();
        return false;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return true;
  }

  /** Takes the shared lock too. The caller holds the exclusive lock, and keeps it. */
  void sharedToo() {
    lock.readLock().lock();
  }

  void unlockShared() {
    lock.readLock().unlock();
  }

  /** Takes the lock. First loads the set of pages that hold memory, if it is not known yet. */
  void exclusive() {
    exclusiveForSlot();
    boolean usable = false;
    try {
      if (!memory.isLoaded()) {
        memory.load();
      }
      usable = true;
    } finally {
      if (!usable) {
        unlockExclusive();
      }
    }
  }

  /** Takes the lock to touch only the slot, so the set of pages need not be known. */
  public void exclusiveForSlot() {
    if (!exclusiveIfAlive()) {
      throw isGone();
    }
    if (refusesEverything()) {
      unlockExclusive();
      throw isMoving();
    }
  }

  /**
   * As {@link #shared}, to change bytes.
   *
   * @throws FsException EAGAIN if the region is about to move
   */
  void sharedToWrite() {
    shared();
    if (refusesWrites()) {
      unlockShared();
      throw isMoving();
    }
  }

  /**
   * As {@link #exclusive}, to change bytes, the size, or which pages hold memory.
   *
   * @throws FsException EAGAIN if the region is about to move
   */
  void exclusiveToWrite() {
    exclusive();
    if (refusesWrites()) {
      unlockExclusive();
      throw isMoving();
    }
  }

  /**
   * As {@link #exclusiveToWrite}, for a fill. {@link #unlockFill} ends it.
   *
   * @param joinsOthers is asked under the lock: whether the fill can begin while others run
   * @param prepareAlone runs otherwise, when they have ended
   */
  void exclusiveToFill(BooleanSupplier joinsOthers, Runnable prepareAlone) {
    lockFill();
    boolean joins = false;
    try {
      joins = !gone && memory.isLoaded() && !refusesWrites() && joinsOthers.getAsBoolean();
    } finally {
      if (!joins) {
        unlockFill();
      }
    }
    if (!joins) {
      exclusiveToWrite();
      try {
        prepareAlone.run();
        lockFill();
      } finally {
        unlockExclusive();
      }
    }
  }

  private void lockFill() {
    fills.readLock().lock();
    lock.writeLock().lock();
  }

  /** For a fill. The task must not use the set of pages, which other fills change meanwhile. */
  void runUnlocked(Runnable task) {
    lock.writeLock().unlock();
    try {
      task.run();
    } finally {
      lock.writeLock().lock();
    }
  }

  void unlockFill() {
    lock.writeLock().unlock();
    fills.readLock().unlock();
  }

  /** As {@link #sharedForSlot}, to change the slot. */
  void sharedToWriteSlot() {
    sharedForSlot();
    if (refusesWrites()) {
      unlockShared();
      throw isMoving();
    }
  }

  /**
   * Whether this thread may not change the region, because the region is about to move, or because
   * the change would pass by its copies.
   */
  public boolean refusesWrites() {
    BooleanSupplier allowed = mayChange;
    return refusesEverything() || (allowed != null && !allowed.getAsBoolean());
  }

  /**
   * From now on, only some threads may change the region. The caller holds the exclusive lock, or
   * nobody can use the region yet.
   *
   * @param allowed whether the thread that asks may; null: all may
   */
  void allowChanges(@Nullable BooleanSupplier allowed) {
    mayChange = allowed;
  }

  /** Whether nothing may be touched, because another host may be the primary. */
  boolean refusesEverything() {
    return role == ReplicaRole.UNDECIDED;
  }

  ReplicaRole role() {
    return role;
  }

  void role(ReplicaRole now) {
    role = now;
  }

  void leftInVersion(long version) {
    leftInVersion = version;
  }

  private FsException isMoving() {
    return new FsException(Errno.EAGAIN, "region " + inode + " moves, or has just got replicas");
  }

  /** As {@link #exclusiveForSlot}, but returns false if the region is gone. */
  public boolean exclusiveIfAlive() {
    lockExclusive();
    if (gone) {
      unlockExclusive();
      return false;
    }
    return true;
  }

  private void lockExclusive() {
    fills.writeLock().lock();
    lock.writeLock().lock();
  }

  public void unlockExclusive() {
    lock.writeLock().unlock();
    fills.writeLock().unlock();
  }

  /**
   * Takes the exclusive lock and marks the region as gone. Returns false if the region was gone
   * before; the lock is held then too.
   */
  boolean exclusiveToEnd() {
    lockExclusive();
    boolean first = !gone;
    gone = true;
    return first;
  }

  /** For an operation that has not begun anything yet. */
  void requireOnArrival() {
    if (gone) {
      throw isGone().onArrival(true);
    }
  }

  private NotPrimaryException isGone() {
    return new NotPrimaryException(inode, leftInVersion);
  }
}
