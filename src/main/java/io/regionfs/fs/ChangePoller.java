package io.regionfs.fs;

import io.regionfs.data.Region;
import io.regionfs.data.Regions;
import io.regionfs.data.TransferBuffer;
import io.regionfs.fs.pages.InodePages;
import io.regionfs.meta.Metadata;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.RegionStat;
import io.regionfs.threads.Environment;
import io.regionfs.threads.Workers;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings other hosts' changes into the pages that the kernel uses without asking: those of
 * mappings, and those of sendfile(2) and splice(2).
 *
 * <p>While the kernel keeps pages of a file without a lease, a thread reads the file's size and
 * times at {@linkplain PagePauses intervals}, one-sided. If they have changed, the kernel drops the
 * outdated pages: after mere appends, only the last one.
 *
 * <p>Size and times do not show stores by passthrough at the home. With {@link Coherence#NOTIFY},
 * such a file counts as changed at every poll. Thread-safe, without locks.
 */
final class ChangePoller implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ChangePoller.class);

  /** Time until a home that did not answer is asked again. */
  private static final Duration PAUSE = Duration.ofSeconds(1);

  /** About what it costs a program to fetch dropped pages again. */
  private static final long FAULT_NANOS_PER_BYTE = 1;

  private static final int COMPARED_BYTES = 256 << 10;
  private static final int THREADS = 16;

  private final Environment environment;
  private final Metadata metadata;
  private final Regions regions;
  private final OpenInodes inodes;
  private final Coherence coherence;
  private final Predicate<InodeId> isCurrent;
  private final Map<InodePages, Watched> watched = new ConcurrentHashMap<>();
  private final Workers workers;

  /** Used by one task at a time, except for {@link #recalled}. */
  private static final class Watched {
    final InodePages pages;

    /**
     * Whether the next poll looks for outdated pages in any case. A write just after another one
     * may not show in the times, and a READ in progress may bring old bytes.
     */
    boolean unsure;

    /** Whether a lease has ended since the poll began. */
    volatile boolean recalled;

    Watched(InodePages pages) {
      this.pages = pages;
    }
  }

  /**
   * @param isCurrent see {@link FileSystem.ForgetListener#hasCurrentPages}
   */
  ChangePoller(
      Environment environment,
      Metadata metadata,
      Regions regions,
      OpenInodes inodes,
      Coherence coherence,
      Predicate<InodeId> isCurrent) {
    this.environment = environment;
    this.metadata = metadata;
    this.regions = regions;
    this.inodes = inodes;
    this.coherence = coherence;
    this.isCurrent = isCurrent;
    this.workers = new Workers(environment, "page-watch", THREADS);
  }

  /** The kernel is about to get pages of this file. */
  void onGiven(InodePages pages) {
    if (!watched.containsKey(pages) && mayChange(pages.inode())) {
      onUnleased(pages);
    }
  }

  /** Other hosts may change the file from now on. Does not wait. */
  void onUnleased(InodePages pages) {
    if (coherence == Coherence.NONE || !pages.mayBeKept()) {
      return;
    }
    Watched made = new Watched(pages);
    Watched now =
        watched.merge(
            pages,
            made,
            (known, unused) -> {
              known.recalled = true;
              return known;
            });
    if (now == made) {
      workers.schedule(PagePauses.SHORTEST, () -> poll(made));
    }
  }

  /** False if the pages have all that other hosts wrote before the current lease. */
  boolean isWatching(InodePages pages) {
    return watched.containsKey(pages);
  }

  /** See {@link FileSystem#isOnlyAppendedTo}. */
  boolean isOnlyAppendedTo(InodePages pages) {
    InodePages.Update last = pages.lastUpdate();
    if (last == null || !last.settled() || !pages.mayBeKept() || !isWatching(pages)) {
      return false;
    }
    try (var hold = inodes.pin(pages.inode())) {
      return hold != null && hold.inode().region().appendRun() == last.run();
    }
  }

  /** Memory that a program lends also changes under a lease. */
  private boolean mayChange(InodeId inode) {
    return metadata.leasedNanos(inode) == 0
        || (coherence == Coherence.NOTIFY && !isCurrent.test(inode));
  }

  private void poll(Watched one) {
    InodeId inode = one.pages.inode();
    if (inodes.pages(inode) != one.pages) {
      watched.remove(one.pages);
      return;
    }
    Duration pause = PAUSE;
    try {
      one.recalled = false;
      boolean last = !mayChange(inode);
      boolean needed = one.pages.mayBeKept() && !isCurrent.test(inode);
      long workNanos = needed ? update(one) : 0;
      if ((!needed || (last && !one.unsure)) && tryEnd(one)) {
        return;
      }
      pause =
          coherence == Coherence.NOTIFY
              ? PagePauses.SHORTEST
              : PagePauses.after(workNanos, watched.size());
    } catch (FsException e) {
      LOG.debug("whether inode {} has changed is not known: {}", inode, e.getMessage());
    } catch (RuntimeException e) {
      LOG.error("pages of inode {} are not kept up to date", inode, e);
    }
    workers.schedule(pause, () -> poll(one));
  }

  private boolean tryEnd(Watched one) {
    boolean ended =
        watched.computeIfPresent(one.pages, (pages, same) -> one.recalled ? one : null) == null;
    if (ended) {
      onGiven(one.pages); // the kernel may just have got some
    }
    return ended;
  }

  /** Returns what the update costs, in nanoseconds. */
  private long update(Watched one) {
    try (var hold = inodes.pin(one.pages.inode())) {
      if (hold == null) {
        // The pages came without the region, as those of a small file do.
        one.pages.drop(0, Long.MAX_VALUE);
        return 0;
      }
      Region region = hold.inode().region();
      RegionStat now = region.stat();
      InodePages.Update last = one.pages.lastUpdate();
      boolean changed =
          last == null
              || !now.equals(last.file())
              || (coherence == Coherence.NOTIFY && region.isPassedThroughAtHome());
      if (!changed && !one.unsure) {
        return 0;
      }
      boolean reading = one.pages.isBeingFilled() && one.pages.hasAllTwins();
      long run = region.appendRun();
      boolean sameRun = last != null && run == last.run() && run != Region.NO_RUN;
      if (last != null && sameRun && last.settled()) {
        one.pages.drop(last.file().size(), Long.MAX_VALUE);
        one.pages.onUpdated(new InodePages.Update(now, run, true));
        one.unsure = changed;
        return 0;
      }
      long workNanos = dropOutdated(one.pages, region);
      one.pages.onUpdated(new InodePages.Update(now, run, sameRun && !reading));
      one.unsure = changed || reading;
      return workNanos;
    }
  }

  private long dropOutdated(InodePages pages, Region region) {
    long start = environment.nanos();
    long droppedBytes;
    if (pages.hasAllTwins() && coherence != Coherence.NOTIFY) {
      try (TransferBuffer buffer = regions.newBuffer(COMPARED_BYTES)) {
        droppedBytes = pages.dropChanged(region, buffer);
      }
    } else {
      droppedBytes = pages.keptBytes();
      pages.drop(0, Long.MAX_VALUE);
    }
    return environment.nanos() - start + droppedBytes * FAULT_NANOS_PER_BYTE;
  }

  @Override
  public void close() {
    workers.closeAndAwait(Duration.ofSeconds(10));
  }
}
