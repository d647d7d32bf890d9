package io.regionfs.net.verbs.soft;

import org.jspecify.annotations.Nullable;

/** The pieces of memory from which a message is sent, or into which it is received. */
final class ScatterGatherList {
  final long[] address;
  final int[] length;

  /** The memory of each piece; null for bytes that the device itself holds. */
  final @Nullable SoftMemoryRegion[] region;

  int count;

  ScatterGatherList(int capacity) {
    address = new long[capacity];
    length = new int[capacity];
    region = new SoftMemoryRegion[capacity];
  }

  void clear() {
    count = 0;
  }

  /** Adds a piece, unless it is empty. */
  void add(long from, int bytes, @Nullable SoftMemoryRegion memory) {
    if (bytes > 0) {
      address[count] = from;
      length[count] = bytes;
      region[count] = memory;
      count++;
    }
  }
}
