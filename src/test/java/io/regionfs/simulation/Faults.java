package io.regionfs.simulation;

import io.regionfs.base.model.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Hurts a simulated cluster, for anything between a moment and more than a lease. */
final class Faults {
  /** So long after the last fault, all leases that it has cost have ended. */
  private static final Duration AFTERMATH = Duration.ofSeconds(12);

  /** Long enough for {@link Calls} to miss an answer. */
  private static final Duration LONG_LOSS = Duration.ofSeconds(25);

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

  /**
   * @param lost the host that is wholly gone; null: hosts that live are hurt
   */
  private record Fault(String what, @Nullable Host lost, Runnable cure) {}

  final Outages outages;

  private final SimulatedCluster cluster;
  private final Scheduler scheduler;
  private final Network network;
  private final Consensus consensus;
  private final List<Kind> kinds = new ArrayList<>();
  private final List<Fault> active = new ArrayList<>();
  private final Duration longestPause;

  /** Under many faults at once, few calls get far. */
  private final int mostAtOnce;

  private CompletableFuture<Void> nextChange = new CompletableFuture<>();
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private long changedAt;
  private Consumer<NodeHost> powerListener = host -> {};

  /** Whether the next host that ends a burst of changes loses power. */
  private boolean awaitsBurst;

  /** Whether a host may come back without its memory while the backups of its journal are hurt. */
  private boolean journalsMayBeLost;

  /** A host that is fetching its journal from its backups. No fault begins meanwhile. */
  private @Nullable NodeHost recovering;

  /**
   * Each run has a kind that can end a lease, and only some others, so that these meet more often.
   */
  Faults(SimulatedCluster cluster) {
    this.cluster = cluster;
    this.scheduler = cluster.scheduler;
    this.network = cluster.network;
    this.consensus = cluster.consensus;
    this.outages = new Outages(cluster);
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
    if (mayBegin() && host.isUp()) {
      host.kill();
      lasting(host + " is dead", host::start, QUICK_RESTART.toNanos());
    }
  }

  /** For runs in which nodes are killed anyway. */
  void preferCuts() {
    kinds.replaceAll(kind -> kind == Kind.KILL ? Kind.APART_FROM_SERVICE : kind);
  }

  private boolean mayBegin() {
    if (recovering != null && recovering.isUp()) {
      recovering = null;
    }
    return !areOver() && recovering == null;
  }

  /** Kills so many programs in this span, each in the middle of a call. */
  void killPrograms(int count, Duration span, Calls calls) {
    for (int i = 0; i < count; i++) {
      at(
          scheduler.random.nextLong(span.toNanos()),
          (host, peer) -> calls.killProgramOn(List.of(host, peer)));
    }
  }

  private void planNext() {
    if (active.size() >= mostAtOnce) {
      var _ = nextChange.thenRun(this::planNext);
      return;
    }
    at(
        scheduler.someNanos(Duration.ofMillis(200), longestPause),
        (host, peer) -> {
          while (mayBegin()) {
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
          if (!areOver()) {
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

  /** Nodes lose power, at some times in this span. */
  void cutPowerWithin(Duration span, Features features, Consumer<NodeHost> listener) {
    powerListener = listener;
    boolean visits = features.loads().contains(Features.Load.VISITS);
    journalsMayBeLost = features.needsSync() && !visits;
    for (int i = 0; i < features.powerLosses(); i++) {
      at(
          scheduler.random.nextLong(span.toNanos()),
          (victim, peer) -> {
            awaitsBurst = visits && scheduler.oneIn(2);
            if (!awaitsBurst) {
              cutPower((victim instanceof NodeHost ? victim : peer).name);
            }
          });
    }
  }

  /** A program has made changes that its node may not have reported yet. */
  void onBurst(NodeHost.Node node) {
    if (awaitsBurst) {
      awaitsBurst = false;
      scheduler.after(0, () -> cutPower(node.process().host));
    }
  }

  private void cutPower(String name) {
    NodeHost host = namedOrAny(name, cluster.nodes);
    if (mayBegin() && host.isUp()) {
      Runnable reconnect = network.isolate(host.name);
      host.kill();
      outages.buffers.onPowerLoss(host);
      host.loseMemory();
      outages.onPowerLoss(host);
      powerListener.accept(host);
      Fault fault =
          new Fault(
              host + " is without power",
              host,
              () -> {
                reconnect.run();
                host.start();
              });
      onBegin(fault);
      scheduler.after(durationOfLoss(), () -> restorePower(host, fault));
    }
  }

  private void restorePower(NodeHost host, Fault fault) {
    List<NodeId> backups = consensus.view().journalBackups(host.id());
    if (journalsMayBeLost || backups.isEmpty()) {
      cure(fault);
    } else if (active.size() == 1
        && backups.stream()
            .map(cluster::host)
            .allMatch(one -> one.isUp() && one.node().membership().areLocksHeld())) {
      recovering = host;
      cure(fault);
    } else {
      scheduler.after(Duration.ofSeconds(1).toNanos(), () -> restorePower(host, fault));
    }
  }

  /** A program's pause. It may end early when a fault begins or ends, which matters most. */
  void rest(SimulatedProcess process, long nanos) throws InterruptedException {
    if (!areOver() && process.await(nextChange, Duration.ofNanos(nanos))) {
      process.sleep(
          Duration.ofNanos(scheduler.someNanos(Duration.ofNanos(10_000), Duration.ofMillis(500))));
    }
  }

  private void onChange(String what) {
    scheduler.story.tell("", what);
    changedAt = scheduler.now();
    CompletableFuture<Void> present = nextChange;
    nextChange = new CompletableFuture<>();
    present.complete(null);
  }

  /**
   * Since when the same other hosts have been lost, with a minority of the replicas at most, and
   * nothing else has been hurt.
   */
  long steadySince(NodeHost.Node caller) {
    boolean steady =
        active.stream()
            .allMatch(
                fault -> fault.lost != null && !fault.lost.name.equals(caller.process().host));
    long lostReplicas =
        cluster.replicas.stream()
            .filter(host -> active.stream().anyMatch(fault -> host.equals(fault.lost)))
            .count();
    return steady && 2 * lostReplicas < cluster.replicas.size() ? changedAt : scheduler.now();
  }

  boolean areOver() {
    return ended.isDone();
  }

  boolean isApartFromService(NodeHost.Node node) {
    return cluster.replicas.stream()
        .noneMatch(replica -> network.connects(node.process().host, replica.name));
  }

  /** Whether the last fault is forgotten. */
  boolean isCalm() {
    return active.isEmpty() && scheduler.now() - changedAt >= AFTERMATH.toNanos();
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
    if (network.lanes.links() > 1 && scheduler.oneIn(3)) {
      int link = scheduler.random.nextInt(network.lanes.links());
      String which = "link " + link + " of " + host;
      if (scheduler.oneIn(3)) {
        boolean isInbound = scheduler.oneIn(2);
        lasting(
            which + " drops large frames on their way " + (isInbound ? "in" : "out"),
            network.narrowLink(host.name, link, isInbound, Network.SMALL_MTU));
      } else {
        lasting(which + " is cut", network.cutLink(host.name, link));
      }
      return;
    }
    SimulatedProcess process = host.process();
    switch (kind) {
      case ISOLATION -> lose(host, "is cut off", separate(host, cluster.hosts()));
      case APART_FROM_SERVICE -> {
        // A short cut only delays calls, as other faults do.
        Host victim = host instanceof NodeHost || scheduler.oneIn(4) ? host : peer;
        lasting(
            victim + " and the service are apart",
            separate(victim, cluster.replicas),
            LongStream.generate(this::someDuration).limit(2).max().orElseThrow());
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
          lose(host, "is stopped", process::resume);
        }
      }
      case KILL -> {
        if (!process.isDead()) {

          host.kill();
          if (scheduler.oneIn(3)) { // the next process can overtake what this one has sent
            lasting(host.name + " is dead", host::start, QUICK_RESTART.toNanos());
            lasting(
                host.name + " cannot send to " + peer.name,
                network.cut(host.name, peer.name),
                scheduler.someNanos(Duration.ofMillis(100), Duration.ofSeconds(5)));
          } else if (host instanceof NodeHost node && scheduler.oneIn(4)) {
            restartSlowly(node);
          } else {
            lose(host, "is dead", host::start);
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

  private void restartSlowly(NodeHost host) {
    Runnable silence = host.announceSuccessor();
    lasting(
        host + " is dead, and keeps its lease",
        () -> {
          silence.run();
          host.start();
        },
        3 * someDuration());
  }

  private void lasting(String fault, Runnable cure) {
    lasting(fault, cure, someDuration());
  }

  private void lasting(String what, Runnable cure, long nanos) {
    lasting(new Fault(what, null, cure), nanos);
  }

  private void lasting(Fault fault, long nanos) {
    onBegin(fault);
    var _ = ended.thenRun(() -> cure(fault));
    scheduler.after(nanos, () -> cure(fault));
  }

  private void lose(Host host, String how, Runnable cure) {
    lasting(new Fault(host + " " + how, host, cure), durationOfLoss());
  }

  private void onBegin(Fault fault) {
    active.add(fault);
    onChange(fault.what);
  }

  private void cure(Fault fault) {
    if (active.remove(fault)) {
      onChange("over: " + fault.what);
      fault.cure.run();
    }
  }

  private long durationOfLoss() {
    return scheduler.oneIn(mostAtOnce == 1 ? 4 : 12) ? LONG_LOSS.toNanos() : someDuration();
  }

  private long someDuration() {
    Duration least = Duration.ofMillis(scheduler.oneOf(List.of(20, 2000, 12_000)));
    return scheduler.someNanos(least, Duration.ofSeconds(18));
  }

  /** Heals all that is hurt. Power comes back in its own time. */
  void end() {

    network.delayOneIn(0);
    ended.complete(null);
  }
}
