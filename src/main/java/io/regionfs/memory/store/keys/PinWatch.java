package io.regionfs.memory.store.keys;

import io.regionfs.base.posix.memory.PageFrames;
import io.regionfs.base.threads.DeferredTask;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.store.files.Budget;
import io.regionfs.net.verbs.Fabric;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Notices when a device has pinned pages that no longer belong to their file. A program that maps a
 * direct region can free pages with madvise(MADV_REMOVE). That call goes to the tmpfs file, and the
 * kernel tells neither this process nor the device. Other hosts would go on reading and writing the
 * old pages.
 *
 * <p>So the pages of such exposures are compared with those that were pinned, from the first pin on
 * and while any region is direct. Safe for use by many threads.
 */
final class PinWatch implements AutoCloseable {
  private static final long LEAST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long LONGEST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** The check rests this many times as long as it has worked. */
  private static final int REST = 50;

  private final Environment environment;
  private final Budget budget;
  private final Runnable check;
  private final DeferredTask checks;
  private volatile Duration pause = Duration.ofNanos(LEAST_PAUSE_NANOS);

  /** Null until the first pin. */
  private volatile @Nullable PageFrames frames;

  /**
   * @param check closes the exposures whose pages were replaced
   */
  PinWatch(Environment environment, Budget budget, Runnable check) {
    this.environment = environment;
    this.budget = budget;
    this.check = check;
    this.checks = new DeferredTask(environment, "regionfs-pin-watch", this::run);
  }

  /**
   * Notes the pages of memory that was just pinned. Returns the test of whether any of them has
   * left the file since. The memory must be mapped whenever that test runs.
   *
   * @param isDirect whether programs can free pages now
   */
  BooleanSupplier watch(List<Fabric.PageRange> ranges, BooleanSupplier isDirect) {
    PageFrames pages = start();
    long pinned = fingerprint(pages, ranges);
    return () ->
        isDirect.getAsBoolean()
            && (pinned == PageFrames.INCOMPLETE || fingerprint(pages, ranges) != pinned);
  }

  private static long fingerprint(PageFrames pages, List<Fabric.PageRange> ranges) {
    long all = 0;
    for (Fabric.PageRange range : ranges) {
      long one = pages.fingerprint(range.address(), range.length());
      if (one == PageFrames.INCOMPLETE) {
        return one;
      }
      all = 31 * all + one;
    }
    return all;
  }

  private synchronized PageFrames start() {
    if (frames == null) {
      frames = new PageFrames();
      budget.watchBy(this::requestCheck);
      requestCheck();
    }
    return frames;
  }

  private void requestCheck() {
    if (budget.hasDirectRegions()) {
      checks.runWithin(pause);
    }
  }

  private void run() {
    long start = environment.nanos();
    check.run();
    long rest = Math.min(LONGEST_PAUSE_NANOS, REST * (environment.nanos() - start));
    pause = Duration.ofNanos(Math.max(LEAST_PAUSE_NANOS, rest));
    requestCheck();
  }

  @Override
  public void close() {
    checks.close();
    PageFrames pages = frames;
    if (pages != null) {
      pages.close();
    }
  }
}
