package io.regionfs.chaos;

import io.regionfs.chaos.Fault.Kind;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Random;

/**
 * What fails when: the same for the same seed and size of the cluster. It begins with an opening
 * that has every kind of fault, and goes on at random.
 */
final class Plan {
  /** Longer than a node's lease of 10 s, after which others take over from it. */
  private static final int LONGEST_MILLIS = 14_000;

  private static final int SHORTEST_MILLIS = 500;

  /** A brief cut is about as long as heartbeats and attempts wait, and shorter than a lease. */
  private static final int LEAST_BRIEF_MILLIS = 4000;

  private static final int MORE_BRIEF_MILLIS = 4500;

  /** One step in so many is a loss of power, and about one a cleaner. */
  private static final int STEPS_PER_POWER_LOSS = 12;

  /** A kind that is listed twice happens twice as often. */
  private static final List<Kind> OF_NODES =
      List.of(
          Kind.KILL,
          Kind.KILL,
          Kind.KILL,
          Kind.PAUSE,
          Kind.PAUSE,
          Kind.CUT,
          Kind.BRIEF_CUT,
          Kind.SLOW,
          Kind.FULL_MEMORY,
          Kind.LARGE_JOB,
          Kind.MOVE,
          Kind.DRAIN);

  private static final List<Kind> OF_REPLICAS =
      List.of(
          Kind.KILL,
          Kind.PAUSE,
          Kind.CUT,
          Kind.SLOW,
          Kind.FULL_DISK,
          Kind.TRANSFER,
          Kind.KILL_LEADER,
          Kind.KILL_LEADER);

  private static final List<Kind> OF_LINKS =
      List.of(
          Kind.CUT_FIRST_LINK,
          Kind.CUT_SECOND_LINK,
          Kind.NARROW_FIRST_LINK,
          Kind.NARROW_SECOND_LINK);

  private final Random random;
  private final int links;
  private final int hosts;
  private final int replicas;
  private final Deque<List<Fault>> opening = new ArrayDeque<>();

  Plan(long seed, int hosts, int replicas, int links) {
    this.links = links;
    random = new Random(seed);
    this.hosts = hosts;
    this.replicas = replicas;
    if (links > 1) {
      OF_LINKS.forEach(kind -> opening.add(List.of(ofNode(kind, anyHost()))));
    }
    // Early, while every host is the home of files of each place.
    opening.add(List.of(ofNode(Kind.POWER_OFF, anyHost())));
    opening.add(List.of(ofNode(Kind.CLEAN, anyHost())));

    List<Kind> ofNodes = shuffled(OF_NODES);
    List<Kind> ofReplicas = shuffled(OF_REPLICAS);
    for (int step = 0; step < Math.max(ofNodes.size(), ofReplicas.size()); step++) {
      opening.add(
          List.of(
              ofNode(ofNodes.get(step % ofNodes.size()), anyHost()),
              ofReplica(ofReplicas.get(step % ofReplicas.size()))));
    }
  }

  private List<Kind> shuffled(List<Kind> kinds) {
    List<Kind> each = new ArrayList<>(kinds.stream().distinct().toList());
    Collections.shuffle(each, random);
    return each;
  }

  /** Whether a kind of fault has not happened yet. */
  boolean isOpening() {
    return !opening.isEmpty();
  }

  /**
   * One fault, or two at the same time: of two nodes, or of a node and a replica. A loss of power
   * comes alone, so that it is known which files it takes.
   */
  List<Fault> next() {
    if (isOpening()) {
      return opening.remove();
    }
    int host = anyHost();
    if (random.nextInt(STEPS_PER_POWER_LOSS) == 0) {
      return List.of(ofNode(Kind.POWER_OFF, host));
    }
    if (random.nextInt(STEPS_PER_POWER_LOSS) == 0) {
      return List.of(ofNode(Kind.CLEAN, host));
    }
    if (links > 1 && random.nextInt(3) == 0) {
      return List.of(ofNode(any(OF_LINKS), host));
    }
    int other = 1 + (host + random.nextInt(hosts - 1)) % hosts;
    Fault first = ofNode(any(OF_NODES), host);
    return switch (random.nextInt(6)) {
      case 0 -> List.of(first, ofNode(any(OF_NODES), other));
      case 1 -> List.of(first, ofReplica(any(OF_REPLICAS)));
      case 2 -> List.of(ofReplica(any(OF_REPLICAS)));
      default -> List.of(first);
    };
  }

  /** How long the cluster is left alone before it. */
  Duration pause() {
    return Duration.ofMillis(500 + random.nextInt(2000));
  }

  private int anyHost() {
    return 1 + random.nextInt(hosts);
  }

  private Kind any(List<Kind> kinds) {
    return kinds.get(random.nextInt(kinds.size()));
  }

  private Fault ofNode(Kind kind, int host) {
    Duration lasts =
        switch (kind) {
          case MOVE -> Duration.ZERO;
          case CLEAN -> Duration.ofSeconds(5); // until the host has noticed

          case BRIEF_CUT ->
              Duration.ofMillis(LEAST_BRIEF_MILLIS + random.nextInt(MORE_BRIEF_MILLIS));
          default -> duration();
        };
    return new Fault(kind, Integer.toString(host), lasts);
  }

  private Fault ofReplica(Kind kind) {
    return switch (kind) {
      case TRANSFER -> new Fault(kind, "", Duration.ZERO);
      case KILL_LEADER -> new Fault(kind, "", duration());
      default -> new Fault(kind, "meta" + (1 + random.nextInt(replicas)), duration());
    };
  }

  private Duration duration() {
    return Duration.ofMillis(SHORTEST_MILLIS + random.nextInt(LONGEST_MILLIS - SHORTEST_MILLIS));
  }
}
