package io.regionfs.memory.store.files;

import static io.regionfs.memory.store.files.BackingFiles.failure;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.memory.Regions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The open file of a direct region, which the kernel uses too. This process changes the file by
 * system calls, so tmpfs orders its changes with those of the kernel. Safe for use by many threads,
 * but only one thread at a time may call {@link #append}, and nothing may be called after {@link
 * #close}.
 *
 * <p>{@link #mapOver} makes the mappings of this process belong to this open file. Then a write
 * lease tells whether anybody else has the file open or mapped, because the kernel grants such a
 * lease only if there is no other open file. Source: fcntl(2), F_SETLEASE.
 */
public final class PassthroughFile implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PassthroughFile.class);
  private static final LibC C = LibC.INSTANCE;

  static {
    // The kernel sends this signal when somebody opens the file during a lease. It would end the
    // process.
    C.signal(LibC.SIGIO, LibC.SIG_IGN);
  }

  private static final long RWF_APPEND = 0x10;

  /**
   * An offset for pwritev2(2). It stands for the position of the open file, which the call then
   * moves.
   */
  private static final long AT_POSITION = -1;

  private static final int STATX_BASIC = 0x7ff;
  private static final int STATX_BYTES = 256;

  /** For a result of statx(2), an empty string and an iovec. */
  private static final int SCRATCH_BYTES = STATX_BYTES + 3 * Long.BYTES;

  private static final int SIZE = 40;
  private static final int BLOCKS = 48;
  private static final int ATIME = 64;
  private static final int MTIME = 112;

  /** Offsets in struct statfs, which is smaller than struct statx. */
  private static final int ALL_BLOCKS = 16;

  private static final int FREE_BLOCKS = 24;
  private static final int SECTOR_BYTES = 512;
  private static final long NANOS_PER_SECOND = 1_000_000_000L;

  private final InodeId inode;
  private final int fd;

  /** A result of statx(2), then an empty string. Guarded by this. */
  private final long scratch;

  /** An iovec for {@link #append}. Guarded by {@link #position}. */
  private final long vector;

  /** Held while the position of the open file matters: lseek(2) moves it. */
  private final Object position = new Object();

  /**
   * What statx(2) says.
   *
   * @param bytes memory that the file holds
   */
  public record State(long size, long bytes, long atimeNanos, long mtimeNanos) {}

  private PassthroughFile(InodeId inode, int fd, long scratch) {
    this.inode = inode;
    this.fd = fd;
    this.scratch = scratch;
    this.vector = scratch + STATX_BYTES + Long.BYTES;
    RawMemory.putLong(scratch + STATX_BYTES, 0);
  }

  /** Opens the file, which must exist. */
  public static PassthroughFile open(InodeId inode, BackingFiles files) {
    return open(inode, files, 0);
  }

  /** Opens the file, or makes it if it is missing. */
  public static PassthroughFile create(InodeId inode, BackingFiles files) {
    return open(inode, files, LibC.O_CREAT);
  }

  private static PassthroughFile open(InodeId inode, BackingFiles files, int create) {
    // With O_NOATIME, reads by this process do not change the access time.
    int flags = LibC.O_RDWR | LibC.O_NOATIME | LibC.O_CLOEXEC | create;
    long scratch = RawMemory.allocate(Math.max(SCRATCH_BYTES, files.pathBytes()));
    files.putPath(inode, scratch);
    try {
      int fd = files.open(inode, create != 0, () -> C.open(scratch, flags, 0600));
      return new PassthroughFile(inode, fd, scratch);
    } catch (FsException e) {
      RawMemory.free(scratch);
      throw e;
    }
  }

  /**
   * Whether any process has the file open another time, or mapped through another open file. First
   * call {@link #mapOver} for all mappings of this process.
   */
  public boolean isUsedElsewhere() {
    if (C.fcntl(fd, LibC.F_SETLEASE, LibC.F_WRLCK) != 0) {
      if (LibC.errno() != Errno.EAGAIN.code()) {
        LOG.debug("no lease on region {}: errno {}", inode, LibC.errno());
      }
      return true;
    }
    check("fcntl", C.fcntl(fd, LibC.F_SETLEASE, LibC.F_UNLCK));
    return false;
  }

  /**
   * Replaces a mapping of this process by one of the same range that belongs to this open file. A
   * thread that touches the bytes meanwhile waits in the kernel.
   */
  public void mapOver(long address, long offset, long bytes) {
    int protection = LibC.PROT_READ | LibC.PROT_WRITE;
    int flags = LibC.MAP_SHARED | LibC.MAP_FIXED;
    check("mmap", C.mmap(address, bytes, protection, flags, fd, offset));
  }

  /** Sets the access time to 0, so that the kernel notes the next read, even with relatime. */
  public synchronized void forgetReads() {
    RawMemory.putLong(scratch, 0);
    RawMemory.putLong(scratch + 8, 0);
    RawMemory.putLong(scratch + 16, 0);
    RawMemory.putLong(scratch + 24, LibC.UTIME_OMIT);
    check("futimens", C.futimens(fd, scratch));
  }

  public int descriptor() {
    return fd;
  }

  public synchronized State state() {
    long empty = scratch + STATX_BYTES;
    check("statx", C.statx(fd, empty, LibC.AT_EMPTY_PATH, STATX_BASIC, scratch));
    return new State(
        RawMemory.getLong(scratch + SIZE),
        RawMemory.getLong(scratch + BLOCKS) * SECTOR_BYTES,
        nanosAt(ATIME),
        nanosAt(MTIME));
  }

  /**
   * Whether the tmpfs is nearly full. Unlike the budget, it knows what the kernel has allocated.
   */
  public synchronized boolean isTmpfsFull() {
    check("fstatfs", C.fstatfs(fd, scratch));
    long all = RawMemory.getLong(scratch + ALL_BLOCKS);
    return all > 0 && !Regions.hasRoom(all, all - RawMemory.getLong(scratch + FREE_BLOCKS));
  }

  private long nanosAt(int field) {
    long seconds = RawMemory.getLong(scratch + field);
    return seconds * NANOS_PER_SECOND + RawMemory.getInt(scratch + field + Long.BYTES);
  }

  /** Copies bytes of the file to memory, and returns the number of bytes copied. */
  public int read(long offset, int length, long target) {
    int done = 0;
    while (done < length) {
      long count = C.pread(fd, target + done, length - done, offset + done);
      if (count == 0) {
        break;
      }
      if (count > 0) {
        done += (int) count;
      } else if (LibC.errno() != Errno.EINTR.code()) {
        throw failure("pread", inode);
      }
    }
    return done;
  }

  /** Writes at an offset, and extends the file if necessary. */
  public void write(long offset, long source, long length) {
    long done = 0;
    while (done < length) {
      long count = C.pwrite(fd, source + done, length - done, offset + done);
      if (count >= 0) {
        done += count;
      } else if (LibC.errno() != Errno.EINTR.code()) {
        throw failure("pwrite", inode);
      }
    }
  }

  /**
   * Appends all bytes by one system call, and returns the offset. Their memory is reserved first,
   * because a write that runs out of memory is partial.
   *
   * @throws FsException ENOSPC; then nothing was written, unless the kernel appended something else
   *     at the same moment and used the reserved memory
   */
  public long append(long source, long length) {
    long end = state().size();
    reserve(end, end + length);
    synchronized (position) {
      RawMemory.putLong(vector, source);
      RawMemory.putLong(vector + Long.BYTES, length);
      long count;
      do {
        count = C.syscall(Syscalls.PWRITEV2, fd, vector, 1, AT_POSITION, 0, RWF_APPEND);
      } while (count < 0 && LibC.errno() == Errno.EINTR.code());
      check("pwritev2", count);
      if (count < length) {
        throw new FsException(
            Errno.ENOSPC, "only " + count + " of " + length + " bytes could be appended");
      }
      return check("lseek", C.lseek(fd, 0, LibC.SEEK_CUR)) - length;
    }
  }

  /** Makes the file shorter. */
  public void cut(long size) {
    check("ftruncate", C.ftruncate(fd, size));
  }

  /**
   * Makes the file at least this long, and gives memory to its last page. ftruncate(2) might
   * shorten the file, if the kernel extends it at the same moment.
   */
  public void extend(long size) {
    BackingFiles.fallocate(fd, inode, 0, size - 1, 1);
  }

  /** Gives memory to a range of any length, which may be beyond the end of the file. */
  public void reserve(long from, long to) {
    for (long at = from; at < to; at += TmpfsPages.CHUNK_BYTES) {
      BackingFiles.fallocate(
          fd, inode, LibC.FALLOC_FL_KEEP_SIZE, at, Math.min(TmpfsPages.CHUNK_BYTES, to - at));
    }
  }

  /** Makes a range read as zeros, and frees its whole pages. */
  public void punch(long from, long to) {
    BackingFiles.fallocate(
        fd, inode, LibC.FALLOC_FL_PUNCH_HOLE | LibC.FALLOC_FL_KEEP_SIZE, from, to - from);
  }

  /** lseek(2) with SEEK_DATA or SEEK_HOLE; −1 if there is nothing to be found. */
  public long seek(long offset, boolean hole) {
    synchronized (position) {
      long found = C.lseek(fd, offset, hole ? LibC.SEEK_HOLE : LibC.SEEK_DATA);
      if (found < 0 && LibC.errno() != Errno.ENXIO.code()) {
        throw failure("lseek", inode);
      }
      return found;
    }
  }

  /** Adds all pages of a range that hold data to the set. */
  public void addData(ExtentSet extents, long from, long to) {
    for (long at = seek(from, false); at >= 0 && at < to; ) {
      long end = seek(at, true);
      if (end < 0) {
        return; // the file became shorter
      }
      extents.add(TmpfsPages.down(at), TmpfsPages.up(Math.min(end, to)));
      at = seek(end, false);
    }
  }

  private long check(String call, long result) {
    if (result == -1) {
      throw failure(call, inode);
    }
    return result;
  }

  @Override
  public synchronized void close() {
    C.close(fd);
    RawMemory.free(scratch);
  }
}
