package io.regionfs.fs.fuse.activity;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.LongSupplier;

/**
 * Estimates which files are opened, read and written most. Its memory is fixed, so it counts only
 * some files: a file takes a slot over when it is used more than the file that has the slot. A file
 * may be missing or have been used more than shown, but never less. Safe for use by many threads,
 * which take no lock.
 */
public final class BusyFiles {
  /** Each file can be in this many slots, which follow each other. */
  private static final int WAYS = 4;

  private static final int SLOTS = 1024;

  /** A request counts as much as this many bytes, for how busy a file is. */
  private static final long REQUEST_BYTES = 4096;

  private static final long SPREAD = 0x9E3779B97F4A7C15L; // 2^64 / golden ratio

  private static final int INODE = 0;
  private static final int CREDIT = 1;
  private static final int READS = 2;
  private static final int READ_BYTES = 3;
  private static final int WRITES = 4;
  private static final int WRITTEN_BYTES = 5;
  private static final int OPENS = 6;
  private static final int FIELDS = 8; // opens have no bytes, but are counted like the others

  private final LongSupplier clock;

  private volatile Period before;
  private volatile Period now;

  /** How a file was used, per second. */
  public record Use(
      long inode,
      double reads,
      double readBytes,
      double writes,
      double writtenBytes,
      double opens) {
    double weight() {
      return (reads + writes + opens) * REQUEST_BYTES + readBytes + writtenBytes;
    }
  }

  private static final class Period {
    private final AtomicLongArray slots = new AtomicLongArray(SLOTS * FIELDS);
    private final long start;

    private Period(long start) {
      this.start = start;
    }

    long get(int slot, int field) {
      return slots.get(slot * FIELDS + field);
    }

    void add(int slot, int field, long value) {
      slots.addAndGet(slot * FIELDS + field, value);
    }
  }

  /**
   * @param clock as {@link System#nanoTime}
   */
  public BusyFiles(LongSupplier clock) {
    this.clock = clock;
    this.before = new Period(clock.getAsLong());
    this.now = before;
  }

  void read(long inode, long bytes) {
    used(inode, READS, bytes);
  }

  void written(long inode, long bytes) {
    used(inode, WRITES, bytes);
  }

  /** Of a file that the kernel reads itself or has cached, nothing else is seen. */
  void opened(long inode) {
    used(inode, OPENS, 0);
  }

  private void used(long inode, int requests, long bytes) {
    Period period = now;
    long weight = REQUEST_BYTES + bytes;
    int first = (int) ((inode * SPREAD) >>> 54) & -WAYS;
    int weakest = first;
    for (int slot = first; slot < first + WAYS; slot++) {
      if (period.get(slot, INODE) == inode) {
        period.add(slot, CREDIT, weight);
        period.add(slot, requests, 1);
        period.add(slot, requests + 1, bytes);
        return;
      }
      if (period.get(slot, CREDIT) < period.get(weakest, CREDIT)) {
        weakest = slot;
      }
    }
    // Two threads may take the slot over at once. Then one of the files has a few counts of the
    // other.
    if (period.slots.addAndGet(weakest * FIELDS + CREDIT, -weight) < 0) {
      for (int field = READS; field < FIELDS; field++) {
        period.slots.set(weakest * FIELDS + field, 0);
      }
      period.slots.set(weakest * FIELDS + CREDIT, weight);
      period.slots.set(weakest * FIELDS + INODE, inode);
      period.add(weakest, requests, 1);
      period.add(weakest, requests + 1, bytes);
    }
  }

  /** Begins a new period and forgets the one before the last. */
  public void nextPeriod() {
    Period next = new Period(clock.getAsLong());
    before = now;
    now = next;
  }

  /** The busiest files of this period and the one before, with the busiest first. */
  public List<Use> busiest(int most) {
    Period earlier = before;
    Period current = now;
    double seconds = Math.max(0.1, (clock.getAsLong() - earlier.start) / 1e9);
    List<Use> files = new ArrayList<>();
    for (int slot = 0; slot < SLOTS; slot++) {
      add(current, slot, earlier, seconds, files);
    }
    if (earlier != current) {
      for (int slot = 0; slot < SLOTS; slot++) {
        if (find(current, earlier.get(slot, INODE)) < 0) {
          add(earlier, slot, earlier, seconds, files);
        }
      }
    }
    return files.stream()
        .sorted(Comparator.comparingDouble(Use::weight).reversed())
        .limit(most)
        .toList();
  }

  private static void add(
      Period period, int slot, Period earlier, double seconds, List<Use> files) {
    long inode = period.get(slot, INODE);
    if (inode == 0) {
      return;
    }
    int other = period == earlier ? -1 : find(earlier, inode);
    double[] sums = new double[FIELDS];
    for (int field = READS; field < FIELDS; field++) {
      long count = period.get(slot, field) + (other < 0 ? 0 : earlier.get(other, field));
      sums[field] = count / seconds;
    }
    files.add(
        new Use(
            inode, sums[READS], sums[READ_BYTES], sums[WRITES], sums[WRITTEN_BYTES], sums[OPENS]));
  }

  private static int find(Period period, long inode) {
    int first = (int) ((inode * SPREAD) >>> 54) & -WAYS;
    for (int slot = first; slot < first + WAYS; slot++) {
      if (period.get(slot, INODE) == inode) {
        return slot;
      }
    }
    return -1;
  }
}
