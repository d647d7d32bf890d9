package io.regionfs.fuse.cache.pages;

import static io.regionfs.fuse.cache.pages.PageRequest.PAGE;

import io.regionfs.posix.KernelRelease;
import io.regionfs.posix.Memory;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.LongStream;

/**
 * Finds the cached writes of one file whose bytes the kernel may have lost. From Linux 6.17, the
 * write-back of a file's last page zeroes all beyond the size. A write that extends the file leaves
 * its bytes there, unlocked, until the node reads the request. The node then gets zeros, and only
 * the program still has the bytes. So such a write fails with EINTR, and the program repeats it.
 *
 * <p>Thread-safe. Source: iomap_writeback_handle_eof, and fuse_fill_write_pages in fs/fuse.
 */
final class ZeroedWrites {
  private static final boolean KERNEL_ZEROES =
      KernelRelease.of(Path.of("/")).map(release -> release.isAtLeast(6, 17)).orElse(true);

  /** If the bytes are zeros so often, the program means them. */
  private static final int MOST_REFUSALS = 8;

  private final KernelFile size;
  private final SizeKeeper keeper;
  private final AtomicInteger refusals = new AtomicInteger();

  /** Whether the last page was written back since the last write through the pages. */
  private volatile boolean lastPageWritten;

  ZeroedWrites(KernelFile size, SizeKeeper keeper) {
    this.size = size;
    this.keeper = keeper;
  }

  /** A write-back has arrived. Only that of the last page can end within a page. */
  void onWriteBack(long end) {
    if (end % PAGE != 0) {
      lastPageWritten = true;
    }
  }

  /**
   * Called for each write through the pages, after {@link SizeKeeper#beforeCachedWrite}. May drop
   * the last page.
   *
   * @param bytes the address of its data
   * @param mapped whether the file may have a mapping
   */
  boolean mustBeRepeated(PageRequest write, long bytes, boolean mapped) {
    long end = size.least();
    long from = Math.max(write.offset(), end);
    long to = Math.min(write.end(), (end + PAGE - 1) & -PAGE);
    boolean repeated = false;
    if (KERNEL_ZEROES
        && mapped
        && from < to
        && areZeros(bytes + from - write.offset(), to - from)) {
      keeper.awaitWriteBackAt(end);
      repeated = lastPageWritten && refusals.incrementAndGet() <= MOST_REFUSALS;
    }
    lastPageWritten = false;
    if (!repeated) {
      refusals.set(0);
    }
    return repeated;
  }

  private static boolean areZeros(long address, long count) {
    return LongStream.range(address, address + count).allMatch(at -> Memory.getByte(at) == 0);
  }
}
