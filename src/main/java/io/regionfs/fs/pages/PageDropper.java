package io.regionfs.fs.pages;

import io.regionfs.base.model.InodeId;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.WrittenRanges.Range;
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

  /** The same for pages without stores. It does not wait for earlier write-backs. */
  default void dropUnchanged(InodeId inode, Range range) {
    dropPages(inode, range.from(), range.length());
  }

  /**
   * As {@link #dropPages} of each range, for a file of which the kernel may be writing back many
   * pages by itself. Returns false if some of these pages may still come.
   *
   * @param ranges at least one, in ascending order
   */
  default boolean dropAndAwaitStores(InodeId inode, List<Range> ranges) {
    return dropStale(inode, ranges);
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
   * @throws io.regionfs.base.model.FsException EINTR; ENOSPC or EIO if a write-back has failed,
   *     which the kernel then no longer reports to close(2)
   */
  default boolean tryWriteBack(InodeId inode) {
    return false;
  }

  /** The same for a range. This does not wait for the lock of the inode, but may cost more. */
  default boolean tryWriteBack(InodeId inode, Range range) {
    return tryWriteBack(inode);
  }

  /** Makes the kernel ask for the size again, and ignore the answers that are under way. */
  default void dropAttributes(InodeId inode) {}

  /**
   * Passes the kernel's pages of a range to a sink, up to the first one that it lacks. Any thread
   * may run the sink, which must not wait. A page that is being read has arbitrary bytes.
   *
   * @return the number of bytes; negative if the kernel does not hand them out
   */
  default int retrieve(InodeId inode, long offset, int length, ReadSink sink) {
    return -1;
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
