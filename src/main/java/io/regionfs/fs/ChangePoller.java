package io.regionfs.fs;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.fs.inodes.OpenInodes;
import io.regionfs.fs.options.Coherence;
import io.regionfs.fs.pages.InodePages;
import io.regionfs.fs.pages.PageUpdate;
import io.regionfs.fs.pages.PageUpdate.Unlogged;
import io.regionfs.fs.pages.PageUpdate.When;
import io.regionfs.memory.Region;
import io.regionfs.metadata.Metadata;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings other hosts' changes into the pages that the kernel uses without asking: those of
 * mappings, and those of sendfile(2) and splice(2).
 *
 * <p>While the kernel keeps pages of a file without a lease, a thread reads the file's size and
 * times at {@linkplain PagePauses intervals}, one-sided. If they have changed, it runs a {@link
 * PageUpdate}. A large mapping gets its first one early, also under a lease, because the first
 * update otherwise compares all pages.
 *
 * <p>Size and times do not show stores by passthrough at the home. With {@link Coherence#NOTIFY},
 * such a file counts as changed at every poll. Thread-safe, without locks.
 */
final class ChangePoller implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ChangePoller.class);

  /** Time until a home that did not answer is asked again. */
  private static final Duration PAUSE = Duration.ofSeconds(1);

  private static final int THREADS = 16;

  private final Metadata metadata;
  private final PageUpdate update;
  private final OpenInodes inodes;
  private final Coherence coherence;
  private final Predicate<InodeId> isCurrent;
  private final Predicate<InodeId> isMapped;
  private final Map<InodePages, Watched> watched = new ConcurrentHashMap<>();
  private final Workers workers;
  private final SharedRuns<InodePages> updates;
  private volatile Consumer<InodePages> polled = pages -> {};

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
   * @param isMapped see {@link FileSystem.ForgetListener#isMapped}
   */
  ChangePoller(
      Environment environment,
      Metadata metadata,
      PageUpdate update,
      OpenInodes inodes,
      Coherence coherence,
      Predicate<InodeId> isCurrent,
      Predicate<InodeId> isMapped) {
    this.isMapped = isMapped;
    this.metadata = metadata;
    this.update = update;
    this.inodes = inodes;
    this.coherence = coherence;
    this.isCurrent = isCurrent;
    this.workers = new Workers(environment, "page-watch", THREADS);
    this.updates = new SharedRuns<>(environment, Duration.ofSeconds(10));
  }

  /**
   * The listener hears of each poll that another host has answered, while others may write the
   * file. It must not wait.
   */
  void onPolled(Consumer<InodePages> listener) {
    polled = listener;
  }

  /** The kernel is about to get pages of this file. */
  void onGiven(InodePages pages) {
    if (!watched.containsKey(pages) && (mayChange(pages.inode()) || needsFirstUpdate(pages))) {
      onUnleased(pages);
    }
  }

  private boolean needsFirstUpdate(InodePages pages) {
    return !pages.wasUpdated()
        && followsMany(pages)
        && isMapped.test(pages.inode())
        && inodes.isAttached(pages.inode());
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
            (known, _) -> {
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

  /** See {@link KeptPages#areFollowed}. */
  boolean followsMany(InodePages pages) {
    return coherence == Coherence.OPEN && pages.areMany();
  }

  /** See {@link KeptPages#tryFollowTimes}. */
  boolean tryUpdateNow(InodePages pages) {
    boolean watching = pages.mayBeKept() && isWatching(pages);
    boolean followed =
        pages.wasUpdated() ? watching || followsMany(pages) : watching && followsMany(pages);
    if (followed) {
      updates.run(
          pages,
          () -> {
            var _ = update(pages, When.CHANGED);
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
    if (!inodes.isOpen(inode)) { // the next open drops the pages, or updates them
      watched.remove(one.pages);
      if (inodes.isOpen(inode)) {
        onUnleased(one.pages);
      }
      return;
    }
    Duration pause = PAUSE;
    try {
      one.recalled = false;
      boolean last = !mayChange(inode);
      boolean needed =
          (one.pages.mayBeKept() && !isCurrent.test(inode)) || needsFirstUpdate(one.pages);
      long workNanos = needed ? update(one.pages, When.POLLED) : 0;
      if ((!needed || (last && !one.pages.isSettling())) && tryEnd(one)) {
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
  private long update(InodePages pages, When when) {
    try (var hold = inodes.pin(pages.inode())) {
      if (hold == null) {
        // The pages came without the region, as those of a small file do.
        pages.drop();
        return 0;
      }
      Region region = hold.inode().region();
      long workNanos = update(pages, region, when);
      if (when == When.POLLED && region.needsTransfers() && mayChange(pages.inode())) {
        polled.accept(pages);
      }
      return workNanos;
    }
  }

  private long update(InodePages pages, Region region, When when) {
    if (!pages.wasUpdated() && isCurrent.test(pages.inode())) {
      update.begin(pages, region, () -> isCurrent.test(pages.inode()));
      if (pages.wasUpdated()) {
        return 0;
      }
    }
    if (coherence != Coherence.NOTIFY) {
      return update.run(pages, region, when, Unlogged.COMPARE);
    }
    boolean unseen = when == When.POLLED && region.isPassedThroughAtHome();
    return update.run(pages, region, unseen ? When.ALWAYS : when, Unlogged.DROP);
  }

  @Override
  public void close() {
    workers.closeAndAwait(Duration.ofSeconds(10));
  }
}
