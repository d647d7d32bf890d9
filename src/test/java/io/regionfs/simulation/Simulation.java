package io.regionfs.simulation;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * One run of the real metadata service and of the real clients of some nodes, in simulated time.
 * The seed decides the size of the cluster, what programs do, and every delay and fault.
 */
final class Simulation {
  private static final Duration WITH_FAULTS = Duration.ofMinutes(1);

  /** When the faults have ended, each call ends within this time. */
  private static final Duration RECOVERY = Duration.ofMinutes(1);

  /**
   * @param trace see {@link Story#trace}
   * @param failure the story of what went wrong
   */
  record Outcome(long trace, Duration simulated, Optional<String> failure) {}

  private final Scheduler scheduler;
  private final Network network;
  private final Consensus consensus;
  private final Programs programs;
  private final List<Host> replicas = new ArrayList<>();
  private final List<Host> nodes = new ArrayList<>();

  private Simulation(Scheduler scheduler, Path journals) {
    this.scheduler = scheduler;
    network = new Network(scheduler);
    consensus = new Consensus(scheduler, network);
    programs = new Programs(scheduler, consensus);
    Duration sharedPause = Duration.ofMillis(scheduler.oneOf(List.of(1, 50, 1000)));
    for (int number = scheduler.oneIn(5) ? 1 : 3; number > 0; number--) {
      replicas.add(new ReplicaHost(scheduler, number, network, consensus, sharedPause));
    }
    List<InetSocketAddress> service = replicas.stream().map(host -> host.address).toList();
    for (int number = scheduler.oneOf(List.of(2, 2, 3, 3, 4, 8)); number > 0; number--) {
      Path own = scheduler.oneIn(5) ? null : journals;
      nodes.add(new NodeHost(scheduler, number, network, service, own, programs::startOn));
    }
  }

  @SuppressWarnings("try") // the capture works while it is open
  static Outcome run(long seed) throws IOException {
    Path journals = Files.createTempDirectory("regionfs-simulation");
    Scheduler scheduler = new Scheduler(seed);
    try (LogCapture logs = new LogCapture(scheduler);
        scheduler) {
      Simulation simulation = new Simulation(scheduler, journals);
      simulation.run();
      Story story = scheduler.story;
      Outcome outcome =
          new Outcome(story.trace(), Duration.ofNanos(scheduler.now()), story.failure());
      simulation.hosts().forEach(host -> host.process().kill());
      return outcome;
    } finally {
      try (Stream<Path> files = Files.list(journals)) {
        for (Path file : files.toList()) {
          Files.delete(file);
        }
      }
      Files.delete(journals);
    }
  }

  private List<Host> hosts() {
    return Stream.concat(replicas.stream(), nodes.stream()).toList();
  }

  private void run() {
    replicas.forEach(Host::start);
    nodes.get(0).start();
    expect(() -> programs.livingNodes() == 1, () -> "the first node has not started");
    nodes.stream().skip(1).forEach(Host::start);
    Faults faults = new Faults(scheduler, network, consensus, hosts());
    faults.begin();
    boolean unused = scheduler.runUntil(() -> false, WITH_FAULTS);
    faults.end();
    programs.end();
    expect(() -> programs.livingNodes() == nodes.size(), () -> "a node has not started again");
    expectProgramsToEnd();
    programs.readAll();
    expectProgramsToEnd();
    expect(consensus::isSettled, () -> "the replicas have not caught up");
    if (consensus.fingerprints().stream().distinct().count() > 1) {
      scheduler.story.fail("the replicas differ: " + consensus.fingerprints());
    }
    programs.check();
  }

  private void expectProgramsToEnd() {
    expect(() -> programs.busyHosts().isEmpty(), () -> "a call hangs on " + programs.busyHosts());
  }

  private void expect(BooleanSupplier condition, Supplier<String> otherwise) {
    if (!scheduler.runUntil(condition, RECOVERY)) {
      scheduler.story.fail(otherwise.get());
    }
  }
}
