package io.regionfs.memory;

import io.regionfs.base.model.Block;
import io.regionfs.base.model.ChangeTimes;
import java.time.Instant;

/**
 * The layout of a slot, the 64 bytes that a home keeps for each region and that other hosts read
 * one-sided. It consists of little-endian words, aligned to 8 bytes.
 *
 * <pre>
 *   0  inode     the region this slot belongs to; 0: free; negated while the region is dropped.
 *               A reader that finds another inode attaches again
 *   8  size      epoch in bits 63..48, direct in bit 47, bytes in bits 46..0; changed only by
 *               compare-and-swap; when a host attaches, the home says who may do that one-sided
 *  16  mtime     nanoseconds since 1970, signed
 *  24  ctime     nanoseconds since 1970, signed
 *  32  allocated bytes of memory that the region holds, written by the home alone
 *  40  state     what the host has to find out about the region after a crash: one of the constants below.
 *               Bit 7: a host holds a {@link BufferLease}, so the region may lack its writes.
 *               Bits 63..8: the least version of the file's layout under which the region may be used
 *  48  copy      of a copy: the number that its home chose for it. Otherwise not 0 once a host follows the
 *               region's changes: one-sided writers then have to mark its {@link CardTableLayout}
 *  56  wanted    bit 0: the region should have copies, so a new process of the home asks how many.
 *               Bits 63..1 are the number of the {@link BufferLease}. Without one, bits 63..36 and 35..1
 *               are the number of blocks of 4 KiB and the first one that a host with an exclusive write
 *               lease is writing, or has written last
 * </pre>
 *
 * <p>While a region is direct, the kernel of the home changes its file without informing any node.
 * The size in the slot is then a lower bound. Only the home updates it, when a program or another
 * host asks for the size.
 *
 * <p>The epoch changes when the region shrinks, when it becomes direct or ceases to be, and when
 * the home frees or clears memory beyond the size. A writer that extends the file swaps the size
 * after its data is in place. If the epoch has changed since the write began, the data may be gone,
 * and the writer writes it again.
 */
public final class SlotLayout {
  public static final int INODE = 0;
  public static final int SIZE = INODE + Long.BYTES;
  public static final int MTIME = SIZE + Long.BYTES;
  public static final int CTIME = MTIME + Long.BYTES;
  public static final int ALLOCATED = CTIME + Long.BYTES;
  public static final int STATE = ALLOCATED + Long.BYTES;
  public static final int COPY = STATE + Long.BYTES;
  public static final int WANTS_COPIES = COPY + Long.BYTES;
  public static final int BYTES = 64;

  /** The host is the region's home, and the only one with its bytes. */
  public static final long ALONE = 0;

  /**
   * The home is giving the region to another home, is taking it over, or may have been replaced.
   * Only the metadata service knows whose region it is.
   */
  public static final long MOVING = 1;

  /** This is a copy, and another host is the region's home. */
  public static final long IS_COPY = 2;

  /** The host was the region's home, and others had copies. One of these may be the home by now. */
  public static final long HAS_COPIES = 3;

  /**
   * The size word is not known. In practice no size word has all bits set: it would belong to a
   * direct region of the largest size, in the last epoch.
   */
  public static final long UNKNOWN = -1;

  /** The bit of the state word that says that the region has a {@link BufferLease}. */
  public static final long BUFFERED = 1 << 7;

  private static final long NANOS_PER_SECOND = 1_000_000_000L;
  private static final int STATE_BITS = 8;
  private static final int SIZE_BITS = 47;
  private static final long SIZE_MASK = (1L << SIZE_BITS) - 1;
  private static final long DIRECT = 1L << SIZE_BITS;
  private static final int EPOCH_SHIFT = SIZE_BITS + 1;
  private static final int BLOCK_BITS = Integer.numberOfTrailingZeros(Block.BYTES);
  private static final int COUNT_SHIFT = 1 + SIZE_BITS - BLOCK_BITS;
  private static final long FIRST_MASK = (1L << COUNT_SHIFT) - 1;

  private SlotLayout() {}

  /** One of {@link #ALONE}, {@link #MOVING}, … */
  public static long stateOf(long stateWord) {
    return stateWord & (BUFFERED - 1);
  }

  public static boolean isBuffered(long stateWord) {
    return (stateWord & BUFFERED) != 0;
  }

  public static long leastLayoutOf(long stateWord) {
    return stateWord >>> STATE_BITS;
  }

  public static long stateWord(long state, long leastLayout) {
    return leastLayout << STATE_BITS | state;
  }

  /** The bytes of a size word. */
  public static long sizeOf(long word) {
    return word & SIZE_MASK;
  }

  /** The epoch of a size word, 16 bits. */
  public static int epochOf(long word) {
    return (int) (word >>> EPOCH_SHIFT);
  }

  /**
   * Whether the region is direct. Its size is then a lower bound, which only the home may change.
   */
  public static boolean isDirect(long word) {
    return (word & DIRECT) != 0;
  }

  /** Whether only the home can tell if the region reaches {@code end}. */
  public static boolean mayGoOn(long word, long end) {
    return isDirect(word) && sizeOf(word) < end;
  }

  public static long word(int epoch, long size) {
    return ((long) epoch << EPOCH_SHIFT) | size;
  }

  public static long word(int epoch, boolean direct, long size) {
    return word(epoch, size) | (direct ? DIRECT : 0);
  }

  /** {@link #WANTS_COPIES} while a host writes a range to all copies and the home at once. */
  public static long wantsCopiesWhile(long from, long to) {
    long first = from >>> BLOCK_BITS;
    long count = ((to - 1) >>> BLOCK_BITS) - first + 1;
    return count << COUNT_SHIFT | first << 1 | 1;
  }

  /** Where the range of {@link #wantsCopiesWhile} begins. */
  public static long writtenFrom(long wantsCopies) {
    return (wantsCopies & FIRST_MASK) >>> 1 << BLOCK_BITS;
  }

  /** Where it ends. The same if there is none. */
  public static long writtenTo(long wantsCopies) {
    return writtenFrom(wantsCopies) + (wantsCopies >>> COUNT_SHIFT << BLOCK_BITS);
  }

  /** A time word as a time. */
  public static Instant instant(long nanos) {
    return Instant.ofEpochSecond(
        Math.floorDiv(nanos, NANOS_PER_SECOND), Math.floorMod(nanos, NANOS_PER_SECOND));
  }

  /** The time of a change, by the rule of {@link ChangeTimes}. */
  public static long after(long lastChange, long now) {
    return ChangeTimes.after(lastChange, now);
  }

  /**
   * A time as a word. A time outside the years 1677 to 2262 becomes the nearest one that a word can
   * hold.
   */
  public static long nanos(Instant time) {
    try {
      return Math.addExact(
          Math.multiplyExact(time.getEpochSecond(), NANOS_PER_SECOND), time.getNano());
    } catch (ArithmeticException e) {
      return time.getEpochSecond() < 0 ? Long.MIN_VALUE : Long.MAX_VALUE;
    }
  }
}
