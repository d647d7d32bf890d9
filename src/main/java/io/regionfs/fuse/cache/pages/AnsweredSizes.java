package io.regionfs.fuse.cache.pages;

import io.regionfs.fs.OpenFile;
import io.regionfs.fuse.cache.notices.PageInvalidator;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.RegionStat;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prepares the kernel's pages of a file for an answer that has its size ({@link KernelSize}).
 * Thread-safe.
 */
public final class AnsweredSizes {
  private static final Logger LOG = LoggerFactory.getLogger(AnsweredSizes.class);

  private final CachedFiles files;
  private final PageInvalidator kernel;
  private final SizeGrowth growth;
  private final ImposedAttributes imposed;
  private final Revalidation revalidation;

  /** By inode: the requests in {@link #whileChanging}. */
  private final Map<InodeId, Integer> changes = new ConcurrentHashMap<>();

  AnsweredSizes(
      CachedFiles files,
      PageInvalidator kernel,
      SizeGrowth growth,
      ImposedAttributes imposed,
      Revalidation revalidation) {
    this.files = files;
    this.kernel = kernel;
    this.growth = growth;
    this.imposed = imposed;
    this.revalidation = revalidation;
  }

  /**
   * Runs a request that may make the file longer. The home shows the new size before the pages are
   * revoked, and the kernel passes it to a program without taking it. A mapping of that size would
   * raise SIGBUS, so meanwhile no size is trusted.
   */
  public void whileChanging(InodeId inode, Runnable request) {
    changes.merge(inode, 1, Integer::sum);
    try {
      request.run();
    } finally {
      changes.computeIfPresent(inode, (key, count) -> count == 1 ? null : count - 1);
    }
  }

  /** The answer to a GETATTR of this thread if the node has caused it; otherwise null. */
  public @Nullable Attributes imposedBy(int thread) {
    return imposed.answerFor(thread);
  }

  /**
   * Called before the kernel gets these attributes. May drop pages, so the handler of SETATTR must
   * not call it.
   */
  public void beforeAttributes(Attributes attributes, int thread) {
    CachedFile file = files.find(attributes.inode());
    if (file == null || !file.isOpen()) {
      return;
    }
    if (file.readers() == 0) {
      beforeSizeOfUnread(file, attributes.size(), thread);
      return;
    }
    // In this order: a change revokes the pages before it ends.
    if (!changes.containsKey(file.inode)
        && attributes.size() <= file.size.most()
        && revalidation.isTrusted(file)) {
      file.told(attributes);
      return;
    }
    try {
      revalidation.beforeAttributes(file, attributes, thread);
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      LOG.debug("Inode {} has attributes, but no bytes: {}", file.inode, e.getMessage());
      file.size.mayBe(attributes.size());
    }
  }

  /** A mapping may follow, and needs the size even if another answer overtakes this one. */
  private void beforeSizeOfUnread(CachedFile file, long size, int thread) {
    file.size.onRequestOf(thread);
    long known = file.size.most();
    if (file.mappable && (size > known || file.size.isPending())) {
      boolean unused = growth.raise(file, size, file.size.truncations());
    } else {
      file.size.mayBe(size);
    }
  }

  /** Makes the kernel's size of an open file at least the home's. May drop the last page. */
  public void followSize(InodeId inode, OpenFile open, int thread) {
    CachedFile file = files.find(inode);
    try {
      if (file == null) {
        kernel.raiseSize(inode.value(), open.stat().size());
      } else if (file.readers() == 0) {
        long since = file.size.truncations();
        boolean unused = growth.raise(file, open.stat().size(), since);
      } else if (!revalidation.isTrusted(file)) {
        revalidation.beforeAttributes(file, null, thread);
      }
    } catch (FsException e) {
      LOG.debug("The size of inode {} is not known: {}", inode, e.getMessage());
    }
  }

  /** Raises the kernel's size to the file's while a SETATTR waits, which then gets an error. */
  public void beforeRefusedSet(Attributes current, int thread) {
    CachedFile file = files.find(current.inode());
    if (file != null && current.size() > 0) {
      prepareSet(file, current.size(), true, thread);
      growth.raiseAside(file, current.size());
    }
  }

  /** For {@link #answerSet}. Called before the request reads the file's size. */
  public long markSet(InodeId inode) {
    CachedFile file = files.find(inode);
    return file == null ? 0 : file.size.set.raises();
  }

  /** Answers a SETATTR, whose size the kernel always takes ({@link SetSize}). */
  public void answerSet(
      Attributes found, long mark, boolean truncated, int thread, Consumer<Attributes> send) {
    CachedFile file = files.find(found.inode());
    if (file == null) {
      send.accept(found);
      return;
    }
    prepareSet(file, found.size(), truncated, thread);
    SetSize set = file.size.set;
    // What was raised during a truncation may be from before it.
    long size = set.choose(found.size(), truncated ? SetSize.IGNORES_RAISES : mark, thread);
    if (size > found.size()) {
      growth.beforeResized(file, size, thread);
    }
    send.accept(
        size == found.size()
            ? found
            : found.with(
                new RegionStat(size, found.allocatedBytes(), found.mtime(), found.ctime())));
    set.onSent(thread);
  }

  private void prepareSet(CachedFile file, long size, boolean truncated, int thread) {
    file.size.onInodeLocked();
    if (truncated) {
      boolean unused = file.revoke(); // the answer leaves no valid attributes
      growth.onTruncated(file);
    }
    growth.beforeResized(file, size, thread);
  }
}
