package io.regionfs.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.admin.FileMessages;
import io.regionfs.admin.MoveMessages;
import io.regionfs.auth.ClusterSecret;
import io.regionfs.client.Lifetimes;
import io.regionfs.client.Transports;
import io.regionfs.daemon.options.HugePageUse;
import io.regionfs.daemon.options.MountFlags;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.state.LentDirectory;
import io.regionfs.data.RemoteRegions;
import io.regionfs.fs.FileSystem;
import io.regionfs.meta.MetadataClient;
import io.regionfs.metaserver.ClockedService;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.store.CachedReplicas;
import io.regionfs.store.LentStatus;
import io.regionfs.testing.Polling;
import io.regionfs.testing.TimedOut;
import io.regionfs.threads.DaemonThreads;
import io.regionfs.threads.SystemEnvironment;
import io.regionfs.verbs.disni.FabricRequest;
import io.regionfs.verbs.disni.FabricSelection;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Nodes without mounts and their metadata service, in this process and on the software device. It
 * has a loopback address of its own, so a node that starts again finds its ports free.
 */
@SuppressWarnings("MustBeClosedChecker") // closed in close()
final class InProcessCluster implements AutoCloseable {
  private static final Duration DEADLINE = Duration.ofSeconds(60);
  private static final Duration PAUSE = Duration.ofMillis(10);
  private static final Duration KILL_DEADLINE = Duration.ofSeconds(30);
  private static final int FIRST_PORT = 17470;

  private final Lifetimes lifetimes = new Lifetimes();
  private final List<Host> hosts = new ArrayList<>();
  private final InetAddress address = ownAddress();
  private final Transports transports;
  private final ClockedService service;
  private final MetadataClient metadata;

  InProcessCluster() throws IOException {
    ClusterSecret secret = ClusterSecret.none();
    FabricRequest soft = FabricRequest.soft();
    FabricSelection selection = FabricSelection.choose(soft, address, soft.softDevice(secret));
    transports = Transports.open(lifetimes, selection, secret, false, DEADLINE);
    service =
        lifetimes.add(
            "service",
            new ClockedService(transports.calls(), new InetSocketAddress(address, FIRST_PORT)));
    metadata = transports.metadata(List.of(service.address()));
  }

  /** The last three bytes are the id of this process, which no other test has meanwhile. */
  private static InetAddress ownAddress() throws IOException {
    long pid = ProcessHandle.current().pid();
    return InetAddress.getByAddress(
        new byte[] {127, (byte) (128 | pid >> 16), (byte) (pid >> 8), (byte) pid});
  }

  /** Starts another host, with its state directory below this one. */
  Host add(Path directory, long memoryBytes, List<String> mountOptions) throws Exception {
    String name = "host" + hosts.size();
    Host host =
        new Host(
            new NodeOptions(
                directory.resolve(name + "-unmounted"),
                List.of(service.address()),
                new InetSocketAddress(address, FIRST_PORT + 2 + 2 * hosts.size()),
                memoryBytes,
                Path.of("/dev/shm"),
                HugePageUse.NEVER,
                directory.resolve(name),
                null,
                name,
                FabricRequest.soft(),
                null,
                null,
                null,
                MountFlags.parse(mountOptions)));
    hosts.add(host);
    lifetimes.add(name, host::discard);
    host.start();
    return host;
  }

  List<Host> running() {
    return hosts.stream().filter(host -> host.node != null).toList();
  }

  Host host(NodeId id) {
    return hosts.stream().filter(host -> host.id.equals(id)).findFirst().orElseThrow();
  }

  /** A client that is no node, and has no cache. */
  MetadataClient metadata() {
    return metadata;
  }

  void advanceClock(Duration most) {
    service.advance(most);
  }

  /** Lets time pass until the assertions hold. */
  void eventually(Runnable assertions) throws InterruptedException {
    Polling.awaitPassed(
        DEADLINE,
        () -> {
          try {
            assertions.run();
          } catch (AssertionError e) {
            service.advance(ClockedService.LEASE);
            throw e;
          }
        });
  }

  /** Ends the lease of a host that has ended, and waits until the others know it. */
  void endLease(Host ended) throws InterruptedException {
    eventually(() -> assertThat(metadata.node(ended.id).alive()).isFalse());
    awaitKnown(ended, false);
  }

  private void awaitKnown(Host host, boolean alive) throws InterruptedException {
    for (Host other : running()) {
      eventually(() -> assertThat(other.metadata().isAlive(host.id)).isEqualTo(alive));
    }
  }

  TreeControl tree() {
    return new TreeControl(metadata, transports.calls());
  }

  ReplicaControl replicas() {
    RemoteRegions peers =
        new RemoteRegions(
            SystemEnvironment.ofProcess(),
            metadata,
            transports.fabric(),
            transports.calls(),
            ReplicaControl.PATIENCE);
    return new ReplicaControl(metadata, lifetimes.add("peers", peers));
  }

  /** As {@code regionfs find --lost}. */
  boolean isLostAt(Host host, InodeId file) {
    var ask = new FileMessages.FindMissing(host.id.value(), List.of(file.value()));
    return !new MissingFiles(metadata, transports.calls()).ask(ask).missing().isEmpty();
  }

  QuotaControl quotas() {
    return new QuotaControl(transports.environment(), metadata, transports.calls(), "/");
  }

  /** As {@code regionfs move}. Returns why the bytes did not move, or an empty text. */
  String move(InodeId file, Host from, Host to) throws InterruptedException {
    List<MoveMessages.Report> reports = reportsOfMove(file, from, to);
    MoveMessages.Report report = reports.get(reports.size() - 1);
    return report.skipped() == null ? report.error() : report.skipped().name();
  }

  List<MoveMessages.Report> reportsOfMove(InodeId file, Host from, Host to)
      throws InterruptedException {
    List<MoveMessages.Report> reports = new ArrayList<>();
    MoveControl control =
        new MoveControl(transports.environment(), metadata, transports.calls(), () -> false);
    long ticket = ThreadLocalRandom.current().nextLong();
    long begun = 0;
    while (true) {
      var move = new MoveMessages.Move(file.value(), ticket, to.name(), from.id.value(), begun);
      MoveMessages.Report report =
          control.move(new MoveMessages.Moves(List.of(move))).files().get(0);
      reports.add(report);
      if (report.finished()) {
        return reports;
      }
      begun = report.from();
      Thread.sleep(2);
    }
  }

  /** As {@code regionfs check}: how many backups of the file differ from their primary. */
  long differentBackups(InodeId file) {
    RegionReporter reporter = new RegionReporter(metadata, transports.calls(), NodeId.NONE, "");
    long different = 0;
    long on = 0;
    do {
      FileMessages.Compared compared =
          reporter.checkCopies(new FileMessages.Compare(file.value(), on));
      different += compared.different();
      on = compared.on();
    } while (on != 0);
    return different;
  }

  @Override
  public void close() {
    lifetimes.close();
  }

  /** A host, whose node runs or has ended. */
  final class Host {
    private final NodeOptions options;
    private @Nullable Node node;
    private NodeId id = NodeId.NONE;

    private Host(NodeOptions options) {
      this.options = options;
    }

    String name() {
      return Objects.requireNonNull(options.name());
    }

    NodeId id() {
      return id;
    }

    NodeCore core() {
      return Objects.requireNonNull(node).core();
    }

    FileSystem files() {
      return core().fileSystem();
    }

    MetadataClient metadata() {
      return core().session().metadata();
    }

    CachedReplicas cached() {
      return core().lent().cached();
    }

    CacheControl caches() {
      return core().caches();
    }

    /** How many calls of a kind other hosts have made. */
    long calls(String kind) {
      return core().home().calls().callCounts().getOrDefault(kind, 0L);
    }

    LentStatus memory() {
      return core().lent().status();
    }

    void start() throws IOException, InterruptedException {
      Files.createDirectories(options.stateDirectory());
      node = Node.startWithoutMount(options);
      id = core().session().node();
      awaitKnown(this, true);
    }

    /** Ends the node in order, as an unmount does. */
    void stop() {
      Objects.requireNonNull(node).close();
      node = null;
      service.ended(id);
    }

    /** Cuts the node off before it ends, so nobody hears what it has not sent yet. */
    void kill() throws InterruptedException {
      NodeCore core = core();
      core.session().metadata().giveUpAfter(Duration.ZERO);
      core.lent().giveUpAfter(Duration.ZERO);
      core.session().transports().calls().close();
      Objects.requireNonNull(node).ports().close();
      core.session().metadata().close();
      core.remote().close();
      // Closing a file with backups waits for this node's lease, which never comes back.
      Thread closer = DaemonThreads.named("kill").newThread(core.fileSystem()::close);
      closer.start();
      long start = System.nanoTime();
      for (closer.join(PAUSE.toMillis()); closer.isAlive(); closer.join(PAUSE.toMillis())) {
        StackTraceElement[] stack = closer.getStackTrace();
        // An interrupt would begin a change of a backup again, and with it the deadline.
        String frames = Arrays.toString(stack);
        if (frames.contains("Environment.sleep") && !frames.contains("Uninterrupted")) {
          closer.interrupt();
        }
        if (System.nanoTime() - start > KILL_DEADLINE.toNanos()) {
          TimedOut late = new TimedOut(name() + " still closes its files");
          late.setStackTrace(stack);
          throw late;
        }
      }
      stop();
    }

    /** What a loss of power does to a host whose node has ended. */
    void loseMemory() throws IOException {
      Path base = LentDirectory.base(options);
      if (Files.exists(base)) {
        assertThat(LentDirectory.remove(base)).isEmpty();
      }
    }

    private void discard() throws IOException, InterruptedException {
      if (node != null) {
        kill();
      }
      loseMemory();
    }

    @Override
    public String toString() {
      return name();
    }
  }
}
