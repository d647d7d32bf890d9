package io.regionfs.simulation;

import java.util.List;

/**
 * What a seed combines.
 *
 * @param loads mostly one, so that its programs meet each other and the faults more often
 * @param copies how many hosts keep a file
 * @param scarce whether hosts get full, so that files move or go on in further parts
 * @param moves whether files are moved, and their number of copies is changed
 */
record Features(
    List<Load> loads,
    int nodes,
    int copies,
    boolean stripes,
    boolean quota,
    boolean scarce,
    boolean moves,
    boolean powerLoss) {
  enum Load {
    NAMES,
    QUOTA_OF_FILES,
    APPENDS,
    OVERWRITES,
    LOCKS
  }

  static Features of(Scheduler scheduler) {
    int nodes = scheduler.oneOf(List.of(2, 2, 3, 3, 3, 4, 4, 5, 8));
    int copies = Math.min(nodes, scheduler.oneOf(List.of(1, 1, 2, 2, 3)));
    List<Load> all = List.of(Load.values());
    return new Features(
        scheduler.oneIn(15) ? all : List.of(scheduler.oneOf(all)),
        nodes,
        copies,
        2 * copies <= nodes && scheduler.oneIn(2),
        scheduler.oneIn(4),
        scheduler.oneIn(3),
        scheduler.oneIn(3),
        scheduler.oneIn(3));
  }

  /** The loads on the bytes of files. */
  List<Load> fileLoads() {
    return loads.stream().filter(load -> load.compareTo(Load.APPENDS) >= 0).toList();
  }

  long memoryBytes() {
    return scarce ? 1 << 20 : 64 << 20;
  }

  /** Whether a change of a name is safe only after {@code fsync}. */
  boolean needsSync() {
    return powerLoss && copies == 1;
  }
}
