package io.regionfs.fuse;

import io.regionfs.fs.FileSystem;
import io.regionfs.fuse.cache.KernelCaches;
import io.regionfs.fuse.cache.PageCache;
import io.regionfs.fuse.cache.PageInvalidator;
import io.regionfs.fuse.cache.PassThrough;
import io.regionfs.fuse.protocol.FuseLimits;
import io.regionfs.fuse.protocol.Reply;
import io.regionfs.fuse.protocol.ReplyLayout.Init;
import io.regionfs.fuse.protocol.Request;
import io.regionfs.fuse.protocol.RequestLayout;
import io.regionfs.fuse.transport.RingRequestSources;
import io.regionfs.posix.Capabilities;

/** The answer to INIT: the features and limits that this node and the kernel agree on. */
final class InitReply {
  private static final int MAJOR = 7;

  /** The newest protocol that this package was written against. */
  private static final int NEWEST_MINOR = 40;

  /**
   * The protocol of Linux 6.16. Requests may come over io_uring only if the kernel itself waits for
   * WRITE requests that it sent earlier, see {@link PageInvalidator}.
   */
  private static final int RINGS_IN_ORDER = 44;

  /** The protocol of Linux 6.16. Earlier kernels may cache no names. */
  private static final int CACHES_NAMES = 44;

  private static final long ASYNC_READ = 1L;
  private static final long ATOMIC_O_TRUNC = 1L << 3;

  /** File handles: the kernel looks up "." and ".." of inodes that it does not know any more. */
  private static final long EXPORT_SUPPORT = 1L << 4;

  private static final long BIG_WRITES = 1L << 5;

  /** Requests contain the umask. It does not apply if the directory has a default ACL. */
  private static final long DONT_MASK = 1L << 6;

  /** A read through the page cache first asks for expired attributes: {@link PageCache}. */
  static final long AUTO_INVAL_DATA = 1L << 12;

  /** Listings may bring attributes ({@link ListedEntries}); the kernel chooses which ones. */
  private static final long READDIRPLUS = 1L << 13 | 1L << 14;

  private static final long ASYNC_DIO = 1L << 15;
  private static final long PARALLEL_DIROPS = 1L << 18;

  /** The kernel checks ACLs, and caches them: {@link KernelCaches}. */
  private static final long POSIX_ACL = 1L << 20;

  private static final long ABORT_ERROR = 1L << 21;
  private static final long MAX_PAGES = 1L << 22;

  /** The kernel keeps link targets. They never change, and inode numbers are not used again. */
  private static final long CACHE_SYMLINKS = 1L << 23;

  /** Requests say which privileges of a file to remove, see {@link FileSystem#killsPrivileges}. */
  private static final long HANDLE_KILLPRIV_V2 = 1L << 28;

  /** SETXATTR says whether to clear the set-group-id bit, see {@link XattrHandlers}. */
  private static final long SETXATTR_EXT = 1L << 29;

  private static final long INIT_EXT = 1L << 30;

  /**
   * Shared mappings of direct_io files, from Linux 6.6. Before, mmap(MAP_SHARED) of them is ENODEV,
   * so all files that may be mapped go through the {@link PageCache}.
   */
  private static final long DIRECT_IO_ALLOW_MMAP = 1L << 36;

  /**
   * Locks of fcntl(2) and flock(2) come as requests. Otherwise the kernel manages them itself, for
   * this host alone.
   */
  private static final long LOCKS = 1L << 1 | 1L << 10;

  /**
   * The features that are always wanted. A write-back cache is not among them, because other hosts
   * change what it caches.
   */
  private static final long WANTED =
      ASYNC_READ
          | ATOMIC_O_TRUNC
          | EXPORT_SUPPORT
          | BIG_WRITES
          | DONT_MASK
          | READDIRPLUS
          | ASYNC_DIO
          | PARALLEL_DIROPS
          | POSIX_ACL
          | ABORT_ERROR
          | MAX_PAGES
          | CACHE_SYMLINKS
          | SETXATTR_EXT
          | INIT_EXT
          | DIRECT_IO_ALLOW_MMAP;

  /** The kernel may use files of this host itself, from Linux 6.9: {@link PassThrough}. */
  private static final long PASSTHROUGH = 1L << 37;

  /** Backing files are in a filesystem that is not stacked on another one, such as tmpfs. */
  private static final int STACK_DEPTH = 1;

  /**
   * Requests come over io_uring. The kernel offers this from Linux 6.14 on, and it is used from
   * 6.16 on: {@link RingRequestSources}.
   */
  private static final long OVER_IO_URING = 1L << 41;

  /** The kernel can send unanswered requests again, from Linux 6.9: {@link UnansweredRequests}. */
  private static final long HAS_RESEND = 1L << 39;

  private final long wanted;

  /** The flags that the kernel must offer. Otherwise mounting fails. */
  private final long needed;

  private final int pages;
  private long agreed;
  private boolean resends;

  /**
   * @param overRings whether requests must come over io_uring
   */
  InitReply(FileSystem fileSystem, FuseOptions options, boolean overRings) {
    boolean mayPass =
        options.passThrough() && Capabilities.ofThisProcess().has(Capabilities.SYS_ADMIN);
    this.needed = overRings ? OVER_IO_URING : 0;
    this.pages = overRings ? FuseLimits.MAX_RING_PAGES : FuseLimits.MAX_TRANSFER_PAGES;
    this.wanted =
        WANTED
            | (fileSystem.hasLocks() ? LOCKS : 0)
            | (fileSystem.killsPrivileges() ? HANDLE_KILLPRIV_V2 : 0)
            | (mayPass ? PASSTHROUGH : 0)
            | (options.pageCache() ? AUTO_INVAL_DATA : 0)
            | needed;
  }

  /**
   * Sends the answer, with the wanted features that the kernel offers.
   *
   * @return false if the kernel does not offer a needed feature, or does not accept the answer
   */
  boolean send(Request in, Reply out) {
    int minor = in.int32(RequestLayout.Init.MINOR);
    long offered = Integer.toUnsignedLong(in.int32(RequestLayout.Init.FLAGS));
    if ((offered & INIT_EXT) != 0) {
      offered |= (long) in.int32(RequestLayout.Init.FLAGS2) << 32;
    }
    if ((offered & needed) != needed || (needed != 0 && minor < RINGS_IN_ORDER)) {
      return false;
    }
    long forMappings = mapsDirectFiles(offered) ? 0 : AUTO_INVAL_DATA;
    long flags = offered & (wanted | forMappings) & (minor < CACHES_NAMES ? ~READDIRPLUS : ~0L);
    agreed = flags;
    resends = (offered & HAS_RESEND) != 0;
    out.clear(Init.END);
    out.int32(Init.MAJOR, MAJOR);
    out.int32(Init.MINOR, Math.min(NEWEST_MINOR, minor));
    out.int32(Init.MAX_READAHEAD, in.int32(RequestLayout.Init.MAX_READAHEAD));
    out.int32(Init.FLAGS, (int) flags);
    out.int16(Init.MAX_BACKGROUND, FuseLimits.MAX_BACKGROUND);
    out.int16(Init.CONGESTION_THRESHOLD, FuseLimits.CONGESTION_THRESHOLD);
    out.int32(Init.MAX_WRITE, FuseLimits.MAX_TRANSFER_BYTES);
    out.int32(Init.TIME_GRANULARITY, 1); // nanoseconds
    out.int16(Init.MAX_PAGES, pages); // the kernel lowers this to the limit in PagesLimit
    out.int32(Init.FLAGS2, (int) (flags >>> 32));
    out.int32(Init.MAX_STACK_DEPTH, (flags & PASSTHROUGH) == 0 ? 0 : STACK_DEPTH);
    return out.send(Init.END);
  }

  /** Whether a kernel with these flags makes shared mappings of files that it reads directly. */
  static boolean mapsDirectFiles(long flags) {
    return (flags & DIRECT_IO_ALLOW_MMAP) != 0;
  }

  /** The flags that {@link #send} has sent. */
  long agreed() {
    return agreed;
  }

  boolean resends() {
    return resends;
  }
}
