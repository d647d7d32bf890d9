package io.regionfs.memory.store.files;

import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.mounts.HugePages;

/** The pages in which tmpfs gives memory. */
public final class TmpfsPages {

  /** Of a huge page. */
  public static final long HUGE_BYTES = HugePages.BYTES;

  /** A region's file is mapped in chunks of this size, and no system call allocates more. */
  public static final long CHUNK_BYTES = 64L << 20;

  private TmpfsPages() {}

  public static long down(long position) {
    return position & -KernelPage.BYTES;
  }

  /** The next page boundary at or after a position; Long.MAX_VALUE rounds down. */
  public static long up(long position) {
    return position > Long.MAX_VALUE - KernelPage.BYTES
        ? down(position)
        : down(position + KernelPage.BYTES - 1);
  }

  /**
   * The next boundary of a huge page at or after a position. The position must be no larger than a
   * region can be.
   */
  public static long upHuge(long position) {
    return (position + HUGE_BYTES - 1) & -HUGE_BYTES;
  }

  /** The pages of a buffer that have other bytes than zeros, by their positions in it. */
  public static ExtentSet withData(long address, int length) {
    ExtentSet data = new ExtentSet();
    for (int at = 0, end; at < length; at = end) {
      end = Math.min(length, at + KernelPage.BYTES);
      if (!hasOnlyZeros(address + at, end - at)) {
        data.add(at, end);
      }
    }
    return data;
  }

  public static boolean hasOnlyZeros(long address, long length) {
    long at = address;
    long end = address + length;
    while (at < end && (at & (Long.BYTES - 1)) != 0) {
      if (RawMemory.getByte(at++) != 0) {
        return false;
      }
    }
    for (; at + Long.BYTES <= end; at += Long.BYTES) {
      if (RawMemory.getLong(at) != 0) {
        return false;
      }
    }
    while (at < end) {
      if (RawMemory.getByte(at++) != 0) {
        return false;
      }
    }
    return true;
  }

  /** The end of the chunk that contains a position. */
  static long endOfChunk(long position) {
    return (position / CHUNK_BYTES + 1) * CHUNK_BYTES;
  }
}
