package io.regionfs.memory;

/**
 * What ends a wait for a word: any value outside of a range. The bounds are unsigned and inclusive.
 * Several waits for one word share one condition, the intersection of their ranges.
 */
public record WordCondition(long low, long high) {
  /** The empty range. */
  public static final WordCondition ALWAYS = new WordCondition(1, 0);

  public static WordCondition differsFrom(long known) {
    return new WordCondition(known, known);
  }

  public static WordCondition atLeast(long least) {
    return least == 0 ? ALWAYS : new WordCondition(0, least - 1);
  }

  public boolean isMetBy(long value) {
    return Long.compareUnsigned(value, low) < 0 || Long.compareUnsigned(value, high) > 0;
  }

  /** The condition that is met when this one or the other is. */
  public WordCondition or(WordCondition other) {
    return new WordCondition(
        Long.compareUnsigned(low, other.low) > 0 ? low : other.low,
        Long.compareUnsigned(high, other.high) < 0 ? high : other.high);
  }
}
