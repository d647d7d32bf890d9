package io.regionfs.chaos;

import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** One file or directory, and the programs of all hosts that use it. */
record Job(Place place, Work work) {
  /** The jobs of a cluster with so many hosts. */
  static List<Job> all(int hosts) {
    return Stream.of(Place.values())
        .filter(place -> place.leastHosts() <= hosts)
        .flatMap(place -> place.works().stream().map(work -> new Job(place, work)))
        .toList();
  }

  /**
   * @param top the directory of a round
   */
  Path in(Path top) {
    return top.resolve(toString());
  }

  @Override
  public String toString() {
    return place.word() + "/" + work.word();
  }
}
