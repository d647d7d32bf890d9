package io.regionfs.testing;

import java.util.Arrays;
import java.util.stream.LongStream;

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

  /**
   * For a test that runs once for each seed: those of {@code -Dregionfs.seed=7,39}, or else these.
   */
  public static LongStream choose(LongStream usual) {
    String chosen = System.getProperty("regionfs.seed");
    return chosen == null ? usual : Arrays.stream(chosen.split(",")).mapToLong(Long::parseLong);
  }
}
