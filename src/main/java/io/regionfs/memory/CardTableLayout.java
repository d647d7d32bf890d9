package io.regionfs.memory;

import io.regionfs.base.model.Block;

/**
 * The layout of a <em>card table</em>, by which a home learns of one-sided writes. Each byte, or
 * card, stands for a range of the region. A writer sets the cards of its range after the data, in
 * the same chain, and the home clears them when it takes them into its log. So any number of
 * writers need neither atomics nor a position, and the table cannot overflow.
 *
 * <pre>
 *     0  any byte may have changed
 *     1  the first 32 MiB, a card for each block
 *  8193  the next 32 MiB, a card for two blocks
 * 12289  the next 64 MiB, a card for four blocks, and so on: 4,096 cards for each doubling
 * </pre>
 *
 * @param address of the table, in work requests of other hosts
 */
public record CardTableLayout(long address, int key) {
  public static final int ANY = 0;

  private static final int FIRST = ANY + 1;
  private static final int DOUBLING_BITS = 12;

  /** Whole words. */
  public static final int BYTES = (at(Region.MAX_SIZE - 1) + Long.BYTES) & -Long.BYTES;

  /** A longer write sets {@link #ANY} instead. */
  public static final int MOST_AT_ONCE = 4096;

  /** The card of a byte of the region. */
  public static int at(long offset) {
    long block = offset / Block.BYTES;
    int shift = Math.max(0, Long.SIZE - 1 - Long.numberOfLeadingZeros(block) - DOUBLING_BITS);
    return FIRST + (shift << DOUBLING_BITS) + (int) (block >> shift);
  }

  /** The first byte of the region for which a card stands. */
  public static long startOf(int card) {
    int shift = Math.max(0, ((card - FIRST) >> DOUBLING_BITS) - 1);
    return ((long) (card - FIRST - (shift << DOUBLING_BITS)) << shift) * Block.BYTES;
  }
}
