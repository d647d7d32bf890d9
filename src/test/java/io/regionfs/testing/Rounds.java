package io.regionfs.testing;

/** How often random tests and tests under load repeat their steps. */
public final class Rounds {
  private static final boolean QUICK = Boolean.getBoolean("regionfs.quick");
  static final boolean LONG = Boolean.getBoolean("regionfs.long");

  private Rounds() {}

  /** Returns the second number with {@code scripts/test --long}, and else the first. */
  public static int of(int usual, int whenLong) {
    return LONG ? whenLong : usual;
  }

  /** The same, with fewer rounds for {@code scripts/test} without options. */
  public static int of(int whenQuick, int usual, int whenLong) {
    return of(QUICK ? whenQuick : usual, whenLong);
  }
}
