package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.caching.disk.DiskOptions;
import io.regionfs.client.Transports;
import io.regionfs.daemon.Operator;
import io.regionfs.daemon.options.MountFlags;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.net.verbs.AtomicCapability;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.lanes.LaneOptions;
import io.regionfs.net.verbs.lanes.LanedFabric;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The real metadata service and real nodes without mounts, on a simulated network, fabric and log.
 * The thread that makes it and the tasks in the background may call the nodes. Simulated time
 * passes while all of them wait.
 */
public final class SimulatedCluster implements AutoCloseable {
  /** For tests that hold with any seed. {@code -Dregionfs.seed=N} gives them other delays. */
  public static final long SEED = Long.getLong("regionfs.seed", 1);

  private static final Path TMPFS = Path.of("/dev/shm");

  /** When nothing is hurt, all that is awaited happens within this time. */
  private static final Duration PATIENCE = Duration.ofMinutes(1);

  public final Network network;
  public final Consensus consensus;
  public final SimulatedBucket bucket = new SimulatedBucket();
  public final List<MetaReplicaHost> replicas = new ArrayList<>();
  public final List<NodeHost> nodes = new ArrayList<>();

  final Scheduler scheduler;
  final Path directory;
  @Nullable DiskOptions disks;
  SimulatedFabric.Device device;
  SimulatedFabric.Keys keys = SimulatedFabric.Keys.AMPLE;

  private final LogCapture logs;

  /** The process of the commands, which no fault hits. */
  private final SimulatedProcess own;

  private final Operator operator;

  private final List<SimulatedProcess> outsiders = new ArrayList<>();

  /** With one replica of the service. The seed decides all delays, and the kind of device. */
  public SimulatedCluster(long seed) throws IOException {
    this(seed, MetadataOptions.DEFAULT_SHARED_PAUSE);
  }

  /** See {@link MetadataOptions#sharedPause}. */
  public SimulatedCluster(long seed, Duration sharedPause) throws IOException {
    this(new Scheduler(seed), 1, sharedPause);
  }

  SimulatedCluster(Scheduler scheduler, int replicaCount, Duration sharedPause) throws IOException {
    this(scheduler, replicaCount, sharedPause, LaneOptions.ONE);
  }

  SimulatedCluster(Scheduler scheduler, int replicaCount, Duration sharedPause, LaneOptions lanes)
      throws IOException {
    this.scheduler = scheduler;
    directory = Files.createTempDirectory(TMPFS, "regionfs-simulation");
    logs = new LogCapture(scheduler);
    network = new Network(scheduler);
    network.lanes = lanes;
    consensus = new Consensus(scheduler, network);
    AtomicCapability atomics = scheduler.oneOf(List.of(AtomicCapability.values()));
    device = new SimulatedFabric.Device(atomics, atomics != AtomicCapability.GLOBAL);
    for (int number = 1; number <= replicaCount; number++) {
      replicas.add(new MetaReplicaHost(scheduler, number, network, consensus, sharedPause));
    }
    replicas.forEach(Host::start);
    own = new SimulatedProcess(scheduler, "operator");
    operator = new Operator(transportsOf(own, null), service());
  }

  /** From now on, the processes check theirs after each event. */
  public void checkInvariants() {
    scheduler.checksInvariants = true;
  }

  /** As {@link #useAtomics}. */
  public void useSoftwareDevice() {
    device = new SimulatedFabric.Device(device.atomics(), false);
  }

  /** Replaces the seed's choice, for the processes that start from now on. */
  public void useAtomics(AtomicCapability atomics) {
    device = new SimulatedFabric.Device(atomics, device.worksAlone());
  }

  /** The same, for devices that serve other hosts while their process is stopped. */
  void useCards() {
    device = new SimulatedFabric.Device(device.atomics(), true);
  }

  /** To be called before nodes are added. */
  public void useProcessors(int count) {
    scheduler.processors = count;
  }

  /** Nodes that are added from now on have disk caches, each in a subdirectory with its name. */
  public void useDisks(Path parent, long bytesOfEach) {
    disks = new DiskOptions(parent, bytesOfEach);
  }

  /** Nodes that are added from now on have no disk cache. */
  public void useNoDisks() {
    disks = null;
  }

  public List<InetSocketAddress> service() {
    return replicas.stream().map(host -> host.address).toList();
  }

  /** A host has a card for each link, or one software device for all. */
  private Fabric fabricOf(SimulatedProcess process) {
    LaneOptions lanes = network.lanes;
    List<Fabric> devices =
        Stream.<Fabric>generate(
                () -> new SimulatedFabric(scheduler, network, process, device, keys))
            .limit(device.worksAlone() ? lanes.links() : 1)
            .toList();
    return lanes.lanes() == 1 ? devices.get(0) : new LanedFabric(devices, lanes);
  }

  Transports transportsOf(SimulatedProcess process, @Nullable Duration timeout) {

    Fabric fabric = process.lifetimes.add("fabric", fabricOf(process));
    return new Transports(
        process, process.lifetimes, fabric, network.transportOf(process), timeout);
  }

  /** Starts a process that is no node, on a host of its own. */
  public Transports addOutsider(String host) {
    SimulatedProcess process = new SimulatedProcess(scheduler, host);
    outsiders.add(process);
    return transportsOf(process, null);
  }

  /** Another host, whose node has not started. */
  NodeHost newHost(long memoryBytes, List<String> mountOptions) {
    NodeHost host =
        new NodeHost(this, nodes.size() + 1, memoryBytes, MountFlags.parse(mountOptions));
    nodes.add(host);
    return host;
  }

  /** Starts another node, and waits until all nodes know it. */
  public NodeHost add(long memoryBytes, String... mountOptions) {
    NodeHost host = newHost(memoryBytes, List.of(mountOptions));
    startAgain(host);
    return host;
  }

  /** Starts more nodes, and waits until all nodes know them. */
  public void addAll(int count, long memoryBytes, String... mountOptions) {
    for (int i = 0; i < count; i++) {
      var _ = add(memoryBytes, mountOptions);
    }
  }

  /** Starts a node that has ended, and waits until all nodes know it. */
  public void startAgain(NodeHost host) {
    host.start();
    eventually(() -> assertThat(host.isUp()).as("%s has started", host).isTrue());
    awaitKnown(host, true);
  }

  /** Waits until the lease of a node has ended, and all other running nodes know it. */
  public void awaitLeaseEnd(NodeHost ended) {
    awaitKnown(ended, false);
  }

  /**
   * Waits until each node has reported its memory in a renewal, and all others have heard of it.
   */
  public void awaitRenewals() {
    pass(MetadataOptions.DEFAULT_LEASE.dividedBy(2));
  }

  private void awaitKnown(NodeHost host, boolean alive) {
    for (NodeHost other : running()) {
      if (!alive && other.equals(host)) {
        continue; // it is paused or cut off
      }
      eventually(() ->
          assertThat(other.metadata().isAlive(host.id()))
              .as("%s lives for %s", host, other)
              .isEqualTo(alive));
    }
  }

  public List<NodeHost> running() {
    return nodes.stream().filter(NodeHost::isUp).toList();
  }

  public NodeHost host(NodeId id) {
    return nodes.stream().filter(host -> host.id().equals(id)).findFirst().orElseThrow();
  }

  /** Runs a task in another thread, which no fault hits. If the task throws, the test fails. */
  public <T> CompletableFuture<T> inBackground(Supplier<T> task) {
    CompletableFuture<T> result = new CompletableFuture<>();
    own.execute(() -> result.complete(task.get()));
    return result;
  }

  /** {@link #inBackground} for a task without a result. */
  public CompletableFuture<Boolean> runInBackground(Runnable task) {
    return inBackground(() -> {
      task.run();
      return true;
    });
  }

  /** Lets time pass until the result is there. */
  public <T> T join(CompletableFuture<T> result) {
    try {
      if (!own.await(result, PATIENCE)) {
        scheduler.story.fail("a task hangs" + scheduler.stacks());
      }
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
    checkStory();
    return result.join();
  }

  /** Runs the tasks in the background at the same time, and joins them. */
  public void inParallel(List<Runnable> tasks) {
    tasks.stream().map(this::runInBackground).toList().forEach(this::join);
  }

  /** A process may log errors that contain one of these texts. Any other fails the test. */
  public void allowErrors(String... texts) {
    logs.allowed.addAll(List.of(texts));
  }

  /** Adds a line to the story that a failure tells. */
  public void tell(String text) {
    scheduler.story.tell("", text);
  }

  /** Runs the steps of a random test. If they fail, the error tells the story up to there. */
  public void runWithStory(Runnable steps) {
    try {
      steps.run();
    } catch (RuntimeException | AssertionError e) {
      scheduler.story.fail(e);
    }
    checkStory();
  }

  /** A hash of all messages and transfers so far. Two runs of a seed have the same. */
  public long trace() {
    return scheduler.story.trace();
  }

  /** The clock and the threads for a test's own code. */
  public Environment environment() {
    return own;
  }

  public Operator operator() {
    return operator;
  }

  List<Host> hosts() {
    return Stream.concat(replicas.stream(), nodes.stream()).toList();
  }

  /** Lets time pass. */
  public void pass(Duration time) {
    long end = scheduler.now() + time.toNanos();
    while (scheduler.now() < end) {
      scheduler.currentStrand().block(end - scheduler.now());
    }
    checkStory();
  }

  /**
   * Lets time pass until a condition holds. It is asked after each event, and must not wait. Only
   * for the thread that has made the cluster.
   */
  public void await(BooleanSupplier condition, Supplier<String> otherwise) {
    if (!scheduler.runUntil(condition, PATIENCE)) {
      scheduler.story.fail(otherwise.get());
    }
    checkStory();
  }

  /** Lets time pass until the assertions hold. They may make calls. */
  public void eventually(Runnable assertions) {
    long end = scheduler.now() + PATIENCE.toNanos();
    for (long millis = 1; ; millis = Math.min(2 * millis, 1000)) {
      try {
        assertions.run();
        return;
      } catch (AssertionError e) {
        if (scheduler.now() > end) {
          throw e;
        }
      }
      pass(Duration.ofMillis(millis));
    }
  }

  private void checkStory() {
    if (scheduler.story.hasFailed()) {
      throw new AssertionError(scheduler.story.failure().orElseThrow());
    }
  }

  @Override
  public void close() throws IOException {
    List<SimulatedProcess> processes = new ArrayList<>(List.of(own));
    processes.addAll(outsiders);
    hosts().forEach(host -> processes.addAll(host.processes()));
    try (logs) {
      if (!scheduler.isStuck()) {
        processes.forEach(SimulatedProcess::kill);
        scheduler.close();
        processes.forEach(SimulatedProcess::release);
      }
    } finally {
      try (Stream<Path> all = Files.walk(directory)) {
        for (Path path : all.sorted(Comparator.reverseOrder()).toList()) {
          Files.delete(path);
        }
      }
    }
  }
}
