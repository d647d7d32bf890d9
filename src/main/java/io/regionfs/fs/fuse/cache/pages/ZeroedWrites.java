package io.regionfs.fs.fuse.cache.pages;

import static io.regionfs.fs.fuse.cache.pages.PageRequest.PAGE;

import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds the cached writes of one file whose bytes the kernel may have lost. From Linux 6.17, the
 * write-back of a file's last page zeroes all beyond the size. A write that extends the file leaves
 * its bytes there, unlocked, until the node reads the request. The node then gets zeros, and only
 * the program still has the bytes. So such a write fails with EINTR, and the program repeats it.
 * That is not needed if the write-back is known to have come before the write began.
 *
 * <p>A part of {@link KernelFile}, whose monitor guards it. Source: iomap_writeback_handle_eof, and
 * fuse_fill_write_pages in fs/fuse.
 */
final class ZeroedWrites {
  /** If the bytes are zeros so often, the program means them. */
  private static final int MOST_REFUSALS = 8;

  private static final int MOST_THREADS = 1024;

  private int refusals;

  /**
   * The threads whose next write begins after the latest write-back of the last page. Null if that
   * holds for all threads.
   */
  private @Nullable Set<Integer> afterWriteBack;

  /** A write-back has arrived. Only that of the last page can end within a page. */
  void onWriteBack(long end) {
    if (end % PAGE != 0) {
      afterWriteBack = new HashSet<>();
    }
  }

  /** The thread waits for an answer, in a call that is no write. */
  void onCallOf(int thread) {
    if (afterWriteBack != null && thread != 0 && afterWriteBack.size() < MOST_THREADS) {
      afterWriteBack.add(thread);
    }
  }

  /** The kernel has locked the inode for such a call, so no write is under way. */
  void onInodeLocked() {
    afterWriteBack = null;
  }

  /**
   * Called for each write through the pages. Returns false if it has to be repeated.
   *
   * @param suspect whether it has only zeros where a write-back would have zeroed it
   */
  boolean tryAdmit(boolean suspect, int thread) {
    boolean overlapped = afterWriteBack != null && !afterWriteBack.contains(thread);
    boolean repeated = suspect && overlapped && refusals < MOST_REFUSALS;
    refusals = repeated ? refusals + 1 : 0;
    afterWriteBack = null;
    return !repeated;
  }
}
