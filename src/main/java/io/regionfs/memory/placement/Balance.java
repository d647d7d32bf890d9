package io.regionfs.memory.placement;

import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongPredicate;

/**
 * Chooses moves that make all hosts about equally full, and counts them as done. For one thread.
 */
public final class Balance {
  /** A host may be this part of its memory fuller or emptier than the others. */
  private static final double TOLERANCE = 0.02;

  /** A host that lends memory. */
  public record Load(long id, String name, long capacityBytes, long usedBytes) {}

  public record Move(Load from, Load to) {}

  /** How many bytes each host should give away; negative: it should get them. */
  private final Map<Load, Long> surplus = new LinkedHashMap<>();

  public Balance(List<Load> hosts) {
    double capacity = (double) hosts.stream().mapToLong(Load::capacityBytes).sum();
    long used = hosts.stream().mapToLong(Load::usedBytes).sum();
    for (Load host : hosts) {
      surplus.put(host, host.usedBytes - Math.round(host.capacityBytes / capacity * used));
    }
  }

  /**
   * Moves the replica that the fullest of a file's hosts has, if that host is too full and another
   * one will still be emptier afterwards.
   *
   * @param hasReplica whether the host with this id has bytes of the file
   * @param bytes of one replica
   */
  public Optional<Move> choose(LongPredicate hasReplica, long bytes) {
    Comparator<Load> bySurplus = Comparator.comparingLong(this::surplusOf);
    Load from =
        surplus.keySet().stream()
            .filter(host ->
                hasReplica.test(host.id)
                    && surplusOf(host) > (long) (host.capacityBytes * TOLERANCE))
            .max(bySurplus)
            .orElse(null);
    Load to =
        surplus.keySet().stream()
            .filter(host -> !hasReplica.test(host.id))
            .min(bySurplus)
            .orElse(null);
    if (from == null
        || to == null
        || bytes <= 0
        || bytes > Math.min(surplusOf(from), -surplusOf(to))) {
      return Optional.empty();
    }
    surplus.merge(from, -bytes, Long::sum);
    surplus.merge(to, bytes, Long::sum);
    return Optional.of(new Move(from, to));
  }

  private long surplusOf(Load host) {
    return surplus.getOrDefault(host, 0L);
  }
}
