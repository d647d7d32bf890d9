package io.regionfs.fs;

import io.regionfs.data.Changes;
import io.regionfs.data.Changes.Range;
import io.regionfs.data.Region;
import io.regionfs.data.Regions;
import io.regionfs.fs.pages.InodePages;
import io.regionfs.fs.pages.InodePages.Doubt;
import io.regionfs.fs.pages.InodePages.Update;
import io.regionfs.fs.pages.OutdatedPages;
import io.regionfs.meta.Metadata;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.RegionStat;
import io.regionfs.threads.Environment;
import io.regionfs.threads.Workers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings other hosts' changes into the pages that the kernel uses without asking: those of
 * mappings, and those of sendfile(2) and splice(2).
 *
 * <p>While the kernel keeps pages of a file without a lease, a thread reads the file's size and
 * times at {@linkplain PagePauses intervals}, one-sided. If they have changed, the kernel drops the
 * {@link OutdatedPages}. These are looked for in the ranges that the home has written, or
 * everywhere after a change that the home does not know.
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

  /** By then the one-sided writes have ended that share the times of an earlier one. */
  private static final long DOUBT_NANOS = PagePauses.SHORTEST.toNanos() / 2;

  /** Fewer pages are read again sooner than they are compared. */
  private static final long MANY_BYTES = 1 << 20;

  private static final int THREADS = 16;

  private final Environment environment;
  private final Metadata metadata;
  private final Regions regions;
  private final OpenInodes inodes;
  private final Coherence coherence;
  private final Predicate<InodeId> isCurrent;
  private final Map<InodePages, Watched> watched = new ConcurrentHashMap<>();
  private final Workers workers;
  private final SharedRuns<InodePages> updates;

  /** Used by one task at a time, except for {@link #recalled}. */
  private static final class Watched {
    final InodePages pages;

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
    this.updates = new SharedRuns<>(environment, Duration.ofSeconds(10));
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

  /** See {@link FileSystem#followsManyPages}. */
  boolean followsMany(InodePages pages) {
    return coherence == Coherence.OPEN && pages.mayBeKept() && pages.keptBytes() >= MANY_BYTES;
  }

  /** See {@link FileSystem#tryDropOutdatedPages}. */
  boolean tryUpdateNow(InodePages pages) {
    boolean watching = pages.mayBeKept() && isWatching(pages);
    boolean followed =
        pages.lastUpdate() == null
            ? watching && followsMany(pages)
            : watching || followsMany(pages);
    if (followed) {
      updates.run(
          pages,
          () -> {
            long unused = update(pages, false);
          });
    }
    return followed;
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
      long workNanos = needed ? update(one.pages, true) : 0;
      if ((!needed || (last && doubtsOf(one.pages.lastUpdate()).isEmpty())) && tryEnd(one)) {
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

  private static List<Doubt> doubtsOf(@Nullable Update update) {
    return update == null ? List.of() : update.doubts();
  }

  /**
   * Returns what the update costs, in nanoseconds. If two run at once, either result is true.
   *
   * @param polls false: only a change of the size or the times counts
   */
  private long update(InodePages pages, boolean polls) {
    try (var hold = inodes.pin(pages.inode())) {
      if (hold == null) {
        // The pages came without the region, as those of a small file do.
        pages.drop(0, Long.MAX_VALUE);
        return 0;
      }
      Region region = hold.inode().region();
      Update last = pages.lastUpdate();
      List<RegionStat> now = region.statOfEachPart();
      boolean changed =
          last == null
              || !now.equals(last.parts())
              || (polls && coherence == Coherence.NOTIFY && region.isPassedThroughAtHome());
      List<Doubt> doubts = new ArrayList<>();
      Set<Range> ranges = new LinkedHashSet<>();
      for (Doubt doubt : doubtsOf(last)) {
        boolean unused =
            environment.nanos() - doubt.noticedNanos() < DOUBT_NANOS
                ? doubts.add(doubt)
                : ranges.add(doubt.range());
      }
      if (!changed && (!polls || ranges.isEmpty())) {
        return 0;
      }
      List<Long> version = last == null ? List.of() : last.version();
      if (changed) {
        Changes changes = region.changesSince(version);
        version = changes.version();
        for (Range range : Objects.requireNonNullElse(changes.ranges(), List.of(Range.ALL))) {
          ranges.add(range);
          doubts.add(new Doubt(range, environment.nanos()));
        }
      }
      for (Range write : pages.writesInProgress(ranges)) {
        doubts.add(new Doubt(write, environment.nanos()));
      }
      Update next = new Update(now, version, doubts);
      if (last != null && last.size() != next.size()) {
        pages.dropStale(List.of(new Range(Math.min(last.size(), next.size()), Long.MAX_VALUE)));
      }
      long workNanos = dropOutdated(pages, region, ranges);
      pages.onUpdated(next);
      return workNanos;
    }
  }

  private long dropOutdated(InodePages pages, Region region, Set<Range> ranges) {
    if (coherence == Coherence.NOTIFY && !ranges.isEmpty()) {
      pages.dropStale(List.of(Range.ALL));
      return 0;
    }
    long start = environment.nanos();
    long droppedBytes = 0;
    for (Range range : ranges.contains(Range.ALL) ? Set.of(Range.ALL) : ranges) {
      droppedBytes += OutdatedPages.drop(pages, range, region, regions);
    }
    return environment.nanos() - start + droppedBytes * FAULT_NANOS_PER_BYTE;
  }

  @Override
  public void close() {
    workers.closeAndAwait(Duration.ofSeconds(10));
  }
}
