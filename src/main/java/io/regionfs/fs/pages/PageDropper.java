package io.regionfs.fs.pages;

import io.regionfs.data.Changes.Range;
import io.regionfs.model.InodeId;
import java.util.List;
import java.util.Set;

/** Has the kernel write back and drop the pages that it keeps of files for mappings. */
public interface PageDropper {
  /**
   * When this returns, the kernel has written back the changed pages of this range and keeps no
   * page of it. This waits for reads and writes of the file that are in progress, so their handlers
   * must not call it.
   *
   * @param offset in bytes
   * @param length in bytes; Long.MAX_VALUE: to the end
   */
  void dropPages(InodeId inode, long offset, long length);

  /**
   * The same for a file of which the kernel may be writing back many pages by itself. Returns false
   * if some of the range may still come.
   */
  default boolean dropAndAwaitStores(InodeId inode, long offset, long length) {
    dropPages(inode, offset, length);
    return true;
  }

  /**
   * As {@link #dropPages} of each range. It does not wait for write-backs that the kernel holds
   * back behind those of other files, and returns false if there may be some.
   */
  default boolean dropStale(InodeId inode, List<Range> ranges) {
    ranges.forEach(range -> dropPages(inode, range.from(), range.length()));
    return true;
  }

  /**
   * As {@link #dropPages} of the whole file, but the kernel keeps the pages. {@link #endWriteBacks}
   * must follow some time.
   *
   * @return false if the kernel cannot be made to do that
   * @throws io.regionfs.model.FsException EINTR; ENOSPC or EIO if a write-back has failed, which
   *     the kernel then no longer reports to close(2)
   */
  default boolean tryWriteBack(InodeId inode) {
    return false;
  }

  /**
   * Begins further write-backs, without waiting for them. That costs almost nothing for unchanged
   * files. Returns those for which it was possible.
   */
  default Set<InodeId> startWriteBacks(List<InodeId> files) {
    return Set.of();
  }

  /** No program has the file open for writing any more. Does not wait. */
  default void endWriteBacks(InodeId inode) {}
}
