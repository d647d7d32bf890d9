package io.regionfs.simulation;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.stream.Stream;

/** Hurts a simulated cluster, for anything between a moment and more than a lease. */
final class Faults {
  /** So long after a fault, hosts may not have noticed that it is over. */
  private static final Duration AFTERMATH = Duration.ofSeconds(12);

  private static final Duration QUICK_RESTART = Duration.ofMillis(20);
  private static final Duration ONE_WAY_FOR = Duration.ofMillis(500);
  private static final Duration CONGESTED_FOR = Duration.ofSeconds(4);

  private enum Kind {
    ISOLATION,
    APART_FROM_SERVICE,
    ONE_WAY_CUT,
    CUT,
    FIREWALL,
    SLOW_LINK,
    PAUSE,
    KILL,
    ELECTION,
    LOSS
  }

  /** Hears of a loss of power. */
  interface Losses {
    void onPowerLoss(NodeHost host);

    void beforeReturn(NodeHost host);
  }

  private final SimulatedCluster cluster;
  private final Scheduler scheduler;
  private final Network network;
  private final Consensus consensus;
  private final List<Kind> kinds = new ArrayList<>();
  private final List<Runnable> cures = new ArrayList<>();
  private final Duration longestPause;

  /** Under many faults at once, few calls get far. */
  private final int mostAtOnce;

  private CompletableFuture<Void> nextChange = new CompletableFuture<>();
  private boolean over;
  private long curedAt = Long.MIN_VALUE / 2;
  private boolean killed;

  /** While a host is without power, no other fault begins. Two losses could exceed the copies. */
  private boolean powerless;

  /**
   * Each run has a kind that can end a lease, and only some others, so that these meet more often.
   */
  Faults(SimulatedCluster cluster) {
    this.cluster = cluster;
    this.scheduler = cluster.scheduler;
    this.network = cluster.network;
    this.consensus = cluster.consensus;
    kinds.addAll(
        Collections.nCopies(
            2,
            scheduler.oneOf(
                List.of(
                    Kind.KILL,
                    Kind.KILL,
                    Kind.KILL,
                    Kind.ISOLATION,
                    Kind.APART_FROM_SERVICE,
                    Kind.APART_FROM_SERVICE))));
    Stream.of(Kind.values()).filter(kind -> scheduler.oneIn(3)).forEach(kinds::add);
    longestPause = Duration.ofSeconds(1 + scheduler.random.nextInt(5));
    mostAtOnce = scheduler.oneOf(List.of(1, 1, 2, 2, 5));
  }

  /**
   * @param calm how long messages are only delayed
   */
  void begin(Duration calm) {
    network.delayOneIn(scheduler.oneOf(List.of(0, 5, 50, 500)));
    scheduler.after(calm.toNanos(), this::planNext);
  }

  /** Kills a node and starts it again at once, unless no fault may begin now. */
  void crash(NodeHost host) {
    if (!over && !powerless && host.isUp()) {
      killed = true;
      host.kill();
      lasting(host + " is dead", host::start, QUICK_RESTART.toNanos());
    }
  }

  /** For runs in which nodes are killed anyway. */
  void preferCuts() {
    kinds.replaceAll(kind -> kind == Kind.KILL ? Kind.APART_FROM_SERVICE : kind);
  }

  private void planNext() {
    if (powerless || cures.size() >= mostAtOnce) {
      var unused = nextChange.thenRun(this::planNext);
      return;
    }
    at(
        scheduler.someNanos(Duration.ofMillis(200), longestPause),
        (host, peer) -> {
          while (!powerless) {
            inflict(scheduler.oneOf(kinds), host, peer);
            if (!scheduler.oneIn(4)) {
              break;
            }
          }
          planNext();
        });
  }

  /** Chooses a victim and another host after this time, mostly those of a step that follows it. */
  private void at(long nanos, BiConsumer<Host, Host> fault) {
    Triggers.Fault strike =
        (from, to) -> {
          if (!over) {
            boolean sender = scheduler.oneIn(2);
            Host host = namedOrAny(sender ? from : to, cluster.hosts());
            List<Host> others = cluster.hosts().stream().filter(one -> !one.equals(host)).toList();
            fault.accept(host, namedOrAny(sender ? to : from, others));
          }
        };
    scheduler.after(
        nanos,
        scheduler.oneIn(5) ? () -> strike.strike("", "") : () -> network.triggers.arm(strike));
  }

  private <T extends Host> T namedOrAny(String name, List<T> hosts) {
    return hosts.stream()
        .filter(host -> host.name.equals(name))
        .findAny()
        .orElseGet(() -> scheduler.oneOf(hosts));
  }

  /** One node loses power, at some time in this span. It is back when the other faults are over. */
  void cutPowerWithin(Duration span, Losses losses) {
    at(
        scheduler.random.nextLong(span.toNanos()),
        (victim, peer) -> {
          NodeHost host =
              namedOrAny((victim instanceof NodeHost ? victim : peer).name, cluster.nodes);
          if (host.isUp()) {
            scheduler.story.tell("", host + " loses power");
            powerless = true;
            killed = true;
            Runnable reconnect = network.isolate(host.name);
            host.kill();
            host.loseMemory();
            losses.onPowerLoss(host);
            scheduler.after(someDuration(), () -> restorePower(host, reconnect, losses));
          }
        });
  }

  private void restorePower(NodeHost host, Runnable reconnect, Losses losses) {
    if (!cures.isEmpty() || scheduler.now() - curedAt < AFTERMATH.toNanos()) {
      scheduler.after(Duration.ofSeconds(1).toNanos(), () -> restorePower(host, reconnect, losses));
      return;
    }
    scheduler.story.tell("", host + " has power again");
    losses.beforeReturn(host);
    reconnect.run();
    host.start();
    curedAt = scheduler.now();
    scheduler.after(
        AFTERMATH.toNanos(),
        () -> {
          powerless = false;
          onChange("other faults may follow");
        });
  }

  /** A program's pause. It may end early when a fault begins or ends, which matters most. */
  void rest(SimulatedProcess process, long nanos) throws InterruptedException {
    if (!over && process.await(nextChange, Duration.ofNanos(nanos))) {
      process.sleep(
          Duration.ofNanos(scheduler.someNanos(Duration.ofNanos(10_000), Duration.ofMillis(500))));
    }
  }

  private void onChange(String what) {
    scheduler.story.tell("", what);
    CompletableFuture<Void> present = nextChange;
    nextChange = new CompletableFuture<>();
    present.complete(null);
  }

  /** No call fails unless a host has lost its process or its lease. */
  boolean mayFailCallsSince(long begin) {
    return (killed || consensus.expiries() > 0) && isHurtSince(begin);
  }

  private boolean isHurtSince(long time) {
    return powerless || !cures.isEmpty() || time - curedAt < AFTERMATH.toNanos();
  }

  boolean areOver() {
    return over;
  }

  boolean isApartFromService(NodeHost.Node node) {
    return cluster.replicas.stream()
        .noneMatch(replica -> network.connects(node.process().host, replica.name));
  }

  /** Whether the last fault is forgotten. */
  boolean isCalm() {
    return !isHurtSince(scheduler.now());
  }

  /**
   * @param lostLeases as the node had counted them before
   */
  boolean mayHaveCostALease(NodeHost.Node node, long lostLeases) {
    return node.membership().lostLeases() != lostLeases || (consensus.expiries() > 0 && !isCalm());
  }

  /**
   * A link often fails in one direction first, so that calls are carried out but not answered. And
   * it is often congested when it is back.
   */
  private Runnable separate(Host host, List<? extends Host> others) {
    List<Runnable> cuts = new ArrayList<>();
    others.forEach(other -> cuts.add(network.cut(other.name, host.name)));
    scheduler.after(
        scheduler.oneIn(2) ? 0 : scheduler.random.nextLong(ONE_WAY_FOR.toNanos()),
        () -> {
          if (!cuts.isEmpty()) {
            others.forEach(other -> cuts.add(network.cut(host.name, other.name)));
          }
        });
    return () -> {
      cuts.forEach(Runnable::run);
      cuts.clear();
      if (scheduler.oneIn(2)) {
        scheduler.story.tell("", "calls of " + host + " are slow for a while");
        scheduler.after(CONGESTED_FOR.toNanos(), network.congest(host.name));
      }
    };
  }

  private void inflict(Kind kind, Host host, Host peer) {
    SimulatedProcess process = host.process();
    switch (kind) {
      case ISOLATION -> lasting(host.name + " is cut off", separate(host, cluster.hosts()));
      case APART_FROM_SERVICE -> {
        // A short cut only delays calls, as other faults do.
        Host victim = host instanceof NodeHost || scheduler.oneIn(4) ? host : peer;
        lasting(
            victim + " and the service are apart",
            separate(victim, cluster.replicas),
            Math.max(someDuration(), someDuration()));
      }
      case CUT ->
          lasting(host.name + " and " + peer.name + " are apart", separate(host, List.of(peer)));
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
          killed |= host instanceof NodeHost;
          host.kill();
          if (scheduler.oneIn(3)) { // the next process can overtake what this one has sent
            lasting(host.name + " is dead", host::start, QUICK_RESTART.toNanos());
            lasting(
                host.name + " cannot send to " + peer.name,
                network.cut(host.name, peer.name),
                scheduler.someNanos(Duration.ofMillis(100), Duration.ofSeconds(5)));
          } else {
            lasting(host.name + " is dead", host::start);
          }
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
    lasting(fault, cure, someDuration());
  }

  private void lasting(String fault, Runnable cure, long nanos) {
    onChange(fault);
    Runnable end =
        () -> {
          onChange("over: " + fault);
          curedAt = scheduler.now();
          cure.run();
        };
    cures.add(end);
    scheduler.after(
        nanos,
        () -> {
          if (cures.remove(end)) {
            end.run();
          }
        });
  }

  private long someDuration() {
    Duration least = Duration.ofMillis(scheduler.oneOf(List.of(20, 2000, 12_000)));
    return scheduler.someNanos(least, Duration.ofSeconds(18));
  }

  /** Heals all that is hurt. */
  void end() {
    over = true;
    network.delayOneIn(0);
    cures.forEach(Runnable::run);
    cures.clear();
  }
}
