package io.regionfs.memory.store.files;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.Descriptors;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.RawNames;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The sparse tmpfs files that hold the regions' bytes. Each region has one file, whose name is the
 * inode in hex. No descriptor is kept open, because a host may hold more regions than it may have
 * descriptors. Only the thread that holds a region's lock changes its file, except for fills of
 * pages that nobody else touches.
 *
 * <p>A <em>frozen</em> file is the exception, because programs map it. It can only be read, mapped
 * and deleted. Each other call needs {@link #open}, which refuses it. The file is read-only, but
 * devices register only writable mappings, so it keeps a descriptor.
 */
public final class BackingFiles {
  private static final int NAME_DIGITS = 16;
  private static final LibC C = LibC.INSTANCE;

  static final int MADV_HUGEPAGE = 14;

  private final Path directory;
  private final boolean makesHugePages;

  /** Null until the regions of a former process are recovered. */
  private volatile @Nullable Watch cleaners;

  /** The descriptors of the frozen files. */
  private final Map<InodeId, Integer> frozen = new ConcurrentHashMap<>();

  /** Looks after a directory from which other programs may remove files. */
  public interface Watch {
    /** An operation has missed a file. Returns whether the directory can be used. */
    boolean onMissingFile();

    /** Why the directory cannot be used; empty: it can. */
    String trouble();
  }

  /** Something to do with an open file. */
  @FunctionalInterface
  private interface Use {
    long with(int fd);
  }

  /** The directory with a slash at the end, in the encoding of the C library. */
  private final byte[] prefix;

  /**
   * @param makesHugePages whether ranges get huge pages where they fill them; without, all pages
   *     are small unless the policy of the tmpfs makes them huge
   */
  public BackingFiles(Path directory, boolean makesHugePages) {
    this.directory = directory;
    this.makesHugePages = makesHugePages;
    this.prefix = (directory + "/").getBytes(Charset.defaultCharset());
  }

  /** The files of another directory, under the same {@link Watch}. */
  public BackingFiles beside(Path other, boolean hugePages) {
    BackingFiles files = new BackingFiles(other, hugePages);
    files.cleaners = cleaners;
    return files;
  }

  public void watchBy(Watch watch) {
    cleaners = watch;
  }

  /** As {@link Watch#onMissingFile}. */
  private boolean reportMissing() {
    Watch watch = cleaners;
    return watch != null && watch.onMissingFile();
  }

  /** Whether the directory was removed, and may be another user's now. */
  private boolean isUnusable() {
    Watch watch = cleaners;
    return watch != null && !watch.trouble().isEmpty();
  }

  /** Only the {@link Watch} may make the directories above it. */
  public void makeDirectory() throws IOException {
    if (Files.notExists(directory.getParent()) && !reportMissing()) {
      throw new IOException(directory.getParent() + " was removed");
    }
    Files.createDirectories(directory);
  }

  /** How many bytes {@link #putPath} writes. */
  public int pathBytes() {
    return prefix.length + NAME_DIGITS + 1;
  }

  /** Writes {@link #path} to memory, for the C library. This takes a tenth of the time. */
  public void putPath(InodeId inode, long address) {
    RawMemory.put(address, prefix, 0, prefix.length);
    long at = address + prefix.length;
    for (int shift = Long.SIZE - 4; shift >= 0; shift -= 4) {
      int digit = (int) (inode.value() >>> shift) & 0xf;
      RawMemory.putByte(at++, (byte) (digit < 10 ? '0' + digit : 'a' + digit - 10));
    }
    RawMemory.putByte(at, (byte) 0);
  }

  public Path path(InodeId inode) {
    String hex = Long.toHexString(inode.value());
    return directory.resolve("0".repeat(NAME_DIGITS - hex.length()) + hex);
  }

  /** Whether a name is one that {@link #path} makes. */
  public static boolean isRegionName(String name) {
    return name.length() == NAME_DIGITS
        && name.chars().allMatch(c -> (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'));
  }

  public static InodeId inodeOf(String name) {
    return new InodeId(Long.parseUnsignedLong(name, 16));
  }

  /** Sets the length of the file. This allocates no memory. */
  public void setLength(InodeId inode, long bytes, boolean create) {
    use(inode, create ? LibC.O_CREAT : 0, fd -> check("ftruncate", inode, C.ftruncate(fd, bytes)));
  }

  public static void setLength(int fd, InodeId inode, long bytes) {
    check("ftruncate", inode, C.ftruncate(fd, bytes));
  }

  /** Whether a descriptor is left for another frozen file. */
  public boolean canFreeze() {
    return frozen.size() < Descriptors.limit() / 4;
  }

  public boolean isFrozen(InodeId inode) {
    return !frozen.isEmpty() && frozen.containsKey(inode);
  }

  /** Gives the file its final length and time, and makes it read-only until it is deleted. */
  public void freeze(InodeId inode, long length, Instant modified) {
    if (!canFreeze()) {
      throw new FsException(
          Errno.ENFILE, "the daemon has too few descriptors: raise its ulimit -n");
    }
    int fd = open(inode);
    frozen.put(inode, fd);
    setLength(fd, inode, length);
    try {
      AtSyscalls.setTimes(AtSyscalls.AT_FDCWD, RawNames.of(path(inode)), null, modified);
      AtSyscalls.setMode(AtSyscalls.AT_FDCWD, RawNames.of(path(inode)), 0400);
    } catch (IOException e) {
      throw new FsException(Errno.EIO, "cannot freeze the memory of " + inode + ": " + e, e);
    }
  }

  /** Whether the region has ever held memory. */
  public boolean exists(InodeId inode) {
    return Files.exists(path(inode));
  }

  public boolean isMissing(InodeId inode) {
    return isUnusable() ? !exists(inode) : Files.notExists(path(inode));
  }

  public void link(InodeId inode, Path existing) {
    try {
      Files.createLink(path(inode), existing);
    } catch (IOException e) {
      throw new FsException(Errno.EIO, "cannot link the memory of region " + inode + ": " + e, e);
    }
  }

  public long length(InodeId inode) {
    return use(inode, 0, fd -> check("lseek", inode, C.lseek(fd, 0, LibC.SEEK_END)));
  }

  /**
   * Gives memory to the ranges, which lie within the length and have none yet.
   *
   * @throws FsException ENOSPC when tmpfs is full; some of the ranges may have memory then
   */
  public void reserve(InodeId inode, ExtentSet ranges) {
    use(
        inode,
        0,
        fd -> {
          if (makesHugePages) {
            ranges.forEach(0, Long.MAX_VALUE, (from, to) -> reserveHuge(fd, from, to));
          }
          ranges.forEach(0, Long.MAX_VALUE, (from, to) -> reserveRange(fd, inode, from, to));
          return 0;
        });
  }

  /**
   * Gives memory to those parts of a range that fill huge pages, as far as that is possible. This
   * takes a fifth of the time of {@link #reserveRange}. The kernel makes huge pages only for a
   * mapping with this advice. The mapping is a separate one, because with the advice, touching one
   * byte can give memory to 2 MiB.
   */
  private static void reserveHuge(int fd, long from, long to) {
    long first = TmpfsPages.upHuge(from);
    long end = to & -TmpfsPages.HUGE_BYTES;
    for (long at = first; at < end; at += TmpfsPages.CHUNK_BYTES) {
      long bytes = Math.min(TmpfsPages.CHUNK_BYTES, end - at);
      long address = C.mmap(0, bytes, LibC.PROT_READ | LibC.PROT_WRITE, LibC.MAP_SHARED, fd, at);
      if (address == -1) {
        return;
      }
      boolean done =
          C.madvise(address, bytes, MADV_HUGEPAGE) == 0
              && C.madvise(address, bytes, LibC.MADV_POPULATE_WRITE) == 0;
      C.munmap(address, bytes);
      if (!done) {
        return;
      }
    }
  }

  /**
   * Allocates in steps, because tmpfs frees everything that a call has allocated when a signal
   * interrupts the call.
   */
  private static void reserveRange(int fd, InodeId inode, long from, long to) {
    for (long at = from; at < to; at += TmpfsPages.CHUNK_BYTES) {
      fallocate(fd, inode, LibC.FALLOC_FL_KEEP_SIZE, at, Math.min(TmpfsPages.CHUNK_BYTES, to - at));
    }
  }

  /** Opens the file for a fill. The caller closes the descriptor. */
  public int open(InodeId inode) {
    return open(inode, 0);
  }

  public int open(InodeId inode, int flags) {
    String path = path(inode).toString();
    return open(
        inode,
        flags != 0,
        () -> C.open(path, LibC.O_RDWR | LibC.O_NOATIME | LibC.O_CLOEXEC | flags, 0600));
  }

  /**
   * Returns the descriptor of a call of open(2).
   *
   * @throws FsException EAGAIN if the file was removed. The region is given up in a moment, and the
   *     next attempt then finds a backup, or fails as for any lost file
   */
  int open(InodeId inode, boolean creates, IntSupplier call) {
    if (isFrozen(inode)) {
      throw new IllegalStateException("the frozen memory of " + inode + " must not change");
    }
    if (isUnusable() && !reportMissing()) {
      throw new FsException(Errno.EIO, directory + " cannot be used: see 'regionfs status'");
    }
    int fd = call.getAsInt();
    if (fd >= 0 || LibC.errno() != Errno.ENOENT.code()) {
      return (int) check("open", inode, fd);
    }
    boolean usable = reportMissing();
    if (!creates || !usable) {
      throw new FsException(
          usable ? Errno.EAGAIN : Errno.EIO, "the memory of region " + inode + " was removed");
    }
    try {
      makeDirectory();
    } catch (IOException e) {
      throw new FsException(Errno.EIO, "cannot make " + directory + " again: " + e, e);
    }
    return (int) check("open", inode, call.getAsInt());
  }

  /** For one file. */
  public FillMappings newFillMappings() {
    return new FillMappings(makesHugePages);
  }

  /**
   * @throws FsException ENOSPC when tmpfs is full; the range may have some memory then
   */
  public static void write(int fd, InodeId inode, long offset, long address, long bytes) {
    for (long done = 0; done < bytes; ) {
      done += check("pwrite", inode, C.pwrite(fd, address + done, bytes - done, offset + done));
    }
  }

  /** Reads a range within the file. */
  public void read(InodeId inode, long offset, long address, int length) {
    if (useToRead(inode, fd -> check("pread", inode, C.pread(fd, address, length, offset)))
        < length) {
      throw new FsException(Errno.EIO, "the memory of region " + inode + " ends early");
    }
  }

  /**
   * Reads the first bytes of a region, and returns their number. Those beyond its file are zeros.
   */
  public int readStart(InodeId inode, long address, int length) {
    long read = useToRead(inode, fd -> check("pread", inode, C.pread(fd, address, length, 0)));
    RawMemory.fill(address + read, length - read, (byte) 0);
    return length;
  }

  /** Frees the memory of a range, which must consist of whole pages. */
  public void punch(InodeId inode, long from, long to) {
    use(
        inode,
        0,
        fd -> {
          punch(fd, inode, from, to);
          return 0;
        });
  }

  public static void punch(int fd, InodeId inode, long from, long to) {
    fallocate(fd, inode, LibC.FALLOC_FL_PUNCH_HOLE | LibC.FALLOC_FL_KEEP_SIZE, from, to - from);
  }

  /**
   * Finds the ranges that hold data, and frees all other memory of the file. Such memory was
   * reserved and never touched, for example because of a crash between the two, and looks like a
   * hole.
   */
  public ExtentSet scan(InodeId inode, long length) {
    ExtentSet found = new ExtentSet();
    use(
        inode,
        0,
        fd -> {
          scan(fd, inode, length, found);
          return 0;
        });
    return found;
  }

  /**
   * Extends the file to the end of a chunk, then does the same as {@link #scan}.
   *
   * @param found gets the ranges that hold data
   * @return the length of the file
   */
  public long extendAndScan(InodeId inode, ExtentSet found) {
    return use(
        inode,
        0,
        fd -> {
          long end = check("lseek", inode, C.lseek(fd, 0, LibC.SEEK_END));
          long length = TmpfsPages.endOfChunk(Math.max(0, end - 1));
          check("ftruncate", inode, C.ftruncate(fd, length));
          scan(fd, inode, length, found);
          return length;
        });
  }

  /** Sets the length of a file that is open, then does the same as {@link #scan}. */
  public static ExtentSet extendAndScan(int fd, InodeId inode, long length) {
    check("ftruncate", inode, C.ftruncate(fd, length));
    ExtentSet found = new ExtentSet();
    scan(fd, inode, length, found);
    return found;
  }

  private static void scan(int fd, InodeId inode, long length, ExtentSet found) {
    for (long at = 0; at < length; ) {
      long data = C.lseek(fd, at, LibC.SEEK_DATA);
      if (data < 0 && LibC.errno() != Errno.ENXIO.code()) {
        throw failure("lseek", inode);
      }
      long start = data < 0 ? length : data;
      if (start > at) {
        punch(fd, inode, at, start);
      }
      at = start;
      if (start < length) {
        at = TmpfsPages.up(check("lseek", inode, C.lseek(fd, start, LibC.SEEK_HOLE)));
        found.add(TmpfsPages.down(start), at);
      }
    }
  }

  /** Maps a range shared, for reading and writing; the caller unmaps it. */
  public long map(InodeId inode, long offset, long bytes) {
    int protection = LibC.PROT_READ | LibC.PROT_WRITE;
    return useToRead(
        inode,
        fd -> check("mmap", inode, C.mmap(0, bytes, protection, LibC.MAP_SHARED, fd, offset)));
  }

  /** Removes the file if there is one. */
  public void delete(InodeId inode) {
    long path = RawMemory.allocate(pathBytes());
    try {
      putPath(inode, path);
      if (C.unlink(path) != 0 && LibC.errno() != Errno.ENOENT.code() && !isUnusable()) {
        throw failure("unlink", inode);
      }
      Integer kept = frozen.remove(inode);
      if (kept != null) {
        C.close(kept);
      }
    } finally {
      RawMemory.free(path);
    }
  }

  private long useToRead(InodeId inode, Use use) {
    Integer kept = frozen.get(inode);
    return kept != null ? use.with(kept) : use(inode, 0, use);
  }

  private long use(InodeId inode, int flags, Use use) {
    int fd = open(inode, flags);
    try {
      return use.with(fd);
    } finally {
      C.close(fd);
    }
  }

  static void fallocate(int fd, InodeId inode, int mode, long offset, long bytes) {
    while (C.fallocate(fd, mode, offset, bytes) != 0) {
      if (LibC.errno() != Errno.EINTR.code()) {
        throw failure("fallocate", inode);
      }
    }
  }

  private static long check(String call, InodeId inode, long result) {
    if (result == -1) {
      throw failure(call, inode);
    }
    return result;
  }

  /** The failure of this thread's last system call on the file of a region. */
  public static FsException failure(String call, InodeId inode) {
    int code = LibC.errno();
    String detail = call + " of the memory of region " + inode + " failed with errno " + code;
    Errno errno = code == Errno.EMFILE.code() ? Errno.ENFILE : Errno.of(code);
    return switch (errno) {
      case ENOSPC, ENOMEM, EFBIG -> new FsException(errno, detail);
      // Not EMFILE, which would blame the limit of the program.
      case ENFILE ->
          new FsException(
              errno, detail + ": the daemon has no descriptors left; raise its ulimit -n");
      // All other errors of tmpfs are not the caller's mistake.
      default -> new FsException(Errno.EIO, detail);
    };
  }
}
