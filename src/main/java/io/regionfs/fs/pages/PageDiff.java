package io.regionfs.fs.pages;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.ChangedBytes;
import java.util.BitSet;

/** Collects exactly the bytes in which some pages differ from their twins. For one thread. */
final class PageDiff {
  private static final long LOW_BITS = 0x7f7f7f7f7f7f7f7fL;

  /** Multiplying by it moves the highest bit of each byte into the highest byte. */
  private static final long GATHER = 0x0002040810204081L;

  /** A bit for each byte. */
  private final long[] mask;

  private final int length;

  PageDiff(int length) {
    this.length = length;
    mask = new long[(length + Long.SIZE - 1) / Long.SIZE];
  }

  /**
   * Compares one page, or a part of it.
   *
   * @param twin address of the old bytes
   * @param page address of the new bytes
   * @param position of the first of them in the result
   * @param zeroedFrom from this one on, the kernel may have zeroed them, so a zero is no difference
   */
  void compare(long twin, long page, int length, int position, int zeroedFrom) {
    int byWords = position % Long.BYTES == 0 ? Math.min(length, zeroedFrom) : 0;
    int at = 0;
    for (; at + Long.BYTES <= byWords; at += Long.BYTES) {
      long difference = RawMemory.getLong(twin + at) ^ RawMemory.getLong(page + at);
      long highBits = (((difference & LOW_BITS) + LOW_BITS) | difference) & ~LOW_BITS;
      add(position + at, (highBits * GATHER) >>> 56);
    }
    for (; at < length; at++) {
      byte now = RawMemory.getByte(page + at);
      if (now != RawMemory.getByte(twin + at) && (now != 0 || at < zeroedFrom)) {
        add(position + at, 1);
      }
    }
  }

  /** For a page without a twin. */
  void addAll(int position, int length) {
    for (int at = 0; at < length; at++) {
      add(position + at, 1);
    }
  }

  private void add(int position, long bits) {
    mask[position >> 6] |= bits << (position & 63);
  }

  ChangedBytes result() {
    return ChangedBytes.of(BitSet.valueOf(mask));
  }

  /** As {@link #result}, with all bytes of each word of 2, 4 or 8 bytes in which one differs. */
  ChangedBytes wordsOf(int wordBytes) {
    long ofWord = (1L << wordBytes) - 1;
    long firstOfEachWord = Long.divideUnsigned(-1, ofWord);
    long[] words = new long[mask.length];
    for (int i = 0; i < mask.length; i++) {
      long any = mask[i];
      for (int shift = 1; shift < wordBytes; shift *= 2) {
        any |= any >>> shift;
      }
      words[i] = (any & firstOfEachWord) * ofWord;
    }
    return ChangedBytes.of(BitSet.valueOf(words)).within(0, length).asWholeWords();
  }
}
