package io.regionfs.fs.fuse.cache.notices;

import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.fs.fuse.protocol.FuseChannel;
import io.regionfs.fs.fuse.protocol.FuseLimits;
import io.regionfs.fs.fuse.transport.SelfRequest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the kernel write back and drop pages that it has cached for mappings. When {@link #drop}
 * returns, the changed pages have arrived as WRITE requests, these have been answered, and the
 * kernel has none of the pages left.
 *
 * <p>Unlike the messages of {@link KernelNotifier}, this one waits until these requests have been
 * answered:
 *
 * <ul>
 *   <li>a READ that fills one of the pages
 *   <li>a WRITE that saves one of the pages
 *   <li>a SETATTR of the file's size that is in progress
 * </ul>
 *
 * <p>Therefore:
 *
 * <ul>
 *   <li>The handlers of these requests never wait for a thread that calls {@link #drop}.
 *   <li>A thread that calls {@link #drop} holds no lock that these handlers might take.
 * </ul>
 *
 * <p>The message does not wait for the lock of an inode. So the handlers of OPEN, SETXATTR, SETLK,
 * FALLOCATE, GETATTR and LOOKUP may call {@link #drop}. So may those of a READ or WRITE that does
 * not go through the pages.
 *
 * <p>Before Linux 6.16 the message does not wait for WRITE requests that the kernel sent earlier.
 * Then this class waits for them, see {@link PendingPageWrites}.
 *
 * <p>Thread-safe. Many messages can be sent at once.
 */
public final class PageInvalidator implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PageInvalidator.class);
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  /**
   * This bit of {@link #state} says that no message may begin any more. The other bits count the
   * messages in progress.
   */
  private static final int CLOSED = 1 << 30;

  /** After so many self requests, each thread that can run has received one. */
  private static final int MANY_REQUESTS = 64;

  private static final long PAUSE_NANOS = Duration.ofMillis(1).toNanos();

  /** With fewer in progress, the kernel holds none back: read-ahead stops at the threshold. */
  static final int MANY_WRITES = FuseLimits.MAX_BACKGROUND - FuseLimits.CONGESTION_THRESHOLD;

  private final long patienceNanos;
  private final FuseChannel channel;
  private final Runnable waiting;
  private final Supplier<BooleanSupplier> received;
  private final AtomicInteger state = new AtomicInteger();
  private final SizeNotices sizes = new SizeNotices();
  private final PendingPageWrites writes = new PendingPageWrites();

  /** Null if the kernel itself waits for WRITE requests that it sent earlier. */
  private volatile @Nullable SelfRequest selfRequest;

  private final CompletableFuture<Boolean> drained = new CompletableFuture<>();

  /**
   * @param channel the caller closes it, after this object
   * @param waiting called when the calling thread begins to wait for the answers to WRITE requests
   * @param received returns a condition. It becomes true when {@link #writes} knows all requests
   *     that threads had received at the time of the call.
   */
  public PageInvalidator(
      FuseChannel channel, Runnable waiting, Supplier<BooleanSupplier> received) {
    this(channel, waiting, received, PATIENCE);
  }

  PageInvalidator(
      FuseChannel channel,
      Runnable waiting,
      Supplier<BooleanSupplier> received,
      Duration patience) {
    this.patienceNanos = patience.toNanos();
    this.channel = channel;
    this.waiting = waiting;
    this.received = received;
  }

  public PendingPageWrites writes() {
    return writes;
  }

  /**
   * From now on {@link #drop} also waits for WRITE requests that the kernel sent earlier. Since
   * Linux 6.16 the kernel does this itself.
   *
   * @param mountPoint of this filesystem, for a {@link SelfRequest}
   */
  public void awaitWritesAt(Path mountPoint) {
    writes.note();
    selfRequest = new SelfRequest(mountPoint);
  }

  /**
   * Writes back and drops the pages in a range. Does nothing once the mount is being closed.
   *
   * @param offset in bytes, not negative
   * @param length in bytes; a range that ends beyond 2^63 reaches to the end of the file
   */
  public void drop(long inode, long offset, long length) {
    boolean _ = drop(inode, offset, length, () -> settle(inode));
  }

  /**
   * Waits for the pages of a range whose write-back has begun, also for the WRITE requests that the
   * kernel holds back because too many are in progress. Returns false if some may still come.
   */
  public boolean awaitStores(long inode, long offset, long length) {
    return whileWaiting(() -> settleBacklog(inode, offset, length));
  }

  /**
   * As {@link #drop}, only so that the kernel reads the pages again. WRITE requests that it sent
   * earlier may still be under way: the kernel waits for them before it reads their pages.
   */
  public void dropStale(long inode, long offset, long length) {
    boolean _ = drop(inode, offset, length, () -> true);
  }

  /**
   * Waits for the WRITE requests that the kernel has sent for dropped pages of this file. Returns
   * false if it may hold further ones back.
   */
  public boolean awaitSentStores(long inode) {
    long endedBefore = writes.ended();
    return whileWaiting(() -> settle(inode) && hadFewWritesSince(endedBefore));
  }

  private boolean hadFewWritesSince(long endedBefore) {
    return writes.begun() - endedBefore < MANY_WRITES;
  }

  private boolean drop(long inode, long offset, long length, BooleanSupplier then) {
    return length > 0
        && whileWaiting(() -> {
          KernelNotifier.invalidate(channel, inode, offset, length);
          return then.getAsBoolean();
        });
  }

  /** The thread that is in the kernel while this one sends a message. */
  public int tellerFor(int thread) {
    return channel.tellerFor(thread);
  }

  /** Runs work that waits for other requests, as {@link #drop} does. False after {@link #stop}. */
  public boolean whileWaiting(BooleanSupplier work) {
    try {
      if (state.incrementAndGet() >= CLOSED) {
        return false;
      }
      waiting.run();
      return work.getAsBoolean();
    } finally {
      if (state.decrementAndGet() == CLOSED) {
        drained.complete(true);
      }
    }
  }

  /** Makes the size that the kernel knows at least this. Waits as {@link #drop} does. */
  public void raiseSize(long inode, long size) {
    boolean _ = size > 0 && whileWaiting(() -> sizes.send(channel, inode, size));
  }

  /**
   * Waits until the WRITE requests that the kernel sent before the message have been answered. Each
   * has deadlines of its own, so this waits as long as the kernel does since Linux 6.16. Returns
   * false if one may have been missed.
   */
  private boolean settle(long inode) {
    SelfRequest known = selfRequest;
    if (known == null) {
      return true;
    }
    boolean complete = awaitReceipt(known);
    CompletableFuture<?> saved = writes.ofFile(inode);
    for (boolean first = true; !await(saved); first = false) {
      if (state.get() >= CLOSED) {
        return false;
      }
      if (first) {
        LOG.warn(
            "Programs wait until the mapped pages of inode {} are saved: its home or the link is slow",
            inode);
      }
    }
    return complete;
  }

  /**
   * A self request overtakes the requests that the kernel holds back. So this settles again and
   * again, until too few were in progress for that. It gives up if only other pages keep coming.
   */
  private boolean settleBacklog(long inode, long offset, long length) {
    try (PendingPageWrites.Watch range = writes.watch(inode, offset, length)) {
      long deadline = System.nanoTime() + patienceNanos;
      while (true) {
        long endedBefore = writes.ended();
        boolean complete = settle(inode);
        if (!complete || hadFewWritesSince(endedBefore)) {
          return complete;
        }
        var _ = await(writes.nextEnd());
        deadline = range.takeSeen() ? System.nanoTime() + patienceNanos : deadline;
        if (isOver(deadline)) {
          return false;
        }
      }
    }
  }

  private boolean await(CompletableFuture<?> future) {
    return SystemEnvironment.ofProcess().awaitUninterruptibly(future, patienceNanos);
  }

  /**
   * Waits until {@link #writes} knows the requests that the kernel has sent. False after the
   * deadline.
   *
   * <p>The kernel hands out requests in order. So when a self request has been answered, threads
   * have received all requests that were sent before it. But a thread may not have reported its
   * request yet, and then it looks like a thread that waits for a request. So this method sends
   * self requests until each of these threads has reported one. This works because the kernel wakes
   * the thread that has waited longest.
   */
  private boolean awaitReceipt(SelfRequest request) {
    request.ask();
    if (channel.takesTurns()) {
      return true;
    }
    long deadline = System.nanoTime() + patienceNanos;
    BooleanSupplier told = received.get();
    for (int asked = 1; !told.getAsBoolean(); asked++) {
      if (isOver(deadline)) {
        return false;
      }
      if (asked % MANY_REQUESTS == 0) {
        LockSupport.parkNanos(this, PAUSE_NANOS); // a thread may be waiting for a processor
      }
      request.ask();
    }
    return true;
  }

  private boolean isOver(long deadline) {
    return state.get() >= CLOSED || System.nanoTime() - deadline > 0;
  }

  /** The number of messages in progress. */
  public int inFlight() {
    return state.get() & ~CLOSED;
  }

  /**
   * From now on no message begins. Those in progress still need answers to their WRITE requests.
   */
  public void stop() {
    state.updateAndGet(now -> now | CLOSED);
  }

  /**
   * Waits for the messages in progress, because the channel must not be closed while they use it.
   */
  @Override
  public synchronized void close() {
    stop();
    var _ =
        inFlight() == 0
            || SystemEnvironment.ofProcess().awaitUninterruptibly(drained, PATIENCE.toNanos());
    sizes.close();
    SelfRequest known = selfRequest;
    selfRequest = null;
    if (known != null && inFlight() == 0) {
      known.close();
    }
  }
}
