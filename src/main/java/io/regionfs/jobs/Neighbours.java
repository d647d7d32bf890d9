package io.regionfs.jobs;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Whom each host tries at a start. The hosts form a ring, and each tries itself and a few that
 * follow it. So the work grows in proportion to the hosts, and a network that splits them into
 * groups is still found.
 */
final class Neighbours {
  static final int MOST = 4;

  private Neighbours() {}

  /**
   * @param targets those of the hosts that can be tried
   * @return for each host, the first targets from its own place on
   */
  static Map<String, List<String>> of(Collection<String> hosts, Collection<String> targets) {
    Set<String> isTarget = new HashSet<>(targets);
    List<String> ring = hosts.stream().filter(isTarget::contains).toList();
    Map<String, List<String>> all = new LinkedHashMap<>();
    int next = 0;
    for (String host : hosts) {
      List<String> own = new ArrayList<>();
      for (int step = 0; step < Math.min(MOST, ring.size()); step++) {
        own.add(ring.get((next + step) % ring.size()));
      }
      all.put(host, own);
      next += isTarget.contains(host) ? 1 : 0;
    }
    return all;
  }
}
