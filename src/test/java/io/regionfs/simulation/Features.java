package io.regionfs.simulation;

import java.util.List;

/**
 * What a seed combines.
 *
 * @param copies how many hosts keep a file
 * @param scarce whether hosts get full, so that files move or go on in further parts
 * @param moves whether files are moved, and their number of copies is changed
 */
record Features(
    int nodes,
    int copies,
    boolean stripes,
    boolean quota,
    boolean scarce,
    boolean moves,
    boolean powerLoss) {
  static Features of(Scheduler scheduler) {
    int nodes = scheduler.oneOf(List.of(2, 2, 3, 3, 3, 4, 4, 5, 8));
    int copies = Math.min(nodes, scheduler.oneOf(List.of(1, 1, 2, 2, 3)));
    return new Features(
        nodes,
        copies,
        2 * copies <= nodes && scheduler.oneIn(2),
        scheduler.oneIn(4),
        scheduler.oneIn(3),
        scheduler.oneIn(3),
        scheduler.oneIn(3));
  }

  long memoryBytes() {
    return scarce ? 1 << 20 : 64 << 20;
  }

  /** Whether a change of a name is safe only after {@code fsync}. */
  boolean needsSync() {
    return powerLoss && copies == 1;
  }
}
