package io.regionfs.net.verbs.soft;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.memory.MappedMemory;

/**
 * The bytes that answer READs, copied in whole words before they are sent. The kernel takes memory
 * in steps that end at any byte, even within one system call, so a store between two steps would
 * tear a word.
 */
final class AnswerCopies {
  /** Holds two reads of 128 KiB with their slots, and still fits into the processor's cache. */
  private static final int BYTES = 264 << 10;

  private final long buffer = RawMemory.allocate(BYTES);
  private int used;

  /** The earlier copies have been sent. */
  void clear() {
    used = 0;
  }

  boolean isFull() {
    return used == BYTES;
  }

  /** How many bytes from that address have room. They end with a word. */
  int roomFrom(long address) {
    return BYTES - used - (int) (address % Long.BYTES);
  }

  /** Returns the address of the copy, or 0 if the memory is gone. */
  long add(SoftMemoryRegion region, long address, int bytes) {
    if (!region.enter()) {
      return 0;
    }
    try {
      long firstWord = address & -Long.BYTES;
      int wordBytes = (int) (address + bytes - firstWord + Long.BYTES - 1) & -Long.BYTES;
      long copy = buffer + used;
      used += wordBytes;
      return MappedMemory.copy(firstWord, copy, wordBytes) ? copy + address - firstWord : 0;
    } finally {
      region.exit();
    }
  }

  void free() {
    RawMemory.free(buffer);
  }
}
