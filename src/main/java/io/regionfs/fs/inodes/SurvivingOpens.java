package io.regionfs.fs.inodes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.memory.Regions;
import java.time.Duration;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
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
 * <p>Thread-safe. The lock of a {@link Survivor} is taken before that of its inode.
 */
final class SurvivingOpens implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(SurvivingOpens.class);
  private static final long FIRST_MICROS = 500;
  private static final long LONGEST_MICROS = 1_000_000;

  private final Environment environment;
  private final Regions regions;
  private final Consumer<OpenInode> release;
  private final ConcurrentHashMap<InodeId, Survivor> survivors = new ConcurrentHashMap<>();
  private final Workers workers;

  /**
   * @param release ends one local open for writing
   */
  SurvivingOpens(Environment environment, Regions regions, Consumer<OpenInode> release) {
    this.environment = environment;
    this.regions = regions;
    this.release = release;
    this.workers = new Workers(environment, "regionfs-surviving-opens", 1);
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
    workers.closeAndAwait(Duration.ofSeconds(10));
    for (Survivor survivor : survivors.values()) {
      if (regions.isUsedByKernel(survivor.inode.id())) {
        survivor.inode.leaveUnsettled();
      }
    }
  }

  /** The one local open that stands for all programs that use the file unseen. */
  private final class Survivor {
    private final OpenInode inode;
    private final Lock lock = environment.newLock();

    @GuardedBy("lock")
    private boolean ended;

    @GuardedBy("lock")
    private Environment.@Nullable Timer next;

    Survivor(OpenInode inode) {
      this.inode = inode;
    }

    /** If true, the check that ends this open is still to come. */
    boolean goesOn() {
      lock.lock();
      try {
        return !ended;
      } finally {
        lock.unlock();
      }
    }

    /**
     * @param micros until the next check, if the file is still used
     */
    void check(long micros) {
      lock.lock();
      try {
        if (ended) {
          return;
        }
        if (next != null) {
          next.cancel();
        }
        if (isUsed()) {
          long later = Math.min(LONGEST_MICROS, 2 * micros);
          next = workers.schedule(Duration.ofNanos(1000 * micros), () -> check(later));
          return;
        }
        ended = true;
        survivors.remove(inode.id(), this);
      } finally {
        lock.unlock();
      }
      release.accept(inode);
    }

    private boolean isUsed() {
      try {
        return inode.hasOtherOpensOr(regions::isUsedByKernel);
      } catch (RuntimeException e) {
        LOG.warn("inode {} stays open for writing for now: {}", inode.id(), e.getMessage(), e);
        return true;
      }
    }
  }
}
