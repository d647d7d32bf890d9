package io.regionfs.data;

import io.regionfs.posix.KernelPage;
import io.regionfs.posix.Memory;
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
  private final int first;
  private final int last;

  /** Bit 0 stands for the byte at {@link #first}. Null: there is no gap. */
  private final @Nullable BitSet mask;

  private ChangedBytes(int first, int last, @Nullable BitSet mask) {
    this.first = first;
    this.last = last;
    this.mask = mask;
  }

  /** All bytes from the beginning. */
  public static ChangedBytes whole(int length) {
    return new ChangedBytes(0, length, null);
  }

  public static ChangedBytes of(BitSet positions) {
    return new ChangedBytes(0, positions.length(), positions).within(0, positions.length());
  }

  /** What there is of a range. The positions stay the same. */
  ChangedBytes within(int from, int to) {
    int start = nextChanged(from);
    if (start >= Math.min(to, last)) {
      return whole(0);
    }
    int end = endBelow(to);
    return new ChangedBytes(
        start,
        end,
        mask == null || runEnd(start) >= end ? null : mask.get(start - first, end - first));
  }

  /** The same bytes, with positions that count from {@code origin}. */
  public ChangedBytes from(int origin) {
    return new ChangedBytes(first - origin, last - origin, mask);
  }

  /**
   * Divides the bytes wherever a whole page of the file has no change.
   *
   * @param offset of the pages in the file
   */
  List<ChangedBytes> stretches(long offset) {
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
    return stretches;
  }

  public boolean isEmpty() {
    return first == last;
  }

  public boolean hasGaps() {
    return mask != null;
  }

  boolean hasMoreRunsThan(long count) {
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

  int lastRunStart() {
    return mask == null ? first : first + mask.previousClearBit(last - first - 1) + 1;
  }

  private int endBelow(int position) {
    int to = Math.min(position, last);
    return mask == null ? to : first + mask.previousSetBit(to - first - 1) + 1;
  }

  /** A bit for each byte from {@link #first} on. Empty if there is no gap. */
  byte[] maskBytes() {
    return mask == null ? new byte[0] : mask.toByteArray();
  }

  /**
   * Copies the changed bytes of a range between {@link #first} and {@link #last}. It stores no
   * other byte, not even with its old value, because other hosts may be writing those.
   *
   * @param source the address of the byte at the position; {@code target} likewise
   */
  public void copy(int position, int length, long source, long target) {
    if (mask == null) {
      Memory.copy(source, target, length);
      return;
    }
    long[] words = mask.get(position - first, position - first + length).toLongArray();
    for (int word = 0; word < words.length; word++) {
      long at = (long) word * Long.SIZE;
      for (long bits = words[word]; bits != 0; bits >>>= Long.BYTES, at += Long.BYTES) {
        copyOfWord((int) bits & 0xff, source + at, target + at);
      }
    }
  }

  private static void copyOfWord(int bits, long source, long target) {
    if (bits == 0xff) {
      Memory.putLong(target, Memory.getLong(source));
      return;
    }
    for (int at = 0; bits >>> at != 0; at += Short.BYTES) {
      int pair = bits >>> at & 0b11;
      if (pair == 0b11) {
        Memory.putShort(target + at, Memory.getShort(source + at));
      } else if (pair != 0) {
        int one = at + (pair >> 1);
        Memory.putByte(target + one, Memory.getByte(source + one));
      }
    }
  }
}
