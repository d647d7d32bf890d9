package io.regionfs.fs;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.fs.FileSystem.ForgetListener;
import io.regionfs.fs.inodes.OpenInodes;
import io.regionfs.fs.options.Coherence;
import io.regionfs.fs.pages.InodePages;
import io.regionfs.fs.pages.PageUpdate;
import io.regionfs.fs.pages.PageUpdate.Unlogged;
import io.regionfs.fs.pages.PageUpdate.When;
import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import io.regionfs.memory.WrittenRanges.Range;
import io.regionfs.metadata.Metadata;
import java.time.Duration;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the kernel's pages of open files coherent with other hosts: at locks, refreshes, opens and
 * reads, and through the {@link ChangePoller} in between. All of them run a {@link PageUpdate}. If
 * that fails, or the pages are few, the kernel drops them all. Thread-safe.
 */
final class PageCoherence implements KeptPages, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PageCoherence.class);

  /** A file's first write-back costs more than a drop, so it is for files with many locks. */
  private static final int LOCKS_THAT_DROP = 4;

  private final Metadata metadata;
  private final OpenInodes inodes;
  private final NodeId self;
  private final Coherence coherence;
  private final PageUpdate update;
  private final ChangePoller poller;
  private final SharedRuns<InodePages> updates;
  private volatile @Nullable ForgetListener kernel;

  @SuppressWarnings("MustBeClosedChecker") // OutdatedPages closes the buffers
  PageCoherence(
      Environment environment,
      Metadata metadata,
      Regions regions,
      OpenInodes inodes,
      NodeId self,
      Coherence coherence) {
    this.metadata = metadata;
    this.inodes = inodes;
    this.self = self;
    this.coherence = coherence;
    this.update = new PageUpdate(environment::nanos, regions::newBuffer);
    this.poller =
        new ChangePoller(
            environment, metadata, update, inodes, coherence, this::areCurrent, this::isMapped);
    this.updates = new SharedRuns<>(environment, Duration.ofSeconds(10));
  }

  /** To be called before the kernel gets any page. */
  void kernel(ForgetListener listener) {
    kernel = listener;
  }

  ChangePoller poller() {
    return poller;
  }

  private boolean areCurrent(InodeId inode) {
    ForgetListener listener = kernel;
    return listener != null && listener.hasCurrentPages(inode);
  }

  private boolean isMapped(InodeId inode) {
    ForgetListener listener = kernel;
    return listener != null && listener.isMapped(inode);
  }

  @Override
  public void onMayBeZeroed(InodeId inode, long from, long to) {
    InodePages pages = inodes.pages(inode);
    if (pages != null) {
      pages.mayBeZeroed(from, to);
    }
  }

  @Override
  public Runnable onDroppingAll(InodeId inode) {
    InodePages pages = inodes.pages(inode);
    long before = pages == null ? 0 : pages.onDroppingAll();
    return pages == null ? () -> {} : () -> pages.onUnrecordedDropped(before);
  }

  @Override
  public void onEarlierKept(InodeId inode, long size) {
    InodePages pages = size > InodePages.FEW_BYTES ? inodes.pages(inode) : null;
    if (pages != null) {
      pages.onEarlierKept(size);
    }
  }

  @Override
  public boolean areFollowed(InodeId inode) {
    InodePages pages = inodes.pages(inode);
    return pages != null && poller.followsMany(pages);
  }

  @Override
  public ExtentSet cached(InodeId inode) {
    InodePages pages = inodes.pages(inode);
    return pages == null ? new ExtentSet() : pages.recorded();
  }

  @Override
  public boolean tryFollowTimes(InodeId inode) {
    InodePages pages = inodes.pages(inode);
    return pages != null && poller.tryUpdateNow(pages);
  }

  @Override
  public boolean tryUpdate(InodeId inode) {
    return tryWithRegion(
        inode, (pages, region) -> updates.run(pages, () -> run(pages, region, Unlogged.COMPARE)));
  }

  @Override
  public boolean tryUpdateByLog(InodeId inode) {
    return tryWithRegion(inode, (pages, region) -> run(pages, region, Unlogged.DROP));
  }

  @Override
  public boolean tryUpdateToStore(InodeId inode, ExtentSet cached) {
    return tryWithRegion(
        inode,
        (pages, region) -> {
          if (pages.mayBeKept() && pages.areAllRecorded()) {
            run(pages, region, Unlogged.COMPARE);
          } else {
            update.runToStore(pages, region, cached);
          }
        });
  }

  private void run(InodePages pages, Region region, Unlogged unlogged) {
    var _ = update.run(pages, region, When.ALWAYS, unlogged);
  }

  private boolean tryWithRegion(InodeId inode, BiConsumer<InodePages, Region> work) {
    try (var hold = inodes.pin(inode)) {
      if (hold == null || hold.inode().sealed() != null) {
        return false;
      }
      work.accept(hold.inode().pages(), hold.inode().region());
      poller.onGiven(hold.inode().pages()); // they may be from an earlier open
      return true;
    } catch (FsException e) {
      LOG.debug("All pages of inode {} count as outdated: {}", inode, e.getMessage());
      return false;
    }
  }

  /**
   * Refreshes mappings when a lock is taken or released. Then the owner of a lock sees what others
   * wrote under the lock before, and others see what the owner stored. This refreshes the whole
   * file, because a lock may protect data anywhere in it.
   *
   * @param dropsAll see {@link FileLocks.PageRefresh}
   */
  void atLock(InodeId inode, boolean dropsAll) {
    refreshAtLock(inode, dropsAll, InodePages::writeBack);
  }

  /** The half of {@link #atLock} after which this host sees what others have stored. */
  void acquire(InodeId inode) {
    refreshAtLock(inode, false, pages -> {});
  }

  /**
   * @param release runs unless all pages are dropped, which writes them back anyway
   */
  private void refreshAtLock(InodeId inode, boolean dropsAll, Consumer<InodePages> release) {
    InodePages pages = inodes.pages(inode);
    ForgetListener listener = kernel;
    if (pages == null || listener == null || (!dropsAll && staysAtLock(pages, listener))) {
      return;
    }
    boolean mapped = pages.areMany() && listener.isMapped(inode);
    if (!dropsAll && areCurrent(inode) && (mapped || pages.countLock() > LOCKS_THAT_DROP)) {
      release.accept(pages);
    } else if (!dropsAll && mapped) {
      release.accept(pages);
      updateOrDrop(pages, listener);
    } else {
      pages.drop();
    }
  }

  /** The half of {@link #atLock} after which others see what this host has stored. */
  void release(InodeId inode) {
    InodePages pages = inodes.pages(inode);
    ForgetListener listener = kernel;
    if (pages == null || listener == null || !pages.mayBeDirty() || staysAtLock(pages, listener)) {
      return;
    }
    if (pages.areMany()) {
      pages.writeBack();
    } else {
      pages.drop();
    }
  }

  private boolean staysAtLock(InodePages pages, ForgetListener listener) {
    return coherence == Coherence.NONE
        // Without a lease, the drop is also for the size.
        || (!pages.mayBeKept() && metadata.leasedNanos(pages.inode()) > 0)
        || tryDeferWriteBack(pages)
        || !listener.needsRefresh(pages.inode());
  }

  /**
   * Locks leave the pages of a file alone that no other host has open or stores. Such a host must
   * attach the region before it reads, and that waits for the write-back.
   */
  private boolean tryDeferWriteBack(InodePages pages) {
    if (!pages.isWritable() || !metadata.isDelegated(pages.inode())) {
      return false;
    }
    Attributes file = metadata.leasedAttributes(pages.inode());
    return file != null
        && file.home().equals(self)
        && file.layout().wanted() == 1
        && !file.layout().hasSeveralParts()
        && !poller.isWatching(pages)
        && pages.tryDeferWriteBack();
  }

  /** See {@link RegionFileSystem#refresh}. */
  void refresh(InodeId inode) {
    InodePages pages = inodes.pages(inode);
    ForgetListener listener = kernel;
    if (pages == null || listener == null) {
      return;
    }
    if (pages.areMany()) {
      pages.writeBack(Range.ALL); // setxattr(2) holds the lock of the inode
      updateOrDrop(pages, listener);
    } else {
      pages.drop();
    }
  }

  private void updateOrDrop(InodePages pages, ForgetListener listener) {
    if (tryUpdate(pages.inode())) {
      listener.dropAttributes(pages.inode());
    } else {
      pages.drop();
    }
  }

  @Override
  public void close() {
    poller.close();
  }
}
