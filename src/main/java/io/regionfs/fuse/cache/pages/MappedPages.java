package io.regionfs.fuse.cache.pages;

import io.regionfs.fs.KeptPages;
import io.regionfs.model.Attributes;
import io.regionfs.model.ExtentSet;
import io.regionfs.model.InodeId;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the kernel from dropping all pages of a large mapping, which it does by itself on three
 * occasions. The outdated ones are dropped by {@link KeptPages} instead.
 *
 * <pre>
 * the kernel drops all pages at    so the node
 * an open                          answers with FOPEN_KEEP_CACHE
 * mmap(2) of a direct descriptor   makes the descriptor a cached one
 * attributes with a new mtime      has the kernel discard them
 * </pre>
 *
 * <p>Programs also close a file and map it again to see what other hosts have stored. So the pages
 * stay after the last close, until the next open. Thread-safe.
 */
final class MappedPages {
  private final KeptPages kept;

  MappedPages(KeptPages kept) {
    this.kept = kept;
  }

  /** Whether the file has a mapping whose pages follow the changes. Does not wait. */
  boolean areFollowed(CachedFile file) {
    return file.isMapped() && kept.areFollowed(file.inode);
  }

  /** Called before a descriptor with a mapping ends. */
  void beforeUnmapped(CachedFile file) {
    if (areFollowed(file)) {
      file.leftPages.set(kept.cached(file.inode));
    }
  }

  /**
   * Whether the pages of an ended mapping can stay although the kernel lacks these attributes,
   * because only the times are new. Otherwise they are given up.
   */
  static boolean stayDespite(CachedFile file, Attributes now) {
    Attributes known = file.answered;
    return file.leftPages.get() != null
        && known != null
        && file.size.most() == now.size()
        && known.mode() == now.mode()
        && known.uid() == now.uid()
        && known.gid() == now.gid()
        && known.links() == now.links();
  }

  /**
   * Brings the pages up to date for an open that can store, and gives them twins. The caller holds
   * the file's lock, and has corrected its size. False if the kernel has to drop them.
   *
   * @param left see {@link CachedFile#leftPages}
   */
  boolean tryUpdateToStore(CachedFile file, @Nullable ExtentSet left) {
    InodeId inode = file.inode;
    ExtentSet cached = new ExtentSet();
    file.kernel.discardAnswers();
    long size = file.size.least();
    if (file.size.isExactly(size)) { // else the kernel may zero a page that has got its twin
      kept.cached(inode).forEach(0, size, cached::add);
      if (left != null) {
        left.forEach(0, size, cached::add);
      }
    }
    return kept.tryUpdateToStore(inode, cached);
  }
}
