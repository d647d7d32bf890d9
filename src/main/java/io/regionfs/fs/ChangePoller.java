package io.regionfs.fs;

import io.regionfs.data.Region;
import io.regionfs.fs.pages.InodePages;
import io.regionfs.fs.pages.TwinEvictor;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.RegionStat;
import io.regionfs.threads.Environment;
import io.regionfs.threads.Workers;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps mappings of files up to date while others change the files ({@link Coherence#NOTIFY}).
 *
 * <p>While the kernel keeps pages of a file, a thread reads the file's size and times from its home
 * every {@link #TICK}, one-sided. If they have changed, the kernel drops the pages.
 *
 * <p>If the home passes the file through to its kernel, its size and times do not show stores
 * through mappings there. The pages of such a file are dropped at every tick.
 */
final class ChangePoller implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ChangePoller.class);
  static final Duration TICK = Duration.ofMillis(20);

  /**
   * A file is no longer polled after this many ticks without pages in the kernel. Polling begins
   * again when the kernel gets pages.
   */
  private static final int IDLE_TICKS = 50;

  /** Time until a home that did not answer is asked again. */
  private static final Duration PAUSE = Duration.ofSeconds(1);

  private static final int THREADS = 4;

  private final OpenInodes inodes;
  private final TwinEvictor evictor;
  private final Predicate<InodeId> needsRefresh;
  private final Map<InodeId, Watched> watched = new ConcurrentHashMap<>();
  private final Workers workers;

  /** Used by one task at a time. */
  private static final class Watched {
    final InodePages pages;
    @Nullable RegionStat seen;

    /**
     * Whether the file had changed at the last tick. Its pages are then dropped once more, because
     * another write at the same time may not show in the times.
     */
    boolean changed;

    int idle;

    Watched(InodePages pages) {
      this.pages = pages;
    }
  }

  /**
   * The caller closes the inodes and the evictor.
   *
   * @param needsRefresh see {@link FileSystem.ForgetListener#needsRefresh}
   */
  ChangePoller(
      Environment environment,
      OpenInodes inodes,
      TwinEvictor evictor,
      Predicate<InodeId> needsRefresh) {
    this.needsRefresh = needsRefresh;
    this.inodes = inodes;
    this.evictor = evictor;
    this.workers = new Workers(environment, "page-watch", THREADS);
  }

  /** The kernel is about to get pages of this file: polls the file from now on. */
  void given(InodePages pages) {
    Watched known = watched.get(pages.inode());
    if (known == null || known.pages != pages) {
      Watched made = new Watched(pages);
      watched.put(pages.inode(), made);
      workers.schedule(TICK, () -> look(made));
    }
  }

  private void look(Watched one) {
    InodeId inode = one.pages.inode();
    if (inodes.pages(inode) != one.pages || watched.get(inode) != one) {
      watched.remove(inode, one);
      return;
    }
    if (!one.pages.mayBeKept() && ++one.idle > IDLE_TICKS) {
      watched.remove(inode, one);
      if (one.pages.mayBeKept()) {
        given(one.pages); // the kernel has just got some
      }
      return;
    }
    Duration pause = TICK;
    try {
      if (one.pages.mayBeKept()) {
        one.idle = 0;
        if (needsRefresh.test(inode)) {
          compare(one);
        }
      }
    } catch (FsException e) {
      LOG.debug("whether inode {} has changed is not known: {}", inode, e.getMessage());
      pause = PAUSE;
      if (e.errno() == Errno.EINTR) {
        return; // the mount ends
      }
    } catch (RuntimeException e) {
      LOG.error("pages of inode {} are not kept up to date", inode, e);
      pause = PAUSE;
    }
    workers.schedule(pause, () -> look(one));
  }

  private void compare(Watched one) {
    try (var hold = inodes.pin(one.pages.inode())) {
      if (hold == null) {
        // The pages came without the region, as those of a small file do. The next read attaches
        // it.
        evictor.drop(one.pages);
        return;
      }
      Region region = hold.inode().region();
      RegionStat now = region.stat();
      boolean changed = region.isPassedThroughAtHome() || !now.equals(one.seen);
      one.seen = now;
      if (changed || one.changed) {
        evictor.drop(one.pages);
      }
      one.changed = changed;
    }
  }

  @Override
  public void close() {
    workers.closeAndAwait(Duration.ofSeconds(10));
  }
}
