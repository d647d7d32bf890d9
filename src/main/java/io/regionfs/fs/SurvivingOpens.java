package io.regionfs.fs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.data.Regions;
import io.regionfs.model.InodeId;
import io.regionfs.threads.DaemonThreads;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a file open for writing while programs may change it by passthrough without a descriptor
 * that this node knows. A mapping outlives its descriptor, and both outlive the node. As long as
 * the write session lasts, no host gets a lease on the file, other hosts ask this one for size and
 * times, and the memory is kept.
 *
 * <p>The kernel does not report the end of a mapping. So a file is checked at each of its closes,
 * and then after 0.5 ms at first and every second in the end. The first checks come soon, because
 * the kernel may close the backing file some microseconds after RELEASE.
 *
 * <p>Thread-safe. The monitor of a {@link Survivor} is taken before the lock of its inode.
 */
final class SurvivingOpens implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(SurvivingOpens.class);
  private static final long FIRST_MICROS = 500;
  private static final long LONGEST_MICROS = 1_000_000;

  private final Regions regions;
  private final Consumer<OpenInode> release;
  private final ConcurrentHashMap<InodeId, Survivor> survivors = new ConcurrentHashMap<>();
  private final ScheduledThreadPoolExecutor executor =
      new ScheduledThreadPoolExecutor(1, DaemonThreads.named("regionfs-surviving-opens"));

  /**
   * @param release ends one local open for writing
   */
  SurvivingOpens(Regions regions, Consumer<OpenInode> release) {
    this.regions = regions;
    this.release = release;
    executor.setKeepAliveTime(10, TimeUnit.SECONDS);
    executor.allowCoreThreadTimeOut(true);
    executor.setRemoveOnCancelPolicy(true);
  }

  /** Takes over a local open for writing, and ends it when no program uses the file any more. */
  void keep(OpenInode inode) {
    Survivor added = new Survivor(inode);
    while (true) {
      Survivor known = survivors.putIfAbsent(inode.id(), added);
      if (known == null) {
        added.check(FIRST_MICROS);
        return;
      }
      if (known.goesOn()) {
        release.accept(inode); // one open is enough for all mappings
        known.check(FIRST_MICROS);
        return;
      }
    }
  }

  /** Another local open of the inode has ended. It may have been the last user of the file. */
  void closed(OpenInode inode) {
    Survivor known = survivors.get(inode.id());
    if (known != null) {
      known.check(FIRST_MICROS);
    }
  }

  /**
   * For the end of the node, which then ends all opens. Files that programs still use are left
   * unsettled, as by a node that is killed.
   */
  @Override
  public void close() {
    executor.shutdownNow();
    try {
      if (!executor.awaitTermination(10, TimeUnit.SECONDS)) {
        LOG.warn("the close of a file that was mapped still waits for an answer");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    for (Survivor survivor : survivors.values()) {
      if (regions.isUsedByKernel(survivor.inode.id())) {
        survivor.inode.leaveUnsettled();
      }
    }
  }

  /** The one local open that stands for all programs that use the file unseen. */
  private final class Survivor {
    private final OpenInode inode;

    @GuardedBy("this")
    private boolean ended;

    @GuardedBy("this")
    private @Nullable Future<?> next;

    Survivor(OpenInode inode) {
      this.inode = inode;
    }

    /** If true, the check that ends this open is still to come. */
    synchronized boolean goesOn() {
      return !ended;
    }

    /**
     * @param micros until the next check, if the file is still used
     */
    void check(long micros) {
      if (endsNow(micros)) {
        release.accept(inode);
      }
    }

    private synchronized boolean endsNow(long micros) {
      if (ended) {
        return false;
      }
      if (next != null) {
        next.cancel(false);
      }
      if (isUsed()) {
        checkIn(micros);
        return false;
      }
      ended = true;
      survivors.remove(inode.id(), this);
      return true;
    }

    private boolean isUsed() {
      try {
        return inode.hasOtherOpensOr(regions::isUsedByKernel);
      } catch (RuntimeException e) {
        LOG.warn("inode {} stays open for writing for now: {}", inode.id(), e.getMessage(), e);
        return true;
      }
    }

    @GuardedBy("this")
    private void checkIn(long micros) {
      long later = Math.min(LONGEST_MICROS, 2 * micros);
      try {
        next = executor.schedule(() -> check(later), micros, TimeUnit.MICROSECONDS);
      } catch (RejectedExecutionException e) {
        LOG.debug("inode {} is left to the next node", inode.id(), e);
      }
    }
  }
}
