package io.regionfs.base.model;

import java.util.Arrays;

/**
 * The set of the bytes of a region that hold memory, as sorted ranges that neither overlap nor
 * touch. Guarded by its owner's lock. Most regions have one range, and some a million. So the
 * ranges are in arrays of limited length, which take 16 bytes per range.
 */
public final class ExtentSet {
  private static final int MOST_IN_LEAF = 1024;
  private static final Leaf[] NONE = {};

  /** Called for each range, from {@code from} (inclusive) to {@code to} (exclusive). */
  @FunctionalInterface
  public interface Visitor {
    void visit(long from, long to);
  }

  /** Some neighbouring ranges, at least one. */
  private static final class Leaf {
    private long[] starts;
    private long[] ends;
    private int count;

    private Leaf(int capacity) {
      starts = new long[capacity];
      ends = new long[capacity];
    }

    private long end() {
      return ends[count - 1];
    }

    private void insert(int index, long start, long end) {
      if (count == starts.length) {
        int capacity = Math.min(MOST_IN_LEAF, count + (count >> 1) + 1);
        starts = Arrays.copyOf(starts, capacity);
        ends = Arrays.copyOf(ends, capacity);
      }
      System.arraycopy(starts, index, starts, index + 1, count - index);
      System.arraycopy(ends, index, ends, index + 1, count - index);
      starts[index] = start;
      ends[index] = end;
      count++;
    }

    private void remove(int index) {
      count--;
      System.arraycopy(starts, index + 1, starts, index, count - index);
      System.arraycopy(ends, index + 1, ends, index, count - index);
    }

    /** Moves the ranges from an index on into a new leaf. */
    private Leaf split(int index) {
      Leaf rest = new Leaf(MOST_IN_LEAF);
      rest.count = count - index;
      System.arraycopy(starts, index, rest.starts, 0, rest.count);
      System.arraycopy(ends, index, rest.ends, 0, rest.count);
      count = index;
      return rest;
    }
  }

  private Leaf[] leaves = NONE;
  private int leafCount;
  private int count;
  private long bytes;

  public static ExtentSet of(long from, long to) {
    ExtentSet set = new ExtentSet();
    set.add(from, to);
    return set;
  }

  public int count() {
    return count;
  }

  /** Sum of the lengths of all ranges. */
  public long bytes() {
    return bytes;
  }

  public long bytesBelow(long position) {
    long[] sum = {0};
    forEach(0, position, (from, to) -> sum[0] += to - from);
    return sum[0];
  }

  /** The end of the last range, or 0. */
  public long end() {
    return leafCount == 0 ? 0 : leaves[leafCount - 1].end();
  }

  /** Whether every byte of a range is in the set; an empty range is. */
  public boolean contains(long from, long to) {
    if (from >= to) {
      return true;
    }
    int leaf = leafEndingAfter(from);
    if (leaf == leafCount) {
      return false;
    }
    int i = firstEndingAfter(leaves[leaf], from);
    return leaves[leaf].starts[i] <= from && leaves[leaf].ends[i] >= to;
  }

  public boolean intersects(long from, long to) {
    long member = from < to ? nextMember(from) : -1;
    return member >= 0 && member < to;
  }

  /** The first position in the set that is at or after the given one, or −1. */
  public long nextMember(long position) {
    int leaf = leafEndingAfter(position);
    return leaf == leafCount
        ? -1
        : Math.max(position, leaves[leaf].starts[firstEndingAfter(leaves[leaf], position)]);
  }

  /** The first position outside the set that is at or after the given one. */
  public long nextGap(long position) {
    int leaf = leafEndingAfter(position);
    if (leaf == leafCount) {
      return position;
    }
    int i = firstEndingAfter(leaves[leaf], position);
    return leaves[leaf].starts[i] <= position ? leaves[leaf].ends[i] : position;
  }

  /** Where the range that contains this position starts; the position itself if none does. */
  public long startOfRange(long position) {
    int leaf = leafEndingAfter(position);
    return leaf == leafCount
        ? position
        : Math.min(position, leaves[leaf].starts[firstEndingAfter(leaves[leaf], position)]);
  }

  public void add(long from, long to) {
    checkRange(from, to);
    long newStart = from;
    long newEnd = to;
    int leaf = leafEndingAfter(from - 1);
    int index = leaf == leafCount ? 0 : firstEndingAfter(leaves[leaf], from - 1);
    while (leaf < leafCount && leaves[leaf].starts[index] <= to) {
      newStart = Math.min(newStart, leaves[leaf].starts[index]);
      newEnd = Math.max(newEnd, leaves[leaf].ends[index]);
      remove(leaf, index);
      if (leaf < leafCount && index == leaves[leaf].count) {
        leaf++;
        index = 0;
      }
    }
    insert(leaf, index, newStart, newEnd);
  }

  /** Removes a range. Returns how many bytes of it were in the set. */
  public long remove(long from, long to) {
    checkRange(from, to);
    long before = bytes;
    int leaf = leafEndingAfter(from);
    while (leaf < leafCount) {
      int index = firstEndingAfter(leaves[leaf], from);
      long start = leaves[leaf].starts[index];
      long end = leaves[leaf].ends[index];
      if (start >= to) {
        break;
      }
      remove(leaf, index);
      if (end > to) {
        add(to, end);
      }
      if (start < from) {
        add(start, from);
      }
      leaf = leafEndingAfter(from);
    }
    return before - bytes;
  }

  /** Visits the parts of a range that are in the set, in order. The visitor must not change it. */
  public void forEach(long from, long to, Visitor visitor) {
    if (from >= to) {
      return;
    }
    int leaf = leafEndingAfter(from);
    int index = leaf == leafCount ? 0 : firstEndingAfter(leaves[leaf], from);
    for (; leaf < leafCount; leaf++, index = 0) {
      for (; index < leaves[leaf].count; index++) {
        long start = leaves[leaf].starts[index];
        if (start >= to) {
          return;
        }
        visitor.visit(Math.max(from, start), Math.min(to, leaves[leaf].ends[index]));
      }
    }
  }

  /** The parts of a range that are not in the set, in order, as a set of their own. */
  public ExtentSet gaps(long from, long to) {
    ExtentSet gaps = new ExtentSet();
    long[] at = {from};
    forEach(
        from,
        to,
        (start, end) -> {
          if (start > at[0]) {
            gaps.add(at[0], start);
          }
          at[0] = end;
        });
    if (at[0] < to) {
      gaps.add(at[0], to);
    }
    return gaps;
  }

  private static void checkRange(long from, long to) {
    if (from < 0 || from >= to) {
      throw new IllegalArgumentException("not a range: " + from + " to " + to);
    }
  }

  /** The first leaf with a range that ends after a position; {@link #leafCount} if none has. */
  private int leafEndingAfter(long position) {
    int low = 0;
    int high = leafCount;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (leaves[middle].end() <= position) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  private static int firstEndingAfter(Leaf leaf, long position) {
    int found = Arrays.binarySearch(leaf.ends, 0, leaf.count, position + 1);
    return found >= 0 ? found : -found - 1;
  }

  /** Removes a range, and its leaf if it was the only one there. */
  private void remove(int leaf, int index) {
    bytes -= leaves[leaf].ends[index] - leaves[leaf].starts[index];
    count--;
    leaves[leaf].remove(index);
    if (leaves[leaf].count == 0) {
      leafCount--;
      System.arraycopy(leaves, leaf + 1, leaves, leaf, leafCount - leaf);
    }
  }

  /** Adds a range before the one at a place, or after all if there is none. */
  private void insert(int before, int index, long start, long end) {
    int leaf = before;
    int at = index;
    if (at == 0 && leaf > 0) {
      leaf--; // the end of the leaf before is the same place
      at = leaves[leaf].count;
    }
    if (leafCount == 0) {
      insertLeaf(0, new Leaf(1));
    } else if (leaves[leaf].count == MOST_IN_LEAF) {
      // Ranges are often added in ascending order: then each leaf stays full.
      int half = at == MOST_IN_LEAF ? MOST_IN_LEAF : MOST_IN_LEAF / 2;
      insertLeaf(leaf + 1, leaves[leaf].split(half));
      if (at >= half) {
        leaf++;
        at -= half;
      }
    }
    leaves[leaf].insert(at, start, end);
    bytes += end - start;
    count++;
  }

  private void insertLeaf(int index, Leaf leaf) {
    if (leafCount == leaves.length) {
      leaves = Arrays.copyOf(leaves, leafCount + (leafCount >> 1) + 1);
    }
    System.arraycopy(leaves, index, leaves, index + 1, leafCount - index);
    leaves[index] = leaf;
    leafCount++;
  }

  @Override
  public String toString() {
    StringBuilder text = new StringBuilder("{");
    forEach(
        0,
        Long.MAX_VALUE,
        (from, to) ->
            text.append(text.length() == 1 ? "" : ", ").append(from).append("..").append(to));
    return text.append('}').toString();
  }
}
