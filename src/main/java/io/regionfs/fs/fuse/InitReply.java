package io.regionfs.fs.fuse;

import io.regionfs.base.posix.FuseTimeout;
import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.fuse.cache.KernelCaches;
import io.regionfs.fs.fuse.cache.PassThrough;
import io.regionfs.fs.fuse.cache.notices.PageInvalidator;
import io.regionfs.fs.fuse.cache.pages.PageCache;
import io.regionfs.fs.fuse.protocol.FuseLimits;
import io.regionfs.fs.fuse.protocol.Reply;
import io.regionfs.fs.fuse.protocol.ReplyLayout.Init;
import io.regionfs.fs.fuse.protocol.Request;
import io.regionfs.fs.fuse.protocol.RequestLayout;
import io.regionfs.fs.fuse.transport.RingRequestSources;

/** The answer to INIT: the features and limits that this node and the kernel agree on. */
final class InitReply {
  private static final int MAJOR = 7;

  /** The newest protocol that this package was written against. */
  private static final int NEWEST_MINOR = 40;

  /** The protocol of Linux 5.16. No flag announces {@link HostFeature#NO_FLUSH}. */
  private static final int MINOR_WITH_NO_FLUSH = 35;

  /** The protocol of Linux 6.16. No flag announces {@link HostFeature#AWAITS_WRITEBACK}. */
  private static final int MINOR_THAT_AWAITS_WRITEBACK = 44;

  /** The limit without {@link HostFeature#LARGE_REQUESTS}. */
  private static final int FIXED_PAGES_LIMIT = 256;

  private static final long ASYNC_READ = 1L;
  private static final long ATOMIC_O_TRUNC = 1L << 3;

  /** File handles: the kernel looks up "." and ".." of inodes that it does not know any more. */
  private static final long EXPORT_SUPPORT = 1L << 4;

  private static final long BIG_WRITES = 1L << 5;

  /** Requests contain the umask. It does not apply if the directory has a default ACL. */
  private static final long DONT_MASK = 1L << 6;

  /** A read through the page cache first asks for expired attributes: {@link PageCache}. */
  static final long AUTO_INVAL_DATA = 1L << 12;

  /** Listings may bring attributes ({@code ListedEntries}); the kernel chooses which ones. */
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

  /** SETXATTR says whether to clear the set-group-id bit, see {@code XattrHandlers}. */
  private static final long SETXATTR_EXT = 1L << 29;

  private static final long INIT_EXT = 1L << 30;

  /** The kernel ignores it in the answer, where a process that takes the mount over finds it. */
  private static final long HAS_EXPIRE_ONLY = 1L << 35;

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

  /** The answer names the connection's {@link FuseTimeout}, in place of the host's default. */
  private static final long REQUEST_TIMEOUT = 1L << 42;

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
          | ASYNC_DIO
          | PARALLEL_DIROPS
          | POSIX_ACL
          | ABORT_ERROR
          | MAX_PAGES
          | CACHE_SYMLINKS
          | SETXATTR_EXT
          | REQUEST_TIMEOUT
          | INIT_EXT;

  /** The kernel may use files of this host itself, from Linux 6.9: {@link PassThrough}. */
  private static final long PASSTHROUGH = 1L << 37;

  /** Backing files are in a filesystem that is not stacked on another one, such as tmpfs. */
  private static final int STACK_DEPTH = 1;

  /**
   * Requests come over io_uring. The kernel offers this from Linux 6.14 on: {@link
   * RingRequestSources}. It is safe only with {@link HostFeature#AWAITS_WRITEBACK}, see {@link
   * PageInvalidator}.
   */
  private static final long OVER_IO_URING = 1L << 41;

  /** The kernel can send unanswered requests again, from Linux 6.9: {@link UnansweredRequests}. */
  private static final long HAS_RESEND = 1L << 39;

  private final long wanted;

  /** The flags that the kernel must offer. Otherwise mounting fails. */
  private final long needed;

  private final int pages;
  private final int timeoutSeconds = FuseTimeout.ofThisHost().longest();
  private long agreed;
  private HostFeatures features = HostFeatures.ofThisProcess();

  /**
   * @param overRings whether requests must come over io_uring
   */
  InitReply(FileSystem fileSystem, FuseOptions options, boolean overRings) {
    this.needed = overRings ? OVER_IO_URING : 0;
    this.pages = overRings ? FuseLimits.MAX_RING_PAGES : FuseLimits.MAX_TRANSFER_PAGES;
    this.wanted =
        WANTED
            | (fileSystem.hasLocks() ? LOCKS : 0)
            | (fileSystem.killsPrivileges() ? HANDLE_KILLPRIV_V2 : 0)
            | (options.passThrough() ? PASSTHROUGH : 0)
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
    features =
        features
            .withOffer(HostFeature.NO_FLUSH, minor >= MINOR_WITH_NO_FLUSH)
            .withOffer(HostFeature.EXPIRE_ONLY, (offered & HAS_EXPIRE_ONLY) != 0)
            .withOffer(HostFeature.DIRECT_MMAP, (offered & DIRECT_IO_ALLOW_MMAP) != 0)
            .withOffer(HostFeature.PASSTHROUGH, (offered & PASSTHROUGH) != 0)
            .withOffer(HostFeature.RESEND, (offered & HAS_RESEND) != 0)
            .withOffer(HostFeature.AWAITS_WRITEBACK, minor >= MINOR_THAT_AWAITS_WRITEBACK);
    long flags = offered & usableFlags();
    if ((flags & needed) != needed) {
      return false;
    }
    agreed = flags;
    out.clear(Init.END);
    out.int32(Init.MAJOR, MAJOR);
    out.int32(Init.MINOR, Math.min(NEWEST_MINOR, minor));
    out.int32(Init.MAX_READAHEAD, in.int32(RequestLayout.Init.MAX_READAHEAD));
    out.int32(Init.FLAGS, (int) flags);
    out.int16(Init.MAX_BACKGROUND, FuseLimits.MAX_BACKGROUND);
    out.int16(Init.CONGESTION_THRESHOLD, FuseLimits.CONGESTION_THRESHOLD);
    out.int32(Init.MAX_WRITE, FuseLimits.MAX_TRANSFER_BYTES);
    out.int32(Init.TIME_GRANULARITY, 1); // nanoseconds
    // The kernel lowers this to the limit in PagesLimit.
    boolean limited = features.withheld().contains(HostFeature.LARGE_REQUESTS);
    out.int16(Init.MAX_PAGES, limited ? Math.min(pages, FIXED_PAGES_LIMIT) : pages);
    out.int32(Init.FLAGS2, (int) (flags >>> 32));
    out.int32(Init.MAX_STACK_DEPTH, (flags & PASSTHROUGH) == 0 ? 0 : STACK_DEPTH);
    out.int16(Init.REQUEST_TIMEOUT, timeoutSeconds);
    return out.send(Init.END);
  }

  private long usableFlags() {
    long unusable =
        (features.has(HostFeature.PASSTHROUGH) ? 0 : PASSTHROUGH)
            | (features.has(HostFeature.AWAITS_WRITEBACK) ? 0 : OVER_IO_URING);
    return (wanted & ~unusable)
        | (features.has(HostFeature.EXPIRE_ONLY) ? HAS_EXPIRE_ONLY | READDIRPLUS : 0)
        | (features.has(HostFeature.DIRECT_MMAP) ? DIRECT_IO_ALLOW_MMAP : AUTO_INVAL_DATA);
  }

  /** The features of a mount whose INIT an earlier process has answered. */
  static HostFeatures featuresOf(MountRecords.Connection agreed) {
    boolean expires = (agreed.flags() & HAS_EXPIRE_ONLY) != 0;
    return HostFeatures.ofThisProcess()
        .withOffer(HostFeature.EXPIRE_ONLY, expires)
        .withOffer(HostFeature.DIRECT_MMAP, (agreed.flags() & DIRECT_IO_ALLOW_MMAP) != 0)
        .withOffer(HostFeature.RESEND, agreed.resends())
        .withOffer(HostFeature.AWAITS_WRITEBACK, agreed.awaitsWriteback());
  }

  /** The same for {@link #timeoutSeconds}. Release 0.10.0 has asked for no timeout. */
  static int timeoutSecondsOf(MountRecords.Connection agreed) {
    return (agreed.flags() & REQUEST_TIMEOUT) != 0
        ? agreed.timeoutSeconds()
        : FuseTimeout.ofThisHost().unasked();
  }

  /** The kernel aborts the connection if a request takes longer. 0: never. */
  int timeoutSeconds() {
    return timeoutSeconds;
  }

  /** The flags that {@link #send} has sent. */
  long agreed() {
    return agreed;
  }

  /** The features of the mount, after {@link #send}. */
  HostFeatures features() {
    return features;
  }
}
