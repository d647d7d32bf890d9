package io.regionfs.testing;

/** How often random tests and tests under load repeat their steps. */
public final class Rounds {
  private static final boolean LONG = Boolean.getBoolean("regionfs.long");

  private Rounds() {}

  /** Returns the second number with {@code scripts/test --long}, and else the first. */
  public static int of(int usual, int whenLong) {
    return LONG ? whenLong : usual;
  }
}
