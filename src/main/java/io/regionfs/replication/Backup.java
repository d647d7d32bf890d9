package io.regionfs.replication;

import io.regionfs.data.Region;
import io.regionfs.model.Errno;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import io.regionfs.model.NodeId;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * A backup of a region at another host, as the region's primary knows it. Changes while the primary
 * holds the order of changes.
 *
 * <p>A backup is <em>in sync</em> if the metadata service knows that it has everything. Only then
 * may it replace the primary.
 */
public final class Backup {
  /** A backup gets memory for this many bytes in one call. */
  private static final long ALLOCATED_BYTES = 16 << 20;

  /** A link is fast if it takes at most so long for a byte: 800 Mbit/s. */
  private static final long FAST_NANOS_PER_BYTE = 10;

  private final NodeId host;
  private final long number;
  private final Region region;
  private final long stripeBytes;
  private volatile boolean inSync;
  private volatile boolean filled;
  private volatile long synced;
  private volatile boolean doubted;

  /** The size when the resync began. Later changes have reached the backup by themselves. */
  private long goal;

  /** How far the backup has got memory ahead of the copied bytes. */
  private long allocatedTo;

  /** Where the range of {@link #allocating} begins. */
  private long allocatingFrom;

  /** The latest call that gives it memory. */
  private CompletableFuture<?> allocating = CompletableFuture.completedFuture(null);

  /** Whether the last piece was sent over a fast link. */
  private boolean fast;

  private boolean cannotPull;

  private volatile @Nullable FsException failure;

  /**
   * @param number tells the backup from others of the same region at the same host
   * @param stripeBytes as in the layout. No memory is asked for ahead in the stripes of other parts
   */
  Backup(NodeId host, long number, Region region, long stripeBytes) {
    this.stripeBytes = stripeBytes;
    region.writesInPiecesOf(stripeBytes);
    this.host = host;
    this.number = number;
    this.region = region;
  }

  public NodeId host() {
    return host;
  }

  public long number() {
    return number;
  }

  Region region() {
    return region;
  }

  boolean isInSync() {
    return inSync;
  }

  /**
   * Whether nothing has to be copied to it but new changes. If the backup is in sync all the same,
   * it may only differ where a host was writing when it failed.
   */
  public boolean isFilled() {
    return filled && !doubted;
  }

  /**
   * Its host has ended, or says that it has lost the backup. The backup is not filled until the
   * primary has reached it again. Needs no order of changes.
   */
  void doubt() {
    doubted = true;
  }

  boolean isDoubted() {
    return doubted;
  }

  /** How far the resync has come, in bytes. */
  public long synced() {
    return synced;
  }

  /** The backup has got a range, in so many nanoseconds. */
  void sent(long from, long to, long nanos) {
    synced = to;
    fast = nanos <= (to - from) * FAST_NANOS_PER_BYTE;
  }

  /** A read that fails leaves any bytes behind, so a backup in sync never reads. */
  boolean mayPull() {
    return fast && !cannotPull && !inSync;
  }

  void cannotPull() {
    cannotPull = true;
  }

  long goal() {
    return goal;
  }

  void beginResync(long size) {
    goal = size;
    allocatedTo = 0;
    allocatingFrom = 0;
  }

  /**
   * Has the backup allocate memory for the next bytes while the present ones are sent. That may
   * also extend it, so this is only for a backup that is not in sync: it gets its size at the end.
   *
   * @param data where the bytes begin that are sent now
   * @param dataEnd where the next hole begins
   */
  void allocateAhead(long data, long dataEnd, Executor background) {
    if (data >= allocatingFrom) {
      awaitMemory();
      if (data >= allocatedTo) {
        allocate(data, dataEnd, Runnable::run);
        awaitMemory();
      }
      allocate(allocatedTo, dataEnd, background);
    }
  }

  private void allocate(long from, long dataEnd, Executor thread) {
    long end = Math.min(dataEnd, (from / ALLOCATED_BYTES + 1) * ALLOCATED_BYTES);
    allocatingFrom = from;
    if (end > from) {
      allocatedTo = end;
      allocating =
          CompletableFuture.runAsync(
              () -> region.allocate(FallocateMode.ALLOCATE, from, end - from), thread);
    }
  }

  /** Waits for {@link #allocateAhead}, whose call has a deadline, and throws its failure. */
  void awaitMemory() {
    try {
      allocating.join();
    } catch (CompletionException e) {
      FsException why = e.getCause() instanceof FsException refusal ? refusal : null;
      throw why != null && why.errno() != Errno.EINTR
          ? why
          : new FsException(Errno.EIO, "the copy got no memory", e);
    }
  }

  /** Why the backup was given up; null if no change of it has failed. */
  @Nullable FsException failure() {
    return failure;
  }

  void failed(FsException why) {
    failure = why;
  }

  /** The backup has everything. */
  void complete(long bytes) {
    synced = bytes;
    filled = true;
    doubted = false;
    inSync = true;
  }

  /**
   * The backup was in sync for a former primary. It may differ where that was writing when it
   * ended.
   */
  void inherit() {
    inSync = true;
  }

  /** All bytes have to be copied again. */
  void refill() {
    synced = 0;
    filled = false;
  }

  /** The same backup, with the number that it has now. */
  Backup as(long now, Region reached) {
    Backup other = new Backup(host, now, reached, stripeBytes);
    other.inSync = inSync;
    return other;
  }
}
