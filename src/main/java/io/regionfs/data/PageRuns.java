package io.regionfs.data;

/**
 * The parts of some pages that are to be written. They are runs of bytes in ascending order, with
 * gaps between them, and their positions count from the beginning of the pages. For one thread,
 * which reuses the object.
 */
public final class PageRuns {
  private final int[] starts;
  private final int[] ends;
  private int size;

  /**
   * @param capacity the largest number of runs
   */
  public PageRuns(int capacity) {
    starts = new int[capacity];
    ends = new int[capacity];
  }

  /** One run, from the beginning. */
  static PageRuns whole(int length) {
    PageRuns whole = new PageRuns(1);
    whole.add(0, length);
    return whole;
  }

  public void clear() {
    size = 0;
  }

  /** Adds bytes after all that were added before. */
  public void add(int start, int end) {
    if (size > 0 && ends[size - 1] == start) {
      ends[size - 1] = end;
      return;
    }
    starts[size] = start;
    ends[size] = end;
    size++;
  }

  public int size() {
    return size;
  }

  public boolean isEmpty() {
    return size == 0;
  }

  /** How many more runs can be added. */
  public int room() {
    return starts.length - size;
  }

  public int start(int run) {
    return starts[run];
  }

  public int end(int run) {
    return ends[run];
  }

  /** The same runs, with positions that count from {@code origin}. */
  public PageRuns from(int origin) {
    PageRuns moved = new PageRuns(size);
    for (int i = 0; i < size; i++) {
      moved.add(starts[i] - origin, ends[i] - origin);
    }
    return moved;
  }

  /** What the runs have of a range. The positions stay the same. */
  PageRuns within(int from, int to) {
    PageRuns some = new PageRuns(size);
    for (int i = 0; i < size; i++) {
      int start = Math.max(from, starts[i]);
      int end = Math.min(to, ends[i]);
      if (start < end) {
        some.add(start, end);
      }
    }
    return some;
  }

  /** The length of all runs together. */
  public int bytes() {
    int bytes = 0;
    for (int i = 0; i < size; i++) {
      bytes += ends[i] - starts[i];
    }
    return bytes;
  }

  /** Where the first run begins. There must be one. */
  public int first() {
    return starts[0];
  }

  /** Where the last run ends. There must be one. */
  public int last() {
    return ends[size - 1];
  }
}
