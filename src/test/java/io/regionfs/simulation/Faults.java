package io.regionfs.simulation;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Hurts a simulated cluster, for anything between a moment and more than a lease. */
final class Faults {
  private enum Kind {
    ISOLATION,
    ONE_WAY_CUT,
    FIREWALL,
    SLOW_LINK,
    PAUSE,
    KILL,
    ELECTION,
    LOSS
  }

  private final Scheduler scheduler;
  private final Network network;
  private final Consensus consensus;
  private final List<Host> hosts;
  private final List<Kind> kinds = new ArrayList<>();
  private final List<Runnable> cures = new ArrayList<>();
  private final Duration longestPause;
  private boolean over;

  /** Each run has only some kinds. So these meet each other more often. */
  Faults(Scheduler scheduler, Network network, Consensus consensus, List<Host> hosts) {
    this.scheduler = scheduler;
    this.network = network;
    this.consensus = consensus;
    this.hosts = hosts;
    while (kinds.isEmpty()) {
      Stream.of(Kind.values()).filter(kind -> scheduler.oneIn(2)).forEach(kinds::add);
    }
    longestPause = Duration.ofSeconds(2 + scheduler.random.nextInt(15));
  }

  void begin() {
    scheduler.after(
        scheduler.someNanos(Duration.ofMillis(200), longestPause),
        () -> {
          if (!over) {
            inflict(scheduler.oneOf(kinds), victim());
            begin();
          }
        });
  }

  /** Faults of the leader matter most. */
  private Host victim() {
    return hosts.stream()
        .filter(host -> consensus.isLedBy(host.name) && scheduler.oneIn(3))
        .findAny()
        .orElseGet(() -> scheduler.oneOf(hosts));
  }

  private void inflict(Kind kind, Host host) {
    SimulatedProcess process = host.process();
    Host peer = scheduler.oneOf(hosts.stream().filter(one -> !one.equals(host)).toList());
    switch (kind) {
      case ISOLATION -> {
        List<Runnable> cuts = new ArrayList<>();
        for (Host other : hosts) {
          if (!other.equals(host)) {
            cuts.add(network.cut(host.name, other.name));
            cuts.add(network.cut(other.name, host.name));
          }
        }
        lasting(host.name + " is cut off", () -> cuts.forEach(Runnable::run));
      }
      case ONE_WAY_CUT ->
          lasting(host.name + " cannot send to " + peer.name, network.cut(host.name, peer.name));
      case FIREWALL ->
          lasting(
              host.name + " cannot call " + peer.name, network.refuseCalls(host.name, peer.name));
      case SLOW_LINK -> lasting(host.name + " has a slow link", network.slowDown(host.name));
      case PAUSE -> {
        if (process.isRunning()) {
          process.pause();
          lasting(host.name + " is stopped", process::resume);
        }
      }
      case KILL -> {
        if (!process.isDead()) {
          process.kill();
          lasting(host.name + " is dead", host::start);
        }
      }
      case ELECTION -> consensus.elect();
      case LOSS -> {
        network.loseOneIn(5 + scheduler.random.nextInt(50));
        lasting("messages are lost", () -> network.loseOneIn(0));
      }
    }
  }

  private void lasting(String fault, Runnable cure) {
    scheduler.story.tell("", fault);
    Runnable end =
        () -> {
          scheduler.story.tell("", "over: " + fault);
          cure.run();
        };
    cures.add(end);
    Duration least = Duration.ofMillis(scheduler.oneOf(List.of(20, 2000, 11_000)));
    scheduler.after(
        scheduler.someNanos(least, Duration.ofSeconds(16)),
        () -> {
          if (cures.remove(end)) {
            end.run();
          }
        });
  }

  /** Heals all that is hurt. */
  void end() {
    over = true;
    cures.forEach(Runnable::run);
    cures.clear();
  }
}
