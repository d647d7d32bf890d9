package io.regionfs.fs.inodes;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.Descriptors;
import io.regionfs.base.threads.Environment;
import io.regionfs.fs.options.FsOptions;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Says whether this node may pass files through to the kernel now. For any thread. */
public final class PassthroughPolicy {
  private static final Logger LOG = LoggerFactory.getLogger(PassthroughPolicy.class);

  /** For so long after this host's memory was full, no file is passed through for writing. */
  private static final long FULL_NANOS = TimeUnit.MINUTES.toNanos(5);

  /** The node keeps a quarter of its descriptors, and at least this many, for sockets and logs. */
  private static final long LEAST_KEPT_DESCRIPTORS = 256;

  /** Descriptors are counted once for so many files, because that takes three system calls. */
  private static final int FILES_PER_COUNT = 32;

  private static final long WARNING_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(10);

  /** Such files are read again sooner from the page cache than their copies are passed through. */
  private static final long PAGE_CACHED_BYTES = 256 << 10;

  private final Environment environment;
  private final NodeId self;
  private final boolean wanted;
  private final boolean onlySealed;
  private final AtomicInteger uncounted = new AtomicInteger();
  private volatile boolean usable;
  private volatile boolean wasFull;
  private volatile long fullAt;
  private volatile long warnedAt;
  private volatile @Nullable InodeId outgrowing;
  private volatile @Nullable InodeId outgrown;

  public PassthroughPolicy(Environment environment, NodeId self, FsOptions options) {
    this.environment = environment;
    this.self = self;
    this.wanted = options.passThrough();
    this.onlySealed = options.volumes();
    this.warnedAt = environment.nanos() - WARNING_PAUSE_NANOS;
  }

  /**
   * Records whether the kernel accepts files that are passed through. False until this is called.
   */
  public void usable(boolean now) {
    usable = now;
  }

  /** Whether sealed files are passed through, and no others. */
  public boolean allowsOnlySealed() {
    return wanted && usable && onlySealed;
  }

  boolean isUsable() {
    return usable;
  }

  /**
   * A file was passed through until the memory of this host was full. The kernel then told the
   * program that there is no room, although other hosts may have some.
   */
  void full() {
    fullAt = environment.nanos();
    wasFull = true;
  }

  void warnOfOutgrowing(InodeId file) {
    if (!file.equals(outgrowing)) {
      outgrowing = file;
      LOG.warn("{}", tooLarge(file));
    }
  }

  void onOutgrown(InodeId file) {
    outgrown = file;
  }

  /** For {@code status}: the file that has lately outgrown this host, if it still exists. */
  public String trouble(Predicate<InodeId> exists) {
    InodeId file = outgrown;
    return file != null && environment.nanos() - fullAt < FULL_NANOS && exists.test(file)
        ? tooLarge(file)
        : "";
  }

  private static String tooLarge(InodeId file) {
    return "file "
        + file
        + " got passthrough before it outgrew this host's memory, so filling it gives SIGBUS or"
        + " ENOSPC: create such files in a directory with the attribute user.regionfs.stripe";
  }

  /**
   * Whether files with this home may be passed through. Only a file whose home is this host has its
   * memory in a file here. A file that is written must not outgrow this host's memory, because only
   * the node can move it.
   *
   * @param write whether programs have the file open for writing
   * @param hasRoomToGrow whether this host has much memory left
   */
  public boolean allows(NodeId home, boolean write, boolean hasRoomToGrow) {
    boolean full = !hasRoomToGrow || (wasFull && environment.nanos() - fullAt < FULL_NANOS);
    return wanted && !onlySealed && usable && home.equals(self) && !(write && full);
  }

  /** A sealed file may have a cached copy here, whatever its home is. */
  boolean allowsSealed(Attributes file) {
    return wanted && usable && (file.size() > PAGE_CACHED_BYTES || isHomeOf(file));
  }

  /** A file of a cache has no home, whatever its layout says. */
  public boolean isHomeOf(Attributes file) {
    return !file.hasOrigin() && file.home().equals(self);
  }

  /**
   * Counts the descriptor that a file needs while it is passed through; false if the node cannot
   * spare it. A file that the node serves itself needs none.
   */
  boolean reserveDescriptor() {
    if (uncounted.decrementAndGet() >= 0) {
      return true;
    }
    long limit = Descriptors.limit();
    long spare = limit - Math.max(LEAST_KEPT_DESCRIPTORS, limit / 4) - Descriptors.lowestFree();
    uncounted.set((int) Math.max(0, Math.min(FILES_PER_COUNT, spare) - 1));
    if (spare > 0) {
      return true;
    }
    long now = environment.nanos();
    if (now - warnedAt >= WARNING_PAUSE_NANOS) {
      warnedAt = now;
      LOG.warn(
          "Further files are opened without passthrough, which is slower: the daemon may have only {}"
              + " descriptors. Raise its ulimit -n, or LimitNOFILE in a systemd unit",
          limit);
    }
    return false;
  }

  NodeId self() {
    return self;
  }
}
