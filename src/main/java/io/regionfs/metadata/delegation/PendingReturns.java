package io.regionfs.metadata.delegation;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * The inodes that this node has given up, while the service has not committed their return. Nobody
 * can answer for them. Not safe for use by several threads.
 */
final class PendingReturns {
  /** Each is sorted. */
  private final List<long[]> returns = new ArrayList<>();

  void add(List<Long> inodes) {
    returns.add(inodes.stream().mapToLong(Long::longValue).sorted().toArray());
  }

  boolean containsAny(List<Long> inodes) {
    return inodes.stream().anyMatch(this::contains);
  }

  private boolean contains(long inode) {
    return returns.stream().anyMatch(inodes -> Arrays.binarySearch(inodes, inode) >= 0);
  }

  /** The service has committed all returns. */
  void clear() {
    returns.clear();
  }
}
