package io.regionfs.memory;

import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.RawMemory;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Which bytes of some pages are to be written: a range, and a mask unless all of it has changed.
 * Positions count from the beginning of the pages. A <em>run</em> is a sequence of changed bytes; a
 * page of small numbers has a thousand. Immutable.
 */
public final class ChangedBytes {
  /** Each shift of it begins with other six bits. */
  private static final long DE_BRUIJN = 0x03f79d71b4cb0a89L;

  private static final byte[] BIT_OF_WINDOW = new byte[Long.SIZE];

  static {
    for (int bit = 0; bit < Long.SIZE; bit++) {
      BIT_OF_WINDOW[(int) ((DE_BRUIJN << bit) >>> 58)] = (byte) bit;
    }
  }

  private final int first;
  private final int last;

  /** Bit 0 stands for the byte at {@link #first}. Null: there is no gap. */
  private final @Nullable BitSet mask;

  private final boolean wholeWords;

  private ChangedBytes(int first, int last, @Nullable BitSet mask, boolean wholeWords) {
    this.wholeWords = wholeWords;
    this.first = first;
    this.last = last;
    this.mask = mask;
  }

  /** All bytes from the beginning. */
  public static ChangedBytes whole(int length) {
    return new ChangedBytes(0, length, null, false);
  }

  public static ChangedBytes of(BitSet positions) {
    return new ChangedBytes(0, positions.length(), positions, false).within(0, positions.length());
  }

  /** The same bytes, which {@link #areWholeWords}. */
  public ChangedBytes asWholeWords() {
    return new ChangedBytes(first, last, mask, true);
  }

  /**
   * Whether the runs consist of aligned words that nobody may see in part. Only {@link #copy}
   * guarantees that: a device on TCP stores bytes as they arrive.
   */
  public boolean areWholeWords() {
    return wholeWords;
  }

  /** What there is of a range. The positions stay the same. */
  public ChangedBytes within(int from, int to) {
    int start = nextChanged(from);
    if (start >= Math.min(to, last)) {
      return whole(0);
    }
    int end = endBelow(to);
    return new ChangedBytes(
        start,
        end,
        mask == null || runEnd(start) >= end ? null : mask.get(start - first, end - first),
        wholeWords);
  }

  /** The same bytes, with positions that count from {@code origin}. */
  public ChangedBytes from(int origin) {
    return new ChangedBytes(first - origin, last - origin, mask, wholeWords);
  }

  /**
   * Divides the bytes wherever a whole page of the file has no change.
   *
   * @param offset of the pages in the file
   */
  public List<ChangedBytes> stretches(long offset) {
    if (mask == null) {
      return List.of(this);
    }
    List<ChangedBytes> stretches = new ArrayList<>();
    for (int start = first, end; start < last; start = nextChanged(end)) {
      end = start + KernelPage.BYTES - (int) ((offset + start) % KernelPage.BYTES);
      while (nextChanged(end) < Math.min(last, end + KernelPage.BYTES)) {
        end += KernelPage.BYTES;
      }
      stretches.add(start == first && end >= last ? this : within(start, end));
    }
    return List.copyOf(stretches);
  }

  public boolean isEmpty() {
    return first == last;
  }

  public boolean hasGaps() {
    return mask != null;
  }

  public boolean hasMoreRunsThan(long count) {
    int start = first;
    for (long run = 0; run < count && start < last; run++) {
      start = nextChanged(runEnd(start));
    }
    return start < last;
  }

  /** Where the first run begins. */
  public int first() {
    return first;
  }

  /** Where the last run ends. */
  public int last() {
    return last;
  }

  public int count() {
    return mask == null ? last - first : mask.cardinality();
  }

  /** The first changed byte at or after a position; {@link #last} if there is none. */
  public int nextChanged(int position) {
    int from = Math.max(first, position);
    if (from >= last) {
      return last;
    }
    return mask == null ? from : first + mask.nextSetBit(from - first);
  }

  /** The end of the run that has this byte. */
  public int runEnd(int position) {
    return mask == null ? last : first + mask.nextClearBit(position - first);
  }

  public int lastRunStart() {
    return mask == null ? first : first + mask.previousClearBit(last - first - 1) + 1;
  }

  private int endBelow(int position) {
    int to = Math.min(position, last);
    return mask == null ? to : first + mask.previousSetBit(to - first - 1) + 1;
  }

  /** A bit for each byte from {@link #first} on. Empty if there is no gap. */
  public byte[] maskBytes() {
    return mask == null ? new byte[0] : mask.toByteArray();
  }

  /**
   * Copies the changed bytes of a range between {@link #first} and {@link #last}. It stores no
   * other byte, not even with its old value, because other hosts may be writing those. An aligned
   * word of 2, 4 or 8 changed bytes is stored at once.
   *
   * @param source the address of the byte at the position; {@code target} likewise
   */
  public void copy(int position, int length, long source, long target) {
    if (mask == null) {
      RawMemory.copyWords(source, target, length);
      return;
    }
    int from = position - first;
    int skew = (int) (target % Long.BYTES); // the bits are shifted to count from an aligned address
    long[] bits = mask.get(from, from + length).toLongArray();
    long carried = 0;
    for (int i = 0; i <= bits.length; i++) {
      long next = i < bits.length ? bits[i] : 0;
      long at = (long) i * Long.SIZE - skew;
      copyMasked(next << skew | carried, source + at, target + at);
      carried = skew == 0 ? 0 : next >>> (Long.SIZE - skew);
    }
  }

  /**
   * Copies within 64 bytes: first the words of 8 bytes, then those of 4 and 2, then single bytes.
   * Choosing a size for each place instead would be a branch that no processor predicts.
   */
  private static void copyMasked(long bits, long source, long target) {
    long pairs = bits & (bits >>> 1) & 0x5555555555555555L;
    long quads = pairs & (pairs >>> 2) & 0x1111111111111111L;
    long words = quads & (quads >>> 4) & 0x0101010101010101L;
    long singles = bits & ~(pairs * 0b11);
    pairs &= ~(quads * 0xf);
    quads &= ~(words * 0xff);
    for (; words != 0; words &= words - 1) {
      int at = lowestBit(words);
      RawMemory.putLong(target + at, RawMemory.getLong(source + at));
    }
    for (; quads != 0; quads &= quads - 1) {
      int at = lowestBit(quads);
      RawMemory.putInt(target + at, RawMemory.getInt(source + at));
    }
    for (; pairs != 0; pairs &= pairs - 1) {
      int at = lowestBit(pairs);
      RawMemory.putShort(target + at, RawMemory.getShort(source + at));
    }
    for (; singles != 0; singles &= singles - 1) {
      int at = lowestBit(singles);
      RawMemory.putByte(target + at, RawMemory.getByte(source + at));
    }
  }

  /** Only C2 compiles {@link Long#numberOfTrailingZeros} without branches. */
  private static int lowestBit(long bits) {
    return BIT_OF_WINDOW[(int) (((bits & -bits) * DE_BRUIJN) >>> 58)];
  }
}
