package io.regionfs.daemon.monitor.activity;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.proto.ActivitySample;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The last hour of all nodes, also of those that are down by now. Each node keeps its own hour, so
 * it is complete as soon as the node has been asked. Safe for use by many threads.
 */
public final class ClusterHistory {
  public static final Duration SPAN = Duration.ofHours(1);

  private static final long HOUR = SPAN.toMillis();

  /** Nodes make a sample every 10 s. The same one seems to move by less than this. */
  private static final long SAME = Duration.ofSeconds(5).toMillis();

  @GuardedBy("this")
  private final Map<String, Deque<Point>> hosts = new HashMap<>();

  /** The nodes that were asked last. A node that is new among them has an hour to tell. */
  @GuardedBy("this")
  private Set<String> asked = Set.of();

  /**
   * @param time when the sample ended, in milliseconds since 1970 by the clock of this host
   */
  public record Point(long time, ActivitySample sample) {}

  /** Adds the samples that are new. */
  public synchronized void add(List<ClusterActivity.Host> answers, long now) {
    for (ClusterActivity.Host host : answers) {
      if (host.activity() != null) {
        Deque<Point> points = hosts.computeIfAbsent(host.node().name(), name -> new ArrayDeque<>());
        for (ActivitySample sample : host.activity().getHistoryList()) {
          long time = now - Integer.toUnsignedLong(sample.getAgeMillis());
          if (points.isEmpty() || time - points.getLast().time > SAME) {
            points.addLast(new Point(time, sample));
          }
        }
      }
    }
    hosts.values().forEach(points -> points.removeIf(point -> now - point.time > HOUR));
    hosts.values().removeIf(Deque::isEmpty);
  }

  /**
   * How many seconds of samples to ask for, so that none is missing.
   *
   * @param living the names of the nodes that will be asked
   */
  public synchronized int missingSeconds(Set<String> living, long now) {
    long oldest = now - HOUR;
    if (living.equals(asked)) {
      oldest =
          hosts.entrySet().stream()
              .filter(host -> living.contains(host.getKey()))
              .mapToLong(host -> host.getValue().getLast().time)
              .min()
              .orElse(oldest);
    }
    asked = Set.copyOf(living);
    return (int) Duration.ofMillis(Math.min(HOUR, now - oldest)).toSeconds() + 1;
  }

  /** The points of each host, the oldest first. */
  public synchronized Map<String, List<Point>> all() {
    Map<String, List<Point>> copy = new HashMap<>();
    hosts.forEach((name, points) -> copy.put(name, new ArrayList<>(points)));
    return copy;
  }
}
