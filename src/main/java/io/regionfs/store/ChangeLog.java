package io.regionfs.store;

import io.regionfs.data.Changes.Range;
import io.regionfs.model.Block;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Counts the changes of a region other than appends, and has the ranges of the latest ones. Hosts
 * with mappings ask for them. Guarded by the monitor of the {@link RegionSlot}.
 */
final class ChangeLog {
  /** The answer must fit a message. */
  private static final int MOST_RANGES = 1024;

  /** The newest comes first. No change in between is missing. */
  private final Deque<Range> latest = new ArrayDeque<>(1);

  private long count;

  long count() {
    return count;
  }

  void add(long from, long to) {
    count++;
    latest.addFirst(new Range(from, to));
    if (latest.size() > MOST_RANGES) {
      latest.removeLast();
    }
  }

  /** Any byte may have changed. */
  void addUnknown() {
    count++;
    latest.clear();
  }

  /** The blocks that have changed since the log had this count; null if that is not known. */
  @Nullable List<Range> since(long earlier) {
    if (earlier > count || earlier < count - latest.size()) {
      return null;
    }
    ExtentSet blocks = new ExtentSet();
    latest.stream()
        .limit(count - earlier)
        .forEach(
            one ->
                blocks.add(one.from() & -Block.BYTES, (one.to() + Block.BYTES - 1) & -Block.BYTES));
    List<Range> ranges = new ArrayList<>();
    blocks.forEach(0, Long.MAX_VALUE, (from, to) -> ranges.add(new Range(from, to)));
    return ranges;
  }
}
