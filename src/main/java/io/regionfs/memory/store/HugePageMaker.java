package io.regionfs.memory.store;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.store.files.Budget;
import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.WeakHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes huge pages in the background, only of ranges that hold memory throughout. So no region gets
 * more memory by this, sparse files stay sparse, and the budget stays correct. A region's turn
 * comes when its memory has not changed from one round to the next. Rounds are made only while
 * memory changes, or may change in a direct region.
 */
final class HugePageMaker implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(HugePageMaker.class);
  private static final Duration ROUND = Duration.ofSeconds(1);
  private static final Duration AFTER_NO_MEMORY = Duration.ofMinutes(1);

  /**
   * The task rests this many times as long as a round took, so that very many regions do not cause
   * a constant load.
   */
  private static final int REST_PER_WORK = 20;

  private final Environment environment;
  private final Budget budget;
  private final Collection<LentRegion> regions;
  private final DeferredTask rounds;
  private volatile Duration pause = ROUND;

  /** Whether the kernel never makes huge pages here. */
  private volatile boolean impossible;

  /** Whether the last round has found a region whose turn may come in the next. */
  private boolean changed;

  /**
   * The progress with each region that holds enough memory for a huge page. Used only by {@link
   * #rounds}, or by the thread of a test.
   */
  private final Map<LentRegion, Progress> progress = new WeakHashMap<>();

  /**
   * Two values of {@link LentRegion#memoryMark}: the one that the last round saw, and the one for
   * which huge pages have been made.
   */
  private static final class Progress {
    private long seen;
    private long done;
  }

  /**
   * @param regions the regions of this host; the collection changes as regions come and go
   */
  HugePageMaker(RegionContext host, Collection<LentRegion> regions) {
    this.environment = host.environment();
    this.budget = host.budget();
    this.regions = regions;
    this.rounds = new DeferredTask(environment, "regionfs-huge-pages", this::work);
  }

  void start() {
    budget.watchBy(() -> rounds.runWithin(pause));
    rounds.runWithin(pause);
  }

  private void work() {
    if (impossible) {
      return;
    }
    try {
      long before = environment.nanos();
      boolean enough = round();
      long restNanos = (environment.nanos() - before) * REST_PER_WORK;
      Duration least = enough ? ROUND : AFTER_NO_MEMORY;
      pause = Duration.ofNanos(Math.max(restNanos, least.toNanos()));
      if (!enough || budget.hasDirectRegions() || changed) {
        rounds.runWithin(pause);
      }
    } catch (InterruptedException e) {
      LOG.debug("no more huge pages are made");
    } catch (FsException e) {
      impossible = true;
      LOG.info("No huge pages are made: {}", e.getMessage());
    }
  }

  /**
   * Looks at each region once.
   *
   * @return false if the machine has no huge page left
   * @throws FsException EINVAL if the kernel never makes huge pages here
   */
  boolean round() throws InterruptedException {
    changed = false;
    for (LentRegion region : regions) {
      if (!look(region)) {
        return false;
      }
    }
    return true;
  }

  private boolean look(LentRegion region) throws InterruptedException {
    try {
      long mark = region.memoryMark();
      if (mark == LentRegion.NOTHING_HUGE) {
        return true;
      }
      Progress of = progress.computeIfAbsent(region, any -> new Progress());
      if (mark != of.seen) {
        of.seen = mark;
        changed = true;
      } else if (mark != of.done) {
        collapse(region);
        of.done = mark;
      }
      return true;
    } catch (FsException e) {
      if (e.errno() == Errno.EINVAL) {
        throw e;
      }
      // EIO: the region was removed meanwhile.
      return e.errno() != Errno.ENOMEM;
    }
  }

  private void collapse(LentRegion region) throws InterruptedException {
    for (long at = region.collapseNext(0); at >= 0; at = region.collapseNext(at)) {
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
    }
  }

  @Override
  public void close() {
    rounds.close();
  }
}
