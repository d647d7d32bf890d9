package io.regionfs.daemon;

import io.regionfs.base.model.FallocateMode;
import java.util.Arrays;
import java.util.BitSet;

/** What a file should be: its bytes, and which of its pages hold memory. Immutable. */
final class FileImage {
  static final int PAGE = 4096;
  static final FileImage EMPTY = new FileImage(new byte[0], new BitSet(), new BitSet(), false);

  private final byte[] bytes;

  /** Pages that were written or reserved. */
  private final BitSet pages;

  /** These, and pages that a host may have asked for ahead of sequential writes. */
  private final BitSet possible;

  /** Whether memory beyond the size may stay after the last close. */
  private boolean keepsAhead;

  private FileImage(byte[] bytes, BitSet pages, BitSet possible, boolean keepsAhead) {
    this.bytes = bytes;
    this.pages = pages;
    this.possible = possible;
    this.keepsAhead = keepsAhead;
  }

  int size() {
    return bytes.length;
  }

  long leastMemory() {
    return (long) pages.cardinality() * PAGE;
  }

  long mostMemory() {
    return (long) possible.cardinality() * PAGE;
  }

  byte[] read(int offset, int length) {
    return Arrays.copyOfRange(bytes, Math.min(offset, size()), Math.min(offset + length, size()));
  }

  boolean isZero(int from, int to) {
    return Arrays.equals(bytes, from, to, new byte[to - from], 0, to - from);
  }

  /** The first offset at which the bytes are neither these nor the other's; -1: none. */
  int firstInNeither(FileImage other, byte[] found) {
    for (int i = 0; i < found.length; i++) {
      if (found[i] != bytes[i] && (i >= other.size() || found[i] != other.bytes[i])) {
        return i;
      }
    }
    return -1;
  }

  FileImage write(int offset, byte[] data) {
    int end = offset + data.length;
    FileImage next = resized(Math.max(size(), end));
    System.arraycopy(data, 0, next.bytes, offset, data.length);
    next.hold(offset / PAGE, pagesUpTo(end));
    if (end > size() && offset <= size() && data.length < offset) {
      next.possible.set(pagesUpTo(end), pagesUpTo(2 * offset));
    }
    return next;
  }

  /** As on tmpfs, reserved memory beyond the new end is freed unless the file grows. */
  FileImage truncate(int size) {
    FileImage next = resized(size);
    if (size <= size()) {
      next.free(pagesUpTo(size), Integer.MAX_VALUE);
    }
    return next;
  }

  FileImage allocate(FallocateMode mode, int offset, int length) {
    int end = offset + length;
    boolean grows = mode == FallocateMode.ALLOCATE || mode == FallocateMode.ZERO_RANGE;
    FileImage next = resized(grows ? Math.max(size(), end) : size());
    if (mode != FallocateMode.ALLOCATE && mode != FallocateMode.ALLOCATE_KEEP_SIZE) {
      Arrays.fill(next.bytes, Math.min(offset, size()), Math.min(end, size()), (byte) 0);
    }
    if (mode != FallocateMode.PUNCH_HOLE) {
      next.hold(offset / PAGE, pagesUpTo(end));
      next.keepsAhead |= !grows;
    } else if (pagesUpTo(offset) < end / PAGE) {
      next.free(pagesUpTo(offset), end / PAGE);
    }
    return next;
  }

  /**
   * After a change of several parts has found no memory. Holes within the size may keep what they
   * have got, and reservations beyond the size may be freed with the change's own.
   */
  FileImage withoutRoomFor(FileImage wanted) {
    FileImage next = resized(size());
    next.possible.or(wanted.pages.get(0, pagesUpTo(size())));
    next.pages.clear(pagesUpTo(size()), Integer.MAX_VALUE);
    return next;
  }

  /** The last writer gives back what it has asked for ahead of the size. */
  FileImage closed() {
    FileImage next = resized(size());
    if (!keepsAhead) {
      next.free(pagesUpTo(size()), Integer.MAX_VALUE);
    }
    return next;
  }

  /**
   * A writer that was killed gives nothing back. A node that starts again cannot tell reserved
   * memory beyond the size from memory ahead of writes, and may free both.
   */
  FileImage afterRestart() {
    FileImage next = resized(size());
    next.pages.clear(pagesUpTo(size()), Integer.MAX_VALUE);
    next.keepsAhead |= possible.length() > pagesUpTo(size());
    return next;
  }

  private void hold(int fromPage, int toPage) {
    pages.set(fromPage, toPage);
    possible.set(fromPage, toPage);
  }

  private void free(int fromPage, int toPage) {
    pages.clear(fromPage, toPage);
    possible.clear(fromPage, toPage);
  }

  private FileImage resized(int size) {
    return new FileImage(
        Arrays.copyOf(bytes, size), (BitSet) pages.clone(), (BitSet) possible.clone(), keepsAhead);
  }

  private static int pagesUpTo(int offset) {
    return (offset + PAGE - 1) / PAGE;
  }
}
