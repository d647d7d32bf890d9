package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.fs.fuse.cache.own.KernelInodes;
import io.regionfs.fs.fuse.cache.own.SelfMountDescriptors;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;

/**
 * Has the kernel read a whole file that programs read at random, as a database does. A small read
 * takes about as long as 128 KiB do in sequence. So this begins when the small reads have cost a
 * quarter of what the whole file will. Thread-safe.
 */
final class Prefetcher {
  /** Larger reads are the kernel's own read-ahead. */
  static final int SMALL_READ_BYTES = 16 << 10;

  private static final long BYTES_PER_MISS = 512 << 10;
  private static final int LEAST_MISSES = 32;
  private static final long MOST_BYTES = 1L << 30;

  /** Pages of a file that is open for writing have twins, whose memory is limited. */
  private static final long MOST_WRITABLE_BYTES = 192 << 20;

  private static final long PIECE_BYTES = 1 << 20;

  /**
   * Up to Linux 6.18, one readahead(2) on a user's mount brings no more. So each call asks for the
   * rest of its piece, and costs no request where an earlier one has brought that.
   */
  private static final long CALL_BYTES = 128 << 10;

  private static final int PIECES_IN_FLIGHT = 2;

  private final Semaphore running = new Semaphore(2);

  /** Counts a small read. Returns true when the whole file has just become worth reading. */
  static boolean isDue(KernelFile file) {
    Attributes known = file.told();
    if (known != null && known.isSealed()) {
      return false; // its cached replica decides what is worth fetching
    }
    long size = file.most();
    return file.countMiss() == Math.max(LEAST_MISSES, size / BYTES_PER_MISS)
        && size <= (file.isWritable() ? MOST_WRITABLE_BYTES : MOST_BYTES);
  }

  /** Reads the file in another thread, for as long as it is wanted. */
  void start(KernelInodes inodes, KernelFileUpdater file, BooleanSupplier wanted) {
    if (running.tryAcquire()) {
      DaemonThreads.execute(
          () -> {
            try {
              inodes.descriptors.whileOpen(() -> read(inodes, file, wanted));
            } finally {
              running.release();
              file.state.forgetMisses(); // further ones show that the kernel has dropped the pages
            }
          },
          "fuse-prefetch");
    } else {
      file.state.forgetMisses();
    }
  }

  private static void read(KernelInodes inodes, KernelFileUpdater file, BooleanSupplier wanted) {
    int path = inodes.openFile(file.inode);
    if (path < 0) {
      return;
    }
    SelfMountDescriptors descriptors = inodes.descriptors;
    int descriptor = descriptors.open(descriptors.pathOf(path), LibC.O_RDONLY);
    descriptors.close(path);
    if (descriptor < 0) {
      return;
    }
    long oneByte = RawMemory.allocate(1);
    try {
      for (long at = 0; at < file.state.most() && wanted.getAsBoolean(); at += PIECE_BYTES) {
        for (long part = at, end = at + PIECE_BYTES; part < end; part += CALL_BYTES) {
          var _ = descriptors.call(Syscalls.READAHEAD, descriptor, part, end - part, 0);
        }
        long earlier = at - (PIECES_IN_FLIGHT - 1) * PIECE_BYTES;
        if (earlier >= 0
            && descriptors.call(Syscalls.PREAD64, descriptor, oneByte, 1, earlier) < 0) {
          return;
        }
      }
    } finally {
      RawMemory.free(oneByte);
      descriptors.close(descriptor);
    }
  }
}
