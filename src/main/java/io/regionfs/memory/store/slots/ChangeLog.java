package io.regionfs.memory.store.slots;

import io.regionfs.base.model.Block;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.memory.Region;
import io.regionfs.memory.WrittenRanges.Range;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Counts changes, and has the ranges of the latest ones. Not for several threads. */
final class ChangeLog {
  /** The answer must fit a message. */
  private static final int MOST_RANGES = 1024;

  /** The newest comes first. No change in between is missing. */
  private final Deque<Range> latest = new ArrayDeque<>(1);

  private long count;

  /** Until somebody knows the count, the newest range may grow. */
  private boolean countTaken;

  long takeCount() {
    countTaken = true;
    return count;
  }

  void add(long from, long to) {
    Range blocks =
        new Range(
            from & -Block.BYTES, (Math.min(to, Region.MAX_SIZE) + Block.BYTES - 1) & -Block.BYTES);
    Range newest = countTaken ? null : latest.peekFirst();
    if (newest != null && newest.from() <= blocks.to() && blocks.from() <= newest.to()) {
      latest.addFirst(blocks.spanWith(latest.removeFirst()));
    } else if (from < to) {
      count++;
      countTaken = false;
      latest.addFirst(blocks);
    }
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
    latest.stream().limit(count - earlier).forEach(one -> blocks.add(one.from(), one.to()));
    return Range.listOf(blocks);
  }
}
