package io.regionfs.replication;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.regionfs.client.Lifetimes;
import io.regionfs.daemon.ReplicationOfTests;
import io.regionfs.data.ClusterRegions;
import io.regionfs.data.RemoteOptions;
import io.regionfs.data.RemoteRegions;
import io.regionfs.data.WriteLeases;
import io.regionfs.dataserver.HomeHandler;
import io.regionfs.delegation.JournalReplay;
import io.regionfs.delegation.LocalDirectories;
import io.regionfs.fs.Coherence;
import io.regionfs.fs.FsOptions;
import io.regionfs.fs.Lifetime;
import io.regionfs.fs.NodeLease;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.meta.Membership;
import io.regionfs.meta.MetadataClient;
import io.regionfs.meta.MetadataClientOptions;
import io.regionfs.meta.RecallHandler;
import io.regionfs.metaserver.LocalLog;
import io.regionfs.metaserver.MetadataOptions;
import io.regionfs.metaserver.MetadataService;
import io.regionfs.metaserver.state.Nodes;
import io.regionfs.metaserver.state.Replica;
import io.regionfs.model.Errno;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.Operation.OperationCase;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcHandler;
import io.regionfs.rpc.RpcResponder;
import io.regionfs.rpc.RpcServer;
import io.regionfs.rpc.RpcTransport;
import io.regionfs.rpc.local.LocalTransport;
import io.regionfs.store.LentMemory;
import io.regionfs.store.LentMemoryOptions;
import io.regionfs.store.MemoryDirectory;
import io.regionfs.threads.SystemEnvironment;
import io.regionfs.verbs.Atomics;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.FabricListener;
import io.regionfs.verbs.soft.SeatedDevice;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The metadata service and whole nodes without a mount, in one process. Leases end when the test
 * says so.
 */
@SuppressWarnings({"MustBeClosedChecker", "NullAway.Init"}) // closed by lifetimes; set by start()
final class JournalCluster implements AutoCloseable {
  static final long BUDGET = 64 << 20;

  private static final Duration PATIENCE = Duration.ofSeconds(60);
  private static final Duration HOST_TIMEOUT = Duration.ofMillis(500);
  private static final Duration NEVER = Duration.ofHours(1);

  /** Nodes hear of each other within a fraction of this time. */
  private static final Duration SHORT_CACHE_LEASE = Duration.ofMillis(400);

  final Replica replica = new Replica();

  /** The commands that have reached the service. */
  final Queue<OperationCase> commands = new ConcurrentLinkedQueue<>();

  final List<Host> hosts = new ArrayList<>();

  private final Lifetimes shared = new Lifetimes();
  private final SeatedDevice device = shared.add("device", new SeatedDevice(Atomics.GLOBAL));
  private final LocalTransport transport = shared.add("transport", new LocalTransport());
  private final InetSocketAddress service;

  JournalCluster(int count) throws Exception {
    this(count, SHORT_CACHE_LEASE);
  }

  JournalCluster(int count, Duration cacheLease) throws Exception {
    MetadataOptions options =
        new MetadataOptions("test", "here", NEVER, cacheLease, NEVER, Duration.ofMillis(1), NEVER);
    MetadataService handler =
        shared.add(
            "service",
            new MetadataService(
                SystemEnvironment.ofProcess(),
                options,
                replica,
                new LocalLog(replica),
                null,
                transport,
                new SimpleMeterRegistry()));
    RpcHandler counting =
        (request, responder) -> {
          if (request.hasOperation()) {
            commands.add(request.getOperation().getOperationCase());
          }
          handler.handle(request, responder);
        };
    service = shared.add("port", transport.serve(loopback(), counting)).address();
    for (int i = 1; i <= count; i++) {
      Host host = new Host(i);
      hosts.add(host);
      host.start();
    }
    for (Host host : hosts) {
      await("all hosts are known", () -> host.metadata.recentNodes().size() == count);
    }
  }

  private static InetSocketAddress loopback() {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
  }

  static void await(String what, Callable<Boolean> condition) throws Exception {
    long start = System.nanoTime();
    while (!condition.call()) {
      if (System.nanoTime() - start > PATIENCE.toNanos()) {
        throw new AssertionError("not reached: " + what);
      }
      Thread.sleep(5);
    }
  }

  Host host(NodeId id) {
    return hosts.stream().filter(host -> host.id().equals(id)).findAny().orElseThrow();
  }

  /** The node to which the service has delegated a directory; 0: none. */
  int holder(InodeId directory) {
    return replica.read(names -> names.inodes().delegations().holder(directory.value()));
  }

  /** The processes of one node, one after the other. */
  final class Host implements Membership.Listener {
    private final int key;
    private final Path directory;
    private final Lifetimes process = new Lifetimes();
    private boolean running;

    /** As the mount option. */
    int replicas = 1;

    /** Whether the host answers as a release that knows no replicated journals. */
    volatile boolean old;

    Wire wire;
    MetadataClient metadata;
    Membership membership;
    LentMemory memory;
    RegionFileSystem files;
    HomeHandler calls;

    private Replicator replicator;
    private RpcServer server;
    private RpcHandler recalls;
    private volatile @Nullable RpcHandler home;

    private Host(int key) throws IOException {
      this.key = key;
      this.directory = Files.createTempDirectory(Path.of("/dev/shm"), "regionfs-test-");
    }

    NodeId id() {
      return membership.node();
    }

    /** In the order of {@code Node.open}. */
    void start() throws IOException {
      running = true;
      wire = new Wire();
      home = null;
      RpcTransport rpc = wire.around(transport);
      Fabric fabric = wire.around(process.add("fabric", device.open()));
      FabricListener listener = process.add("listener", fabric.listen(loopback()));
      RpcClient client = process.add("client", rpc.client(service));
      metadata =
          new MetadataClient(
              SystemEnvironment.ofProcess(), List.of(client), MetadataClientOptions.PATIENT);
      recalls = process.add("recalls", new RecallHandler(metadata));
      server = rpc.serve(loopback(), this::handle);
      membership =
          Membership.join(
              metadata,
              new Membership.Identity("host" + key, key, server.address(), listener.address()));
      WriteLeases leases = new WriteLeases(id());
      RemoteRegions remote =
          process.add(
              "remote", new RemoteRegions(metadata, fabric, rpc, RemoteOptions.defaults(), leases));
      LentMemoryOptions options = new LentMemoryOptions(directory, BUDGET, 256L << 20);
      memory =
          process.add(
              "memory", LentMemory.open(options, fabric, listener.address(), remote::newBuffer));
      FileHomes homes = ReplicationOfTests.homes(metadata, membership);
      RemoteOptions impatient = new RemoteOptions(Duration.ofSeconds(20), HOST_TIMEOUT);
      RemoteRegions backups =
          process.add("backups", new RemoteRegions(metadata, fabric, rpc, impatient));
      HeldJournals held =
          process.add(
              "journals",
              new HeldJournals(
                  memory,
                  fabric,
                  directory,
                  ReplicationOfTests.journals(metadata, membership, memory)));
      List<Path> journal = MemoryDirectory.JOURNAL.stream().map(directory::resolve).toList();
      if (JournalReplay.run(
          metadata.delegationService(),
          id(),
          journal,
          ReplicationOfTests.regions(memory),
          to -> JournalSessions.askToSend(backups, id(), to),
          () -> {})) {
        membership.joinAgain();
      }
      replicator = process.add("replicator", new Replicator(memory, backups, homes, held));
      JournalSessions sessions =
          process.add("sessions", new JournalSessions(memory, replicator, backups));
      calls = process.add("calls", new HomeHandler(memory, backups, replicator, leases));
      home = calls;
      replicator.recover();
      process.add("membership", membership);
      LocalDirectories delegated =
          process.add(
              "directories",
              new LocalDirectories(
                  metadata.delegationService(),
                  id(),
                  journal,
                  null,
                  ReplicationOfTests.regions(memory),
                  sessions));
      delegated.start();
      metadata.delegate(delegated);
      files =
          process.add(
              "files",
              new RegionFileSystem(
                  metadata,
                  new ClusterRegions(id(), memory, remote, metadata),
                  id(),
                  new FsOptions("soft", false, Coherence.OPEN, Lifetime.FILE, false, replicas),
                  new NodeLease(
                      membership::areLocksHeld,
                      membership::lostLeases,
                      membership::lostBeforeJoin)));
      membership.start(this::load, this);
      replicator.inventory().take();
    }

    private Membership.Load load() {
      return new Membership.Load(memory.offeredBytes(), memory.usedBytes(), 0, "soft");
    }

    private void handle(Request request, RpcResponder responder) {
      RpcHandler handler = request.hasRecall() ? recalls : home;
      if (handler == null || wire.isCut()) {
        responder.reply(Reply.newBuilder().setErrno(Errno.EAGAIN.code()).build());
      } else if (old && request.getHome().hasJournal()) {
        HomeCall unknown = request.getHome().toBuilder().clearJournal().build();
        handler.handle(request.toBuilder().setHome(unknown).build(), responder);
      } else {
        handler.handle(request, responder);
      }
    }

    @Override
    public void dead(List<InodeId> inodes) {
      inodes.forEach(memory::drop);
    }

    @Override
    public void leaseLost() {
      replicator.inventory().takeSoon();
      files.reopenAll();
    }

    HomeReply call(HomeCall.Builder call) throws Exception {
      return send(server.address(), Request.newBuilder().setClientId(1).setHome(call)).getHome();
    }

    /** The replicas of other nodes' journals that this host has. */
    long heldJournals() throws IOException {
      try (Stream<Path> all = Files.list(directory)) {
        return all.filter(MemoryDirectory::isHeldJournal).count();
      }
    }

    /** Ends the process. Nothing leaves it any more, and its lease goes on. */
    void kill() {
      if (running) {
        running = false;
        wire.end();
        server.close();
        metadata.giveUpAfter(Duration.ZERO);
        metadata.close();
        process.close();
      }
    }

    /** As the service does when the node has been silent for too long. */
    void endLease() throws Exception {
      Request.Builder request = Request.newBuilder().setClientId(1);
      Nodes.Member member =
          replica.<Nodes.@Nullable Member>read(names -> names.nodes().find(id().value()));
      request.getSenderBuilder().setIncarnation(requireNonNull(member).identity().getIncarnation());
      request.getMembershipBuilder().setLeave(id().value());
      assertThat(send(service, request).getDetail()).isEmpty();
    }

    /** Ends the process, and the host's memory is gone. */
    void losePower() throws IOException {
      kill();
      assertThat(MemoryDirectory.delete(directory)).isTrue();
      Files.createDirectory(directory);
    }
  }

  private Reply send(InetSocketAddress to, Request.Builder request) throws Exception {
    try (RpcClient client = transport.client(to)) {
      return client.call(request.build(), PATIENCE);
    }
  }

  @Override
  public void close() throws IOException {
    hosts.forEach(host -> host.wire.end());
    for (Host host : hosts) {
      host.kill();
      MemoryDirectory.delete(host.directory);
      Files.deleteIfExists(host.directory);
    }
    shared.close();
  }
}
