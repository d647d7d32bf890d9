package io.regionfs.temporary.agent;

import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Queue;

/**
 * The names with the latest modification times, among which a program looks for its checkpoint. A
 * stage-in orders only their change times: one host does that, one file after the other.
 */
final class NewestNames {
  private static final int MOST = 4096;

  private record Name(String name, Instant modified) {}

  private final Queue<Name> oldestFirst = new PriorityQueue<>(Comparator.comparing(Name::modified));

  void add(String name, Instant modified) {
    oldestFirst.add(new Name(name, modified));
    if (oldestFirst.size() > MOST) {
      oldestFirst.remove();
    }
  }

  /** Sorted by name. */
  List<String> names() {
    return oldestFirst.stream().map(Name::name).sorted().toList();
  }
}
