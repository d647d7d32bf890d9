package io.regionfs.copy.archive.snapshot;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.copy.archive.Checksum;
import java.nio.ByteBuffer;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * The {@link Checksum} of a file whose bytes come in any order, each once. Safe for use by many
 * threads, which sum their bytes in parallel.
 */
public final class RangeChecksums {
  /** By their starts. Adjacent ones are joined. */
  @GuardedBy("this")
  private final NavigableMap<Long, Run> runs = new TreeMap<>();

  private record Run(long start, long end, long checksum) {
    Run followedBy(Run next) {
      return new Run(start, next.end, Checksum.concat(checksum, next.checksum, next.end - end));
    }
  }

  /** Adds the remaining bytes, and leaves the position as it is. */
  public void add(ByteBuffer bytes, long offset) {
    if (bytes.hasRemaining()) {
      add(new Run(offset, offset + bytes.remaining(), Checksum.of(bytes)));
    }
  }

  private synchronized void add(Run added) {
    var before = runs.lowerEntry(added.end);
    if (before != null && before.getValue().end > added.start) {
      throw new IllegalStateException("the bytes at " + added.start + " have come twice");
    }
    Run run =
        before != null && before.getValue().end == added.start
            ? before.getValue().followedBy(added)
            : added;
    Run after = runs.remove(added.end);
    runs.put(run.start, after == null ? run : run.followedBy(after));
  }

  /** What has not come of a file of this size. */
  public synchronized ExtentSet missing(long size) {
    ExtentSet seen = new ExtentSet();
    runs.values().forEach(run -> seen.add(run.start, run.end));
    return seen.gaps(0, size);
  }

  /** The end of the last bytes. */
  public synchronized long size() {
    return runs.isEmpty() ? 0 : runs.lastEntry().getValue().end;
  }

  /** No byte before the last one may be missing. */
  public synchronized long value() {
    Run all = runs.getOrDefault(0L, new Run(0, 0, 0));
    if (all.end != size()) {
      throw new IllegalStateException("the bytes at " + all.end + " have not come");
    }
    return all.checksum;
  }
}
