package io.regionfs.memory;

import io.regionfs.base.model.ExtentSet;
import io.regionfs.proto.ChangedRanges;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What was written in a file since an earlier version. Ranges may include unchanged bytes.
 *
 * @param version the present one, with a number for each part; empty if a home cannot tell
 * @param ranges null unless the home can prove that they lack no write that has returned
 */
public record WrittenRanges(List<Long> version, @Nullable List<Range> ranges) {
  public static final WrittenRanges UNKNOWN = new WrittenRanges(List.of(), null);

  /** Unlike 0, it makes a home keep the ranges of its writes from now on. */
  private static final long NO_NUMBER = 1;

  /** Offsets in the file. */
  public record Range(long from, long to) {
    public static final Range ALL = new Range(0, Long.MAX_VALUE);

    /** Long.MAX_VALUE if the range has no end. */
    public long length() {
      return to == Long.MAX_VALUE ? to : to - from;
    }

    public static List<Range> listOf(ExtentSet set) {
      List<Range> ranges = new ArrayList<>();
      set.forEach(0, Long.MAX_VALUE, (from, to) -> ranges.add(new Range(from, to)));
      return ranges;
    }

    /** The shortest range that includes both. */
    public Range spanWith(@Nullable Range other) {
      return other == null ? this : new Range(Math.min(from, other.from), Math.max(to, other.to));
    }
  }

  public static ChangedRanges message(List<Range> ranges) {
    ChangedRanges.Builder message = ChangedRanges.newBuilder();
    ranges.forEach(range -> message.addBounds(range.from()).addBounds(range.to()));
    return message.build();
  }

  public static List<Range> rangesOf(ChangedRanges message) {
    List<Range> ranges = new ArrayList<>();
    for (int i = 0; i + 1 < message.getBoundsCount(); i += 2) {
      ranges.add(new Range(message.getBounds(i), message.getBounds(i + 1)));
    }
    return ranges;
  }

  /** The number of a version of one part; {@link #NO_NUMBER} for any other version. */
  public static long numberOf(List<Long> version) {
    return version.size() == 1 ? version.get(0) : NO_NUMBER;
  }

  /** Those of a file of several parts. */
  public static WrittenRanges sum(List<WrittenRanges> parts) {
    List<Long> version = new ArrayList<>();
    List<Range> ranges = new ArrayList<>();
    boolean known = true;
    for (WrittenRanges part : parts) {
      version.addAll(part.version);
      if (part.ranges == null) {
        known = false;
      } else {
        ranges.addAll(part.ranges);
      }
    }
    return version.size() < parts.size()
        ? UNKNOWN
        : new WrittenRanges(version, known ? ranges : null);
  }
}
