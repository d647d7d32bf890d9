package io.regionfs.fs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.restart.LockRecords;
import io.regionfs.fs.inodes.OpenInode;
import io.regionfs.fs.inodes.OpenInodes;
import io.regionfs.memory.BackingFile;
import io.regionfs.memory.OffsetChecks;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * An open file that was sealed before the open, or is in a read-only cache. Its bytes and size are
 * final. So the kernel's pages need no twins, no digests and no refresh at a lock.
 */
final class SealedFile implements OpenFile {
  /**
   * What all such files of a node share.
   *
   * @param ended asks the service whether a file has ended with its exporter
   */
  record Host(Function<InodeId, FileLocks> newLocks, Predicate<InodeId> ended) {}

  private final Host host;
  private final OpenInodes.Hold hold;
  private final OpenInode inode;
  private final Attributes file;

  /**
   * Never for a cache's file, as on a read-only mount. A new access time is logged and sent to all
   * hosts, and one that is just listing the file would not keep its lease.
   */
  private final boolean marksRead;

  private final boolean keepsPages;

  /** Null until a program asks for one. */
  private volatile @Nullable FileLocks locks;

  @GuardedBy("this")
  private @Nullable LockRecords records;

  @GuardedBy("this")
  private long handle;

  /** {@link #close} also closes the hold. */
  SealedFile(
      Host host, OpenInodes.Hold hold, Attributes file, boolean marksRead, boolean keepsPages) {
    this.host = host;
    this.hold = hold;
    this.inode = hold.inode();
    this.file = file;
    this.marksRead = marksRead && !file.hasOrigin();
    this.keepsPages = keepsPages;
  }

  @Override
  public boolean isSealed() {
    return true;
  }

  @Override
  public boolean hasOrigin() {
    return file.hasOrigin();
  }

  @Override
  public void read(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    read(offset, length, bounceBuffer, sink, false);
  }

  @Override
  public void readPages(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    read(offset, length, bounceBuffer, sink, true);
  }

  private void read(
      long offset, int length, TransferBuffer bounceBuffer, ReadSink sink, boolean pages) {
    requireUsable();
    OffsetChecks.checkOffset(offset);
    OffsetChecks.checkOffset(length);
    markRead();
    requireWhole();
    try {
      Region region = inode.regionIfWritten();
      if (region == null) {
        sink.accept(bounceBuffer.address(), 0);
      } else if (pages) {
        region.readPages(offset, length, bounceBuffer, sink);
      } else {
        region.read(offset, length, bounceBuffer, sink);
      }
    } catch (FsException e) {
      throw inode.explained(e, host.ended);
    }
  }

  /** No store can be lost after the seal, so a missed recall does not matter. */
  @Override
  public void requireWhole() {
    if (inode.losses().mayBeBlocked()) {
      inode.losses().requireReadable();
    }
  }

  @Override
  public void markRead() {
    if (marksRead) {
      inode.accessTime().read();
    }
  }

  @Override
  public long seek(long offset, boolean hole) {
    inode.requireUsable();
    requireWhole();
    if (offset < 0 || offset >= file.size()) {
      throw new FsException(Errno.ENXIO, "seek to " + offset + " beyond the end");
    }
    if (offset < inode.sizeWithoutHoles()) {
      return hole ? file.size() : offset;
    }
    try {
      return inode.region().seek(offset, hole);
    } catch (FsException e) {
      throw inode.explained(e, host.ended);
    }
  }

  @Override
  public RegionStat stat() {
    requireUsable();
    return new RegionStat(file.size(), file.allocatedBytes(), file.mtime(), file.ctime());
  }

  @Override
  public void fsync(boolean dataOnly) {
    fsync(dataOnly, 0, () -> true);
  }

  @Override
  public void fsync(boolean dataOnly, int thread, BooleanSupplier mayChange) {
    requireUsable();
    FsException lost =
        inode.losses().mayBeBlocked() ? inode.losses().syncAsReader(mayChange) : null;
    if (lost != null) {
      throw lost;
    }
  }

  private void requireUsable() {
    FileLocks taken = locks;
    if (taken != null) {
      taken.requireKept();
    }
    inode.requireUsable();
  }

  @Override
  public boolean isUsable() {
    try {
      requireUsable();
      return true;
    } catch (FsException e) {
      return false;
    }
  }

  @Override
  public boolean keepsPages() {
    return keepsPages;
  }

  @Override
  public void dropPages(long offset, long length) {
    inode.pages().drop(offset, offset + length);
  }

  @Override
  public @Nullable BackingFile backing() {
    return inode.backing(false);
  }

  private synchronized FileLocks locks() {
    FileLocks known = locks;
    if (known == null) {
      known = host.newLocks.apply(file.inode());
      if (records != null) {
        known.recordIn(records, handle);
      }
      locks = known;
    }
    return known;
  }

  @Override
  public synchronized void recordLocks(LockRecords lockRecords, long ownHandle) {
    records = lockRecords;
    handle = ownHandle;
  }

  @Override
  public void lock(LockRequest request, boolean wait) {
    locks().lock(request, wait, false);
  }

  @Override
  public void resumeLock(LockRequest lock, boolean lost) {
    locks().resume(lock, lost);
  }

  @Override
  public @Nullable LockRequest conflicting(LockRequest request) {
    return locks().conflicting(request);
  }

  @Override
  public boolean grantsLocks() {
    return locks().areGrantedHere();
  }

  /** Only shared fcntl(2) locks are possible, so none waits for the bytes of a former owner. */
  @Override
  public List<Long> formerOwners(LockRequest request) {
    return List.of();
  }

  @Override
  public boolean hasLocks() {
    FileLocks taken = locks;
    return taken != null && taken.holdsAny();
  }

  @Override
  public void flush(long lockOwner) {
    locks().endPosixLocks(lockOwner);
  }

  @Override
  public void write(long offset, TransferBuffer source, int position, int length, boolean append) {
    throw readOnly();
  }

  @Override
  public void allocate(FallocateMode mode, long offset, long length) {
    throw readOnly();
  }

  private static FsException readOnly() {
    return new FsException(Errno.EBADF, "not open for writing");
  }

  /** For copy_file_range(2) from this file. Null if it is empty. */
  @Nullable Region toCopy() {
    requireUsable();
    requireWhole();
    markRead();
    try {
      return inode.regionIfWritten();
    } catch (FsException e) {
      throw inode.explained(e, host.ended);
    }
  }

  @Override
  public void closeAfter(RuntimeException failure) {
    hold.closeAfter(failure); // no program has got the file, so it has no locks
  }

  @Override
  public void close() {
    FileLocks taken = locks;
    try {
      if (taken != null) {
        taken.close();
      }
    } finally {
      hold.close();
    }
  }
}
