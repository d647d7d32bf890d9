package io.regionfs.fuse.cache.pages;

import io.regionfs.model.InodeId;
import java.util.Collection;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The files that are open through this node, and some closed ones of which the kernel has current
 * pages or those of a mapping. The pages of any other file count as stale, unless {@link
 * PageVersions} knows better. Safe for use by many threads.
 */
final class CachedFiles {
  /** As many as the node has leases for: one for every 8 KiB of a small heap. */
  private static final long MOST = Math.min(200_000, Runtime.getRuntime().maxMemory() >> 13);

  private static final int MOST_STREAMED = 1024;

  private final ConcurrentHashMap<InodeId, CachedFile> files = new ConcurrentHashMap<>();

  /** Files that were overwritten in large pieces. The last bits of a number are its index. */
  private final AtomicLongArray streamed = new AtomicLongArray(MOST_STREAMED);

  final PageVersions versions = new PageVersions();

  private final MountedKernel kernel;

  CachedFiles(MountedKernel kernel) {
    this.kernel = kernel;
  }

  /** Keeps the file here during a request, also if it is opened or closed meanwhile. */
  void whileChanging(InodeId inode, Consumer<CachedFile> request) {
    CachedFile file = hold(inode, held -> held.changes.incrementAndGet());
    try {
      request.accept(file);
    } finally {
      file.changes.decrementAndGet();
      release(file);
    }
  }

  /** The file was overwritten in large pieces, for which the page cache only costs a copy. */
  void streamed(InodeId inode) {
    streamed.set(Math.floorMod(inode.value(), MOST_STREAMED), inode.value());
  }

  boolean wasStreamed(InodeId inode) {
    return streamed.get(Math.floorMod(inode.value(), MOST_STREAMED)) == inode.value();
  }

  @Nullable CachedFile find(InodeId inode) {
    return files.get(inode);
  }

  Collection<CachedFile> all() {
    return files.values();
  }

  CachedFile open(InodeId inode, boolean write, int thread) {
    if (write) {
      versions.forget(inode);
    }
    return hold(inode, file -> file.opened(write, thread));
  }

  private CachedFile hold(InodeId inode, Consumer<CachedFile> count) {
    return files.compute(
        inode,
        (id, known) -> {
          CachedFile file = known == null ? new CachedFile(id, kernel) : known;
          count.accept(file);
          return file;
        });
  }

  void release(CachedFile file) {
    file.noteVersionIn(versions);
    if (file.sealed || !file.isCurrent() || files.mappingCount() > MOST) {
      removeIfClosed(file.inode);
    }
  }

  void removeIfClosed(InodeId inode) {
    files.computeIfPresent(inode, (id, file) -> isNeeded(file) ? file : null);
  }

  private boolean isNeeded(CachedFile file) {
    return file.isOpen()
        || file.isChanging()
        || (file.leftPages.get() != null && files.mappingCount() <= MOST);
  }

  /** The kernel has no pages of the file any more. */
  void forget(InodeId inode) {
    versions.forget(inode);
    CachedFile file = find(inode);
    if (file != null) {
      file.leftPages.set(null);
      removeIfClosed(inode);
    }
  }
}
