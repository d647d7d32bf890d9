package io.regionfs.fuse.cache.pages;

import static io.regionfs.fuse.cache.pages.PageRequest.PAGE;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.posix.KernelRelease;
import io.regionfs.posix.Memory;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the cached writes of one file whose bytes the kernel may have lost. From Linux 6.17, the
 * write-back of a file's last page zeroes all beyond the size. A write that extends the file leaves
 * its bytes there, unlocked, until the node reads the request. The node then gets zeros, and only
 * the program still has the bytes. So such a write fails with EINTR, and the program repeats it.
 * That is not needed if the write-back is known to have come before the write began.
 *
 * <p>Thread-safe. Source: iomap_writeback_handle_eof, and fuse_fill_write_pages in fs/fuse.
 */
final class ZeroedWrites {
  static final boolean KERNEL_ZEROES =
      KernelRelease.of(Path.of("/")).map(release -> release.isAtLeast(6, 17)).orElse(true);

  /** If the bytes are zeros so often, the program means them. */
  private static final int MOST_REFUSALS = 8;

  private static final int MOST_THREADS = 1024;

  private final KernelFile size;
  private final SizeKeeper keeper;

  @GuardedBy("this")
  private int refusals;

  /**
   * The threads whose next write begins after the latest write-back of the last page. Null if that
   * holds for all threads.
   */
  @GuardedBy("this")
  private @Nullable Set<Integer> afterWriteBack;

  ZeroedWrites(KernelFile size, SizeKeeper keeper) {
    this.size = size;
    this.keeper = keeper;
  }

  /** A write-back has arrived. Only that of the last page can end within a page. */
  synchronized void onWriteBack(long end) {
    if (end % PAGE != 0) {
      afterWriteBack = new HashSet<>();
    }
  }

  /** The thread waits for an answer, in a call that is no write. */
  synchronized void onCallOf(int thread) {
    if (afterWriteBack != null && thread != 0 && afterWriteBack.size() < MOST_THREADS) {
      afterWriteBack.add(thread);
    }
  }

  /** The kernel has locked the inode for such a call, so no write is under way. */
  synchronized void onInodeLocked() {
    afterWriteBack = null;
  }

  /**
   * Called for each write through the pages, after {@link SizeKeeper#beforeCachedWrite}. May wait
   * for a write-back of the last page.
   *
   * @param bytes the address of its data
   * @param mayBeZeroed whether the kernel does that, and the file may have a mapping
   */
  boolean mustBeRepeated(PageRequest write, long bytes, boolean mayBeZeroed) {
    long end = size.least();
    long from = Math.max(write.offset(), end);
    long to = Math.min(write.end(), (end + PAGE - 1) & -PAGE);
    boolean suspect =
        mayBeZeroed && from < to && areZeros(bytes + from - write.offset(), to - from);
    if (suspect) {
      keeper.awaitWriteBackAt(end);
    }
    return decide(suspect, write.thread());
  }

  private synchronized boolean decide(boolean suspect, int thread) {
    boolean overlapped = afterWriteBack != null && !afterWriteBack.contains(thread);
    boolean repeated = suspect && overlapped && refusals < MOST_REFUSALS;
    refusals = repeated ? refusals + 1 : 0;
    afterWriteBack = null;
    return repeated;
  }

  private static boolean areZeros(long address, long count) {
    return LongStream.range(address, address + count).allMatch(at -> Memory.getByte(at) == 0);
  }
}
