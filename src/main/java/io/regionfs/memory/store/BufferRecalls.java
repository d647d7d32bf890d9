package io.regionfs.memory.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.memory.BufferLease;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recalls the {@link BufferLease}s of this host's regions. A lease never expires. It ends when its
 * holder gives it back, or when its buffer is known to be lost and the file has been marked.
 *
 * <pre>
 * the holder                                  those who wait
 * is delivering its buffer, or is silent      get EAGAIN, and ask again
 * is away, or cannot deliver                  get EIO
 * was released, or does not know the lease    go on, once the holder is fenced and the file marked
 * </pre>
 *
 * <p>Safe for use by many threads. No future completes under the monitor.
 */
public final class BufferRecalls implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(BufferRecalls.class);

  /** So long an answer of the holder stands, and so long a program of this host waits at a time. */
  private static final Duration PATIENCE = Duration.ofMillis(250);

  private static final Duration WATCH_PERIOD = Duration.ofSeconds(1);
  private static final int THREADS = 64;

  /** The rest of the cluster. All methods may wait. */
  public interface Holders {
    boolean isAlive(NodeId holder);

    /**
     * Tells the holder to deliver its buffer and to give the lease back.
     *
     * @return false if it never will
     * @throws FsException EIO if it cannot do so now
     */
    boolean recall(InodeId file, long lease);

    /** Returns when all hosts know that the file lacks writes. */
    void markLoss(InodeId file);
  }

  /** Its fields are guarded by the monitor. */
  private static final class Recall {
    CompletableFuture<Void> outcome = new CompletableFuture<>();
    boolean isAsking;
    @Nullable Long answeredAt;
    @Nullable FsException failure;
  }

  private final Environment environment;
  private final Workers workers;
  private final DeferredTask watcher;
  private volatile @Nullable Holders holders;

  /** The regions that have a lease. */
  @GuardedBy("this")
  private final Map<LentRegion, Recall> leased = new LinkedHashMap<>();

  BufferRecalls(Environment environment) {
    this.environment = environment;
    this.workers = new Workers(environment, "buffer-recall", THREADS);
    this.watcher = new DeferredTask(environment, "buffer-watch", this::recallFromAbsent);
  }

  /** Until this is called, whoever meets a lease waits. */
  public void reachBy(Holders now) {
    holders = now;
  }

  /** A primary's lease has changed, or the region is new to this process. */
  void onChanged(LentRegion region) {
    Recall ended;
    synchronized (this) {
      if (leaseOf(region) != BufferLease.NONE) {
        leased.putIfAbsent(region, new Recall());
        watcher.runWithin(WATCH_PERIOD);
        return;
      }
      ended = leased.remove(region);
    }
    if (ended != null) {
      ended.outcome.complete(null);
    }
  }

  private static long leaseOf(LentRegion region) {
    return region.lentSlot().hasEnded() ? BufferLease.NONE : region.slot().bufferLease();
  }

  /** Completes when the region has no lease, or when waiting is of no use. Does not wait. */
  public synchronized CompletableFuture<Void> recall(LentRegion region) {
    if (leaseOf(region) == BufferLease.NONE) {
      return CompletableFuture.completedFuture(null);
    }
    Recall recall = leased.computeIfAbsent(region, _ -> new Recall());
    Long answeredAt = recall.answeredAt;
    if (!recall.isAsking
        && (answeredAt == null || environment.nanos() - answeredAt >= PATIENCE.toNanos())) {
      recall.isAsking = true;
      if (recall.failure != null) {
        recall.failure = null;
        recall.outcome = new CompletableFuture<>();
      }
      workers.executeUnlessClosed(() -> ask(region, recall));
    }
    return recall.outcome;
  }

  /** Waits a moment for {@link #recall}, which spares a program the pause after EAGAIN. */
  void awaitRecall(LentRegion region) {
    try {
      var _ = environment.await(recall(region), PATIENCE);
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while another host's writes are awaited", e);
    }
  }

  /** The answer to an operation that has met the lease of somebody else. */
  synchronized FsException refusal(LentRegion region) {
    var _ = recall(region);
    Recall recall = leased.get(region);
    FsException failure = recall == null ? null : recall.failure;
    String buffered = "a host has buffered writes to file " + region.inode();
    return failure == null
        ? new FsException(Errno.EAGAIN, buffered)
        : new FsException(Errno.EIO, buffered + ": " + failure.detail());
  }

  private void ask(LentRegion region, Recall recall) {
    FsException failure = null;
    try {
      Holders others = holders;
      long lease = leaseOf(region);
      if (others != null
          && lease != BufferLease.NONE
          && (lease == BufferLease.VOID || !others.recall(region.inode(), lease))) {
        discard(region, lease, others);
      }
    } catch (FsException e) {
      LOG.debug("The buffer of file {} is not recalled yet: {}", region.inode(), e.getMessage());
      failure = e.errno() == Errno.EIO ? e : null;
    } finally {
      onAnswered(recall, failure);
    }
  }

  private void onAnswered(Recall recall, @Nullable FsException failure) {
    CompletableFuture<Void> outcome;
    synchronized (this) {
      recall.isAsking = false;
      recall.answeredAt = environment.nanos();
      recall.failure = failure;
      outcome = recall.outcome;
    }
    if (failure != null) {
      outcome.complete(null);
    }
  }

  /** The holder may have given the lease back, and forgotten it, while it was being asked. */
  private static void discard(LentRegion region, long lease, Holders others) {
    if (region.slot().bufferLease() != lease
        || !region.changes().replaceBufferLease(lease, BufferLease.VOID)) {
      return;
    }
    region.layoutFence().awaitEarlierOperations();
    region.fence();
    others.markLoss(region.inode());
    var _ = region.changes().replaceBufferLease(BufferLease.VOID, BufferLease.NONE);
  }

  /** A file gets its mark also if nobody uses it. */
  private void recallFromAbsent() {
    List<LentRegion> regions;
    synchronized (this) {
      regions = List.copyOf(leased.keySet());
    }
    Holders others = holders;
    for (LentRegion region : regions) {
      onChanged(region);
      long lease = leaseOf(region);
      try {
        if (others != null
            && lease != BufferLease.NONE
            && !others.isAlive(BufferLease.holderOf(lease))) {
          var _ = recall(region);
        }
      } catch (FsException e) {
        LOG.debug("The writer of file {} is not known: {}", region.inode(), e.getMessage());
      }
    }
  }

  @Override
  public void close() {
    watcher.close();
    workers.closeAndAwait(Duration.ofSeconds(10));
  }
}
