package io.regionfs.base.model;

import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of one file that one owner has locked, shared or exclusive. The rules are those of
 * fcntl(2):
 *
 * <ul>
 *   <li>A new lock replaces older ones on the same bytes.
 *   <li>Adjacent ranges of the same kind become one range.
 *   <li>If the middle of a range is unlocked, two ranges remain.
 * </ul>
 *
 * <p>Not safe for use by several threads.
 */
public final class LockRanges {
  /**
   * The ranges by their first byte. They are disjoint, and adjacent ranges are of different kinds.
   */
  private final TreeMap<Long, Range> ranges = new TreeMap<>();

  /**
   * A locked range.
   *
   * @param first first byte, from 0
   * @param last last byte, not below the first
   */
  public record Range(long first, long last, boolean exclusive) {}

  /** Locks these bytes, and replaces older locks on them. */
  public void set(long first, long last, boolean exclusive) {
    clear(first, last);
    long from = first;
    long to = last;
    Map.Entry<Long, Range> below = ranges.lowerEntry(first);
    if (below != null && touches(below.getValue(), exclusive, first)) {
      from = below.getKey();
    }
    Range above = last == Long.MAX_VALUE ? null : ranges.get(last + 1);
    if (above != null && above.exclusive == exclusive) {
      to = above.last;
      ranges.remove(above.first);
    }
    ranges.put(from, new Range(from, to, exclusive));
  }

  private static boolean touches(Range below, boolean exclusive, long first) {
    return below.exclusive == exclusive && below.last == first - 1;
  }

  /** Unlocks these bytes. */
  public void clear(long first, long last) {
    Map.Entry<Long, Range> met = ranges.floorEntry(last);
    while (met != null && met.getValue().last >= first) {
      Range range = met.getValue();
      ranges.remove(range.first);
      if (range.last > last) {
        ranges.put(last + 1, new Range(last + 1, range.last, range.exclusive));
      }
      if (range.first < first) {
        ranges.put(range.first, new Range(range.first, first - 1, range.exclusive));
      }
      met = ranges.lowerEntry(Math.max(first, range.first));
    }
  }

  /** Whether all these bytes are locked in this way. */
  public boolean covers(long first, long last, boolean exclusive) {
    Map.Entry<Long, Range> met = ranges.floorEntry(first);
    return met != null && met.getValue().last >= last && met.getValue().exclusive == exclusive;
  }

  /**
   * The lowest range that has any of these bytes, or null; with {@code exclusiveOnly} the lowest
   * exclusive one.
   */
  public @Nullable Range find(long first, long last, boolean exclusiveOnly) {
    Map.Entry<Long, Range> below = ranges.lowerEntry(first);
    long from = below != null && below.getValue().last >= first ? below.getKey() : first;
    for (Range met : ranges.subMap(from, true, last, true).values()) {
      if (!exclusiveOnly || met.exclusive) {
        return met;
      }
    }
    return null;
  }

  /** In ascending order; valid until the next change. */
  public Iterable<Range> all() {
    return ranges.values();
  }

  /** Those of {@link #all} whose first byte is one of these. */
  public Iterable<Range> startingIn(long first, long last) {
    return ranges.subMap(first, true, last, true).values();
  }

  public int size() {
    return ranges.size();
  }

  public boolean isEmpty() {
    return ranges.isEmpty();
  }
}
