package io.regionfs.fs.fuse.activity;

import java.util.Arrays;

/**
 * How long requests took. Bucket {@code i} counts those that took at most {@link
 * #boundMicros}{@code (i)} and longer than the bound before. The last bucket has no bound.
 */
public final class Latencies {
  /** The last bound is 2^24 µs, about 17 s. */
  public static final int BOUNDS = 25;

  public static final Latencies NONE = new Latencies(new long[BOUNDS + 1], 0);

  private final long[] counts;
  private final long nanos;

  /**
   * @param counts of each bucket; not copied
   * @param nanos the sum
   */
  Latencies(long[] counts, long nanos) {
    this.counts = counts;
    this.nanos = nanos;
  }

  public static long boundMicros(int bucket) {
    return 1L << bucket;
  }

  static int bucket(long nanos) {
    long micros = (Math.max(1, nanos) - 1) / 1_000; // whole ones below, so that 1000 ns is 1 µs
    return Math.min(BOUNDS, Long.SIZE - Long.numberOfLeadingZeros(micros));
  }

  /** The number of requests in each bucket. */
  public long[] counts() {
    return counts.clone();
  }

  public double seconds() {
    return nanos / 1e9;
  }

  public long count() {
    return Arrays.stream(counts).sum();
  }

  public Latencies plus(Latencies other) {
    return combine(other, 1);
  }

  public Latencies minus(Latencies earlier) {
    return combine(earlier, -1);
  }

  private Latencies combine(Latencies other, int sign) {
    long[] sums = new long[counts.length];
    Arrays.setAll(sums, i -> counts[i] + sign * other.counts[i]);
    return new Latencies(sums, nanos + sign * other.nanos);
  }

  /** The mean in microseconds; 0 if there was no request. */
  public long meanMicros() {
    long count = count();
    return count == 0 ? 0 : nanos / count / 1_000;
  }

  /**
   * At least this part of the requests took at most the result, in microseconds. It is the bound of
   * a bucket; 0 if there was no request.
   */
  public long quantileMicros(double part) {
    long wanted = (long) Math.ceil(part * count());
    long seen = 0;
    for (int i = 0; wanted > 0 && i < counts.length; i++) {
      seen += counts[i];
      if (seen >= wanted) {
        return boundMicros(i);
      }
    }
    return 0;
  }
}
