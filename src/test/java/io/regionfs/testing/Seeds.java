package io.regionfs.testing;

/** The seeds of random tests. A commit gets the same inputs in each run, and long runs explore. */
public final class Seeds {
  private static final long USUAL = 1;

  private Seeds() {}

  /**
   * Prints and returns that of {@code -Dregionfs.seed}, a new one with {@code scripts/test --long},
   * or else the usual one.
   */
  public static long choose() {
    long seed = Long.getLong("regionfs.seed", Rounds.LONG ? System.nanoTime() : USUAL);
    System.out.println("-Dregionfs.seed=" + seed);
    return seed;
  }
}
