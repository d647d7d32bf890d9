package io.regionfs.simulation;

import io.regionfs.base.model.InodeId;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.net.verbs.lanes.LaneOptions;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * One run of programs on a {@link SimulatedCluster}. The seed decides the size of the cluster, its
 * features, what programs do, and every delay and fault.
 */
final class Simulation {
  private static final Duration WITH_FAULTS = Duration.ofMinutes(1);

  /** The faults of a busy run end earlier. Several other seeds find more in the same time. */
  private static final int MOST_STEPS = 16_000;

  /**
   * @param trace see {@link Story#trace}
   * @param failure the story of what went wrong
   */
  record Outcome(long trace, Duration simulated, Optional<String> failure) {}

  private final SimulatedCluster cluster;
  private final Scheduler scheduler;
  private final Features features;
  private final Faults faults;
  private final Calls calls;
  private final Programs programs;

  private Simulation(SimulatedCluster cluster, boolean usesWords) {
    this.cluster = cluster;
    scheduler = cluster.scheduler;
    features = usesWords ? Features.of(scheduler).withOnlyWords() : Features.of(scheduler);
    faults = new Faults(cluster);
    if (scheduler.oneIn(8)) {
      var _ = new OlderProgram(cluster, faults);
    }
    cluster.network.delayRepeatedRefusals();
    cluster.consensus.watchLayouts(new ListedCopies(cluster));
    calls = new Calls(cluster, faults);
    programs = new Programs(cluster, features, faults, calls);
    cluster.consensus.afterEachCommit(this::expectRefusedJournals);
    if ((!features.fileLoads().isEmpty() || features.isOnly(Features.Load.SHARDS))
        && scheduler.oneIn(6)) {
      cluster.keys =
          new SimulatedFabric.Keys(scheduler.oneOf(List.of(4, 32)), 256 << 10, Long.MAX_VALUE);
    }
    scheduler.story.tell("", features + ", " + cluster.device + ", " + cluster.keys);
    scheduler.story.tell("", cluster.network.lanes.toString());
    for (int i = 0; i < features.nodes(); i++) {
      List<String> options = scheduler.oneIn(5) ? List.of("dirsync") : List.of();
      cluster.newHost(features.memoryBytes(), options).onStart(programs::startOn);
    }
  }

  static Outcome run(long seed) throws IOException {
    Scheduler scheduler = new Scheduler(seed);
    scheduler.checksInvariants = true;
    Story story = scheduler.story;
    Duration sharedPause = Duration.ofMillis(scheduler.oneOf(List.of(1, 50, 1000)));
    try (SimulatedCluster cluster =
        new SimulatedCluster(scheduler, scheduler.oneIn(5) ? 1 : 3, sharedPause, lanesOf(seed))) {
      try {
        new Simulation(cluster, Features.usesWords(seed)).run();
      } catch (RuntimeException | AssertionError e) {
        if (scheduler.isStuck()) {
          throw e;
        }
        story.fail(e);
      }
      return new Outcome(story.trace(), Duration.ofNanos(scheduler.now()), story.failure());
    }
  }

  /** One seed in five has lanes. Slices are small, so that most transfers use several. */
  private static LaneOptions lanesOf(long seed) {
    if (seed % 5 != 0) {
      return LaneOptions.ONE;
    }
    boolean hasOneLink = seed % 3 == 0;
    return new LaneOptions(
        hasOneLink ? List.of() : List.of(Network.addressOfLink(1)),
        hasOneLink ? 8 : 2,
        seed % 4 == 0,
        new LaneOptions.Slicing(512, seed % 7 < 2 ? 4 : 0));
  }

  /**
   * A lost node may have changes that nobody else has. The models tell if their calls had returned.
   */
  private void expectRefusedJournals() {
    if (cluster.nodes.stream()
        .anyMatch(host -> host.hasLostMemory() || faults.outages.isAway(host.id()))) {
      cluster.allowErrors(
          "directories were released, so a change", "The files that these changes made");
    }
  }

  private void run() {
    cluster.nodes.get(0).start();
    cluster.await(programs::hasFiles, () -> "the first node has not started");
    cluster.nodes.stream().skip(1).forEach(Host::start);
    // A file on many hosts is rarely complete under faults, but has races without them.
    boolean beginsCalmly =
        features.stripes() && features.copies() > 1 && !features.isOnly(Features.Load.APPENDS);
    faults.begin(beginsCalmly ? WITH_FAULTS.dividedBy(3) : Duration.ZERO);
    if (features.isOnly(Features.Load.LOCKS)) {
      faults.preferCuts();
    }
    if (features.loads().contains(Features.Load.LOCKS)) {
      var _ = cluster.network.intercept(new OrphanedChanges(cluster, faults));
    }
    Duration early = WITH_FAULTS.multipliedBy(2).dividedBy(3);
    faults.cutPowerWithin(early, features, programs::onPowerLoss);
    faults.killPrograms(scheduler.oneOf(List.of(0, 0, 3, 10)), early, calls);
    for (int second = 0;
        second < WITH_FAULTS.toSeconds() && cluster.network.triggers.steps() < MOST_STEPS;
        second++) {
      cluster.pass(Duration.ofSeconds(1));
    }
    faults.end();
    programs.end();
    cluster.await(faults::isCalm, () -> "a fault does not end");
    cluster.await(
        () -> cluster.nodes.stream().allMatch(NodeHost::isUp),
        () -> "a node has not started again" + scheduler.stacks());
    awaitPrograms();
    cluster.await(
        () -> cluster.consensus.read(Namespace::clusterVersion) == ClusterVersion.LATEST,
        () -> "the cluster's version does not rise");
    cluster.eventually(programs::checkAtRest);
    programs.readAll();
    awaitPrograms();
    programs.check();
    countMemory();
    Consensus consensus = cluster.consensus;
    cluster.await(consensus::isSettled, () -> "the replicas have not caught up");
    if (consensus.fingerprints().stream().distinct().count() > 1) {
      scheduler.story.fail("the replicas differ: " + consensus.fingerprints());
    }
  }

  private void awaitPrograms() {
    cluster.await(programs::haveEnded, () -> "a call hangs" + scheduler.stacks());
  }

  /** Quotas count what the hosts hold, and without files no host holds anything. */
  private void countMemory() {
    if (features.powerLoss()) {
      cluster.operator().repairQuotas(); // lost bytes count until then
    }
    cluster.eventually(() -> {
      QuotaMessages.Checked counted = cluster.operator().checkQuotas();
      if (!counted.right()) {
        throw new AssertionError("the quotas do not add up: " + counted);
      }
    });
    Programs.removeAll(cluster.nodes.get(0).node(), InodeId.ROOT);
    for (NodeHost host : cluster.nodes) {
      cluster.eventually(() -> {
        LentMemory lent = host.node().core().lent();
        if (lent.status().regions() > 0 || lent.status().allocatedBytes() > 0) {
          throw new AssertionError(
              "no file is left, but " + host + " has " + lent.someFiles(5) + ": " + lent.status());
        }
      });
    }
  }
}
