package io.regionfs.memory;

import io.regionfs.base.model.ExtentSet;
import java.util.Arrays;

/** The ranges of a file that its origin has no data for. They read as zeros. */
public final class Holes {
  public static final Holes NONE = new Holes(new long[0]);

  /** The first offset of each hole and the one behind it, ascending. */
  private final long[] bounds;

  public Holes(long[] bounds) {
    this.bounds = bounds.clone();
  }

  public boolean isEmpty() {
    return bounds.length == 0;
  }

  /** Whether the range is within a hole. */
  public boolean cover(long offset, long length) {
    return nextData(offset) >= offset + length;
  }

  /** The parts of a range that are no holes. */
  public ExtentSet dataIn(long offset, long end) {
    ExtentSet data = new ExtentSet();
    for (long from = nextData(offset), to; from < end; from = nextData(to)) {
      to = Math.min(end, nextHole(from, end));
      data.add(from, to);
    }
    return data;
  }

  /** The offset itself, or else the end of the hole that it is in. */
  public long nextData(long offset) {
    int passed = boundsUpTo(offset);
    return passed % 2 == 1 ? bounds[passed] : offset;
  }

  /** The offset itself if it is in a hole, or else the start of the next one, or else the size. */
  public long nextHole(long offset, long size) {
    int passed = boundsUpTo(offset);
    return passed % 2 == 1 ? offset : passed < bounds.length ? bounds[passed] : size;
  }

  private int boundsUpTo(long offset) {
    int found = Arrays.binarySearch(bounds, offset);
    return found >= 0 ? found + 1 : -found - 1;
  }

  public long bytes() {
    long sum = 0;
    for (int i = 0; i < bounds.length; i += 2) {
      sum += bounds[i + 1] - bounds[i];
    }
    return sum;
  }
}
