package io.regionfs.simulation;

import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;

/**
 * What a seed combines.
 *
 * @param loads mostly one, so that its programs meet each other and the faults more often
 * @param copies how many hosts keep a file
 * @param scarce whether hosts get full, so that files move or go on in further parts
 * @param moves whether files are moved, and their number of copies is changed
 * @param seals whether files are sealed while they are in use, so that hosts keep cached copies
 * @param contended whether all writers use one file at the same pace, so that their calls alternate
 */
record Features(
    List<Load> loads,
    int nodes,
    int copies,
    boolean stripes,
    boolean quota,
    boolean scarce,
    boolean moves,
    boolean seals,
    boolean powerLoss,
    boolean contended) {
  enum Load {
    NAMES(2),
    JOBS(2),
    QUOTA_OF_FILES(1),
    APPENDS(6),
    OVERWRITES(4),
    LOCKS(3);

    private final int weight;

    Load(int weight) {
      this.weight = weight;
    }
  }

  static Features of(Scheduler scheduler) {
    List<Load> weighted =
        Stream.of(Load.values())
            .flatMap(load -> Collections.nCopies(load.weight, load).stream())
            .toList();
    Load load = scheduler.oneOf(weighted);
    int copies = scheduler.oneOf(List.of(1, 1, 1, 2, 2, 2, 2, 3));
    boolean stripes = scheduler.oneIn(load == Load.OVERWRITES ? 2 : 3);
    int nodes =
        Math.max(
            stripes ? 2 * copies : copies, scheduler.oneOf(List.of(2, 2, 3, 3, 3, 3, 4, 4, 5, 8)));

    return new Features(
        scheduler.oneIn(40) ? List.of(Load.values()) : List.of(load),
        nodes,
        copies,
        stripes,
        scheduler.oneIn(4),
        scheduler.oneIn(4),
        scheduler.oneIn(3),
        scheduler.oneIn(5),
        scheduler.oneIn(4),
        load == Load.LOCKS || !scheduler.oneIn(3));
  }

  /** The loads on the bytes of files. */
  List<Load> fileLoads() {
    return loads.stream().filter(load -> load.compareTo(Load.APPENDS) >= 0).toList();
  }

  /** Whether programs also use the {@link LockFile}. It would draw faults away from writes. */
  boolean locksRanges() {
    return fileLoads().isEmpty() || loads.size() > 1;
  }

  boolean isOnly(Load load) {
    return loads.equals(List.of(load));
  }

  long memoryBytes() {
    return scarce ? 1 << 20 : 64 << 20;
  }

  /** Whether a change of a name is safe only after {@code fsync}. */
  boolean needsSync() {
    return powerLoss && copies == 1;
  }
}
