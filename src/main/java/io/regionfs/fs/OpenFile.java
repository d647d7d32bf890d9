package io.regionfs.fs;

import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.restart.LockRecords;
import io.regionfs.fs.pages.FetchedBytes;
import io.regionfs.memory.BackingFile;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.TransferBuffer;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One open file description of the kernel. Safe for use by many threads. Whoever opens it closes
 * it.
 */
public interface OpenFile extends AutoCloseable {
  /** See {@link io.regionfs.memory.Region#read}. EBADF if not open for reading. */
  void read(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink);

  /**
   * Writes all {@code length} bytes that start {@code position} bytes into the buffer. With {@code
   * append}, writes them at the end of the file and ignores the offset. EBADF if not open for
   * writing.
   */
  void write(long offset, TransferBuffer source, int position, int length, boolean append);

  /**
   * As {@link #write}, but the bytes may still be in this host's memory when it returns. Every
   * later operation of any host sees them all the same. {@link #flush} and {@link #fsync} wait for
   * them.
   */
  default void writeBehind(
      long offset, TransferBuffer source, int position, int length, boolean append) {
    write(offset, source, position, length, append);
  }

  /**
   * copy_file_range(2): copies bytes from another open file, or from elsewhere in this one. Returns
   * how many bytes were copied. These are fewer than {@code length} if the source ends before, or
   * if {@code length} is too much for one call. EOPNOTSUPP: the caller has to read and write the
   * bytes instead.
   *
   * @param from offset in the source
   * @param to offset in this file
   * @param buffer a buffer that nobody else uses
   */
  default long copyFrom(OpenFile source, long from, long to, long length, TransferBuffer buffer) {
    throw new FsException(Errno.EOPNOTSUPP, "no replicas");
  }

  /** The atomic operations and waits of a file that is not {@linkplain #isSealed sealed}. */
  default FileWords words() {
    throw new FsException(Errno.EOPNOTSUPP, "this kind of file has no atomic operations");
  }

  /** Whether the file was sealed before this open. Then {@link #flush} only ends locks. */
  default boolean isSealed() {
    return false;
  }

  /** Whether this is a file of a cache, whose reads may wait for its origin without limit. */
  default boolean hasOrigin() {
    return false;
  }

  /** Whether locks are held that were taken through this file. */
  default boolean hasLocks() {
    return false;
  }

  /**
   * Removes set-id bits and capabilities from the file, so that no program gets privileges from its
   * new bytes. To be called before a {@link #write} or {@link #allocate} that a program asked for.
   */
  default void kill(Kill privileges, Caller caller) {}

  /**
   * Fills pages of the kernel's cache, for a mapping. As {@link #read}, but keeps a copy of the
   * pages until {@link #writePages}.
   */
  default void readPages(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    read(offset, length, bounceBuffer, sink);
  }

  /** The same, with bytes that may have been fetched ahead. A sealed file has its cached copy. */
  default void readPages(
      long offset, int length, TransferBuffer bounceBuffer, FetchedBytes ahead, ReadSink sink) {
    readPages(offset, length, bounceBuffer, sink);
  }

  /**
   * Has the kernel write back the changed pages that {@link #readPages} gave it, and drop all of
   * them. This waits for reads and writes of the file that are in progress, so their handlers must
   * not call it.
   */
  default void dropPages(long offset, long length) {}

  /**
   * Writes back pages of the kernel's cache that were changed through a mapping. Only bytes that
   * differ from what {@link #readPages} gave are written. Bytes beyond the end of the file are
   * ignored: the file does not grow.
   */
  default void writePages(long offset, TransferBuffer source, int position, int length) {
    write(offset, source, position, length, false);
  }

  /**
   * A program has a writable mapping. When this returns, the loss of this host marks the file.
   * Waits for the metadata service.
   */
  default void noteMapped() {}

  /** Whether {@link #fsync} reports a failure of {@link #writePages}, also after a restart. */
  default boolean remembersLostStores() {
    return false;
  }

  /**
   * Follows a {@link #write} whose bytes the kernel has also put into its pages. Later stores
   * through mappings are compared with these bytes.
   *
   * @param kept false if {@link #dropPages} follows at once
   */
  default void wroteThroughPages(
      long offset, TransferBuffer source, int position, int length, boolean kept) {}

  /** Runs such a {@link #write} together with its {@link #wroteThroughPages}. */
  default void whileWritingThroughPages(long offset, int length, Runnable write) {
    write.run();
  }

  /** Size and times as the file's home has them now. Fails as a read would. */
  default RegionStat stat() {
    throw new FsException(Errno.EOPNOTSUPP, "no home");
  }

  /** EIO if the file has lost stores. For a caller that reads its memory by other means. */
  default void requireWhole() {}

  /** False if reads fail: the file has ended or lost stores, or a lock was lost. Does not wait. */
  default boolean isUsable() {
    return true;
  }

  /** The kernel may read pages that it has already. This counts for the access time. */
  default void markRead() {}

  /**
   * Whether the kernel may keep its pages of mappings when this file is opened. Otherwise it drops
   * them.
   */
  default boolean keepsPages() {
    return false;
  }

  /**
   * The file that the kernel may read, write and map itself instead of asking this object; or null.
   * All opens of an inode that exist at the same time return the same file.
   */
  default @Nullable BackingFile backing() {
    return null;
  }

  /**
   * flock(2) and fcntl(2): takes, changes or releases a lock, which all hosts respect.
   *
   * <ul>
   *   <li>EAGAIN: another owner's lock conflicts, and {@code wait} is false.
   *   <li>EDEADLK: waiting would never end.
   *   <li>EINTR: the wait was interrupted.
   *   <li>ENOLCK: there are too many locks.
   * </ul>
   *
   * @param wait whether to wait until the lock is free
   */
  default void lock(LockRequest request, boolean wait) {
    throw new FsException(Errno.ENOSYS, "no locks");
  }

  /**
   * For an owner's first request through this file: the {@linkplain #recordLocks handles} of other
   * files through which it has locks. These may be closed files, whose owner's number the kernel
   * has used again. Until their close, {@link #lock} takes over their bytes ahead of all waiters.
   */
  default List<Long> formerOwners(LockRequest request) {
    return List.of();
  }

  /** Whether a {@link #lock} that does not wait will probably need no call. */
  default boolean grantsLocks() {
    return true;
  }

  /**
   * Makes a change of the file that does not go through this object, such as ftruncate(2). As a
   * write, it fails with EIO if others may have got a lock that was taken through this object.
   */
  default void changeUnderLocks(Runnable change) {
    change.run();
  }

  /**
   * From now on, changes of locks through this file are recorded under the kernel's handle of it.
   */
  default void recordLocks(LockRecords records, long handle) {}

  /**
   * Takes over a lock that was taken through this file in an earlier process. Makes no call.
   *
   * @param lost whether the service has dropped it meanwhile
   */
  default void resumeLock(LockRequest lock, boolean lost) {}

  /** A lock of another owner that conflicts with this one (F_GETLK); null if there is none. */
  default @Nullable LockRequest conflicting(LockRequest request) {
    throw new FsException(Errno.ENOSYS, "no locks");
  }

  /**
   * close(2) of one descriptor. The POSIX locks of the owner end. ESTALE if the file was open for
   * writing and has been lost or has ended.
   */
  void flush(long lockOwner);

  /** fsync(2): when this returns, the written bytes and the size are at the home. */
  void fsync(boolean dataOnly);

  /**
   * The same for a caller who may have no right to change the file. It is told of lost stores, but
   * their mark stays.
   *
   * @param thread of the program, whose process is told of a loss once; 0 if it is not known
   * @param mayChange is asked only if the file is marked, and is not open for writing
   */
  default void fsync(boolean dataOnly, int thread, BooleanSupplier mayChange) {
    fsync(dataOnly);
  }

  void allocate(FallocateMode mode, long offset, long length);

  /** SEEK_DATA, or with {@code hole} SEEK_HOLE. */
  long seek(long offset, boolean hole);

  /** As {@link #close}, if the open has failed. After EINTR, it does not wait for other hosts. */
  default void closeAfter(RuntimeException failure) {
    close();
  }

  /** The last close of this description. May be called twice. */
  @Override
  void close();
}
