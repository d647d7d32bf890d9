package io.regionfs.memory;

import java.util.concurrent.atomic.LongAdder;

/** Counts the bytes that were read and written in one way. Safe for use by many threads. */
public final class ByteCounts {
  private final LongAdder read = new LongAdder();
  private final LongAdder written = new LongAdder();

  public void read(long bytes) {
    read.add(bytes);
  }

  public void written(long bytes) {
    written.add(bytes);
  }

  public long readBytes() {
    return read.sum();
  }

  public long writtenBytes() {
    return written.sum();
  }
}
