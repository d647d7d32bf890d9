package io.regionfs.memory;

/**
 * The bytes of an {@link ExtendingWrite}: runs in ascending order, with gaps between them. For one
 * thread.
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

  public int start(int run) {
    return starts[run];
  }

  public int end(int run) {
    return ends[run];
  }

  /** The length of all runs together. */
  public int bytes() {
    int bytes = 0;
    for (int i = 0; i < size; i++) {
      bytes += ends[i] - starts[i];
    }
    return bytes;
  }

  /** Where the last run ends. There must be one. */
  public int last() {
    return ends[size - 1];
  }
}
