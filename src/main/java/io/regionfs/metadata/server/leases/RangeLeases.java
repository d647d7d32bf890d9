package io.regionfs.metadata.server.leases;

import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.stream.LongStream;

/**
 * The leases on inodes that are many and seldom change. A holder has one lease for a range of inode
 * numbers, and counts as a holder of each inode in it that was granted to anybody. So an inode
 * takes one bit, however many nodes have it. In return, a change may recall it from a node that
 * never had it.
 */
final class RangeLeases {
  private static final int RANGE_BITS = 14;

  /** A range takes at most as much memory as so many leases on single inodes. */
  static final int WEIGHT = 100;

  private static final int[] NONE = {};

  private final Map<Long, Range> ranges = new HashMap<>();
  private final int mostRanges;
  private int size;

  /** Neither set is empty. */
  private record Range(BitSet granted, Set<Integer> holders) {}

  RangeLeases(int mostRanges) {
    this.mostRanges = mostRanges;
  }

  /** The number of pairs of a range and a holder. */
  int size() {
    return size;
  }

  /** False if there is no room for the inode's range. */
  boolean add(long inode, int holder) {
    Range range = ranges.get(inode >>> RANGE_BITS);
    if (range == null) {
      if (ranges.size() >= mostRanges) {
        return false;
      }
      range = new Range(new BitSet(), new HashSet<>());
      ranges.put(inode >>> RANGE_BITS, range);
    }
    range.granted.set(bitOf(inode));
    size += range.holders.add(holder) ? 1 : 0;
    return true;
  }

  int[] holders(long inode) {
    Range range = ranges.get(inode >>> RANGE_BITS);
    return range == null || !range.granted.get(bitOf(inode))
        ? NONE
        : range.holders.stream().mapToInt(Integer::intValue).toArray();
  }

  /** Takes the inode from all holders. They keep the rest of its range. */
  void remove(long inode) {
    Range range = ranges.get(inode >>> RANGE_BITS);
    if (range != null) {
      range.granted.clear(bitOf(inode));
      if (range.granted.isEmpty()) {
        ranges.remove(inode >>> RANGE_BITS);
        size -= range.holders.size();
      }
    }
  }

  LongStream inodes() {
    return ranges.entrySet().stream()
        .flatMapToLong(range ->
            range.getValue().granted.stream()
                .mapToLong(bit -> (range.getKey() << RANGE_BITS) + bit));
  }

  void removeHolder(int holder) {
    for (Range range : ranges.values()) {
      size -= range.holders.remove(holder) ? 1 : 0;
    }
    ranges.values().removeIf(range -> range.holders.isEmpty());
  }

  private static int bitOf(long inode) {
    return (int) inode & ((1 << RANGE_BITS) - 1);
  }
}
