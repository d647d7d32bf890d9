package io.regionfs.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.dataserver.HomeHandler;
import io.regionfs.meta.ClusterNode;
import io.regionfs.meta.EvictionCalls;
import io.regionfs.meta.FileLayouts;
import io.regionfs.meta.Metadata;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FileType;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.model.ReplicaSet;
import io.regionfs.model.Seal;
import io.regionfs.model.StaleLayoutException;
import io.regionfs.proto.CopiesChecked;
import io.regionfs.proto.CopyReport;
import io.regionfs.proto.FileGroups;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.TakeOver;
import io.regionfs.proto.TakeOverProgress;
import io.regionfs.replication.FileHomes;
import io.regionfs.replication.Replicator;
import io.regionfs.restart.MountRecords;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcServer;
import io.regionfs.rpc.RpcTransport;
import io.regionfs.rpc.local.LocalTransport;
import io.regionfs.store.LentMemory;
import io.regionfs.store.LentMemoryOptions;
import io.regionfs.store.MemoryDirectory;
import io.regionfs.threads.SystemEnvironment;
import io.regionfs.verbs.DeviceUnderTest;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.FabricListener;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Homes that give each other regions or keep copies of them, and a metadata service that knows
 * whose they are.
 */
@SuppressWarnings("MustBeClosedChecker") // closed in close()
final class MovingHomes implements AutoCloseable {
  static final long MEMORY_BYTES = 64 << 20;
  static final NodeId ONE = new NodeId(7);
  static final NodeId TWO = new NodeId(8);
  static final NodeId THREE = new NodeId(9);
  private static final RemoteOptions COPY_OPTIONS =
      new RemoteOptions(Duration.ofSeconds(20), Duration.ofSeconds(20));
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

  private final DeviceUnderTest device;
  private final RpcTransport transport = new LocalTransport();
  private final Map<NodeId, Home> homes = new ConcurrentHashMap<>();
  private final Map<InodeId, Attributes> files = new ConcurrentHashMap<>();

  /** What the next move fails with, and whether it is carried out all the same. */
  private volatile @Nullable FsException failure;

  private volatile boolean carriedOut;

  /** Whether {@link #failNext} has had its effect. */
  boolean hasFailed() {
    return failure == null;
  }

  MovingHomes(DeviceUnderTest device) throws IOException {
    this(device, ONE, TWO);
  }

  MovingHomes(DeviceUnderTest device, NodeId... ids) throws IOException {
    this.device = device;
    for (NodeId id : ids) {
      homes.put(id, new Home(id));
    }
  }

  private volatile @Nullable Path recordDirectory;

  /** Restarts all homes. From now on, their records of appends outlive them. */
  void keepRecordsIn(Path directory) throws IOException {
    recordDirectory = directory;
    for (NodeId id : homes.keySet()) {
      restart(id);
    }
  }

  /** A home with its programs. */
  private final class Home {
    private final NodeId id;
    private final Path directory;
    private final HoldableFabric fabric;
    private LentMemory memory;
    private MountRecords records;
    private RemoteRegions remote;

    private HomeHandler handler;
    private RpcServer server;
    private FabricListener listener;
    private RemoteRegions copies;
    private Replicator keeper;
    private volatile boolean alive;

    /** The lease outlasts a restart, so the service lets no backup take over meanwhile. */
    private volatile boolean restarting;

    private volatile Runnable watcher = () -> {};
    private final AtomicInteger lostLeases = new AtomicInteger();

    @SuppressWarnings("NullAway.Init") // by start()
    Home(NodeId id) throws IOException {
      this.id = id;
      fabric = new HoldableFabric(device.open());
      directory = Files.createTempDirectory(Path.of("/dev/shm"), "regionfs-test-");
      start();
    }

    void start() throws IOException {
      listener = fabric.listen(new InetSocketAddress(device.address(), 0));
      WriteLeases leases = new WriteLeases(id);
      remote =
          new RemoteRegions(
              SystemEnvironment.ofProcess(),
              metadata(),
              fabric,
              transport,
              RemoteOptions.defaults(),
              leases);
      memory =
          LentMemory.open(
              SystemEnvironment.ofProcess(),
              new LentMemoryOptions(directory, MEMORY_BYTES, 256L << 20),
              fabric,
              listener.address(),
              remote::newBuffer);
      records = MountRecords.inMemory(SystemEnvironment.ofProcess());
      Path kept = recordDirectory;
      if (kept != null) {
        records.keepAppendsIn(Files.createDirectories(kept.resolve(id.toString())));
      }
      memory.recordAppendsIn(records.appends());
      FileHomes service =
          new Service(id) {
            @Override
            public void watch(Runnable task) {
              watcher = task;
            }
          };
      copies =
          new RemoteRegions(
              SystemEnvironment.ofProcess(), metadata(), fabric, transport, COPY_OPTIONS);
      keeper = new Replicator(memory, copies, service);
      keeper.recover();
      handler = new HomeHandler(memory, remote, keeper, leases);
      server = transport.serve(new InetSocketAddress(LOOPBACK, 0), handler);
      setAlive(true);
      restarting = false;
      keeper.inventory().take();
    }

    void setAlive(boolean now) {
      alive = now;
      homes.values().forEach(home -> home.watcher.run());
    }

    void stop() {
      setAlive(false);
      server.close();
      listener.close();
      handler.close();

      keeper.close();
      memory.close();
      records.close();
      copies.close();
      remote.close();
    }
  }

  /** The metadata service as one node sees it. */
  private class Service implements FileHomes {
    private final NodeId self;

    Service(NodeId self) {
      this.self = self;
    }

    @Override
    public NodeId self() {
      return self;
    }

    @Override
    public Attributes attributes(InodeId file) {
      return MovingHomes.this.attributes(file);
    }

    @Override
    public Attributes changeLayout(InodeId file, Layout next, boolean lost) {
      Layout seen = attributes(file).layout();
      boolean promotes =
          seen.version() == next.version() && !seen.primaries().equals(next.primaries());
      FsException fails = promotes ? failure : null;
      if (fails != null) {
        failure = null;
        if (carriedOut || next.primaries().contains(self)) {
          var unused = change(file, next, lost);
        }
        throw fails;
      }
      return change(file, next, lost);
    }

    private Attributes change(InodeId file, Layout next, boolean lost) {
      return files.compute(
          file,
          (inode, now) -> {
            Layout before = Objects.requireNonNull(now).layout();
            if (before.version() != next.version()) {
              throw new StaleLayoutException("the layout has changed", before);
            }
            for (int i = 0; i < Math.min(before.parts().size(), next.parts().size()); i++) {
              check(before.part(i), next.part(i), lost);
            }
            return file(inode, next.withVersion(next.version() + 1));
          });
    }

    private void check(ReplicaSet before, ReplicaSet next, boolean lost) {
      if (before.equals(next)) {
        return;
      }
      assertThat(before.upToDate()).contains(next.primary());
      if (before.primary().equals(self)) {
        if (!next.hosts().stream()
            .allMatch(
                host ->
                    before.upToDate().contains(host)
                        || before.syncing().contains(host)
                        || isAlive(host))) {
          throw new FsException(Errno.ENXIO, "a new host is away");
        }
        return;
      }
      assertThat(next.primary()).isEqualTo(self);
      if (isAlive(before.primary()) && !lost) {
        throw new FsException(Errno.EBUSY, "the primary is at work");
      }
    }

    @Override
    public FileGroups filesHere(long after) {
      long last = files.keySet().stream().mapToLong(InodeId::value).max().orElse(0);
      FileGroups.Builder page = FileGroups.newBuilder().setLastInode(last);
      for (Attributes file : files.values()) {
        if (file.layout().partOf(self) >= 0) {
          page.addGroupsBuilder()
              .addInodes(file.inode().value())
              .setLayout(FileLayouts.message(file.layout(), true));
        }
      }
      return page.build();
    }

    @Override
    public void evictForBackup(InodeId file, long bytes) {}

    @Override
    public void evictLost(List<InodeId> files) {}

    @Override
    public boolean isAlive(NodeId node) {
      onAsked.accept(self);
      return home(node).restarting || home(node).alive;
    }

    @Override
    public void watch(Runnable task) {}

    @Override
    public long lease() {
      Home home = home(self);
      return home.alive ? home.lostLeases.get() : -1;
    }

    @Override
    public ClusterNode node(NodeId node) {
      return MovingHomes.node(home(node));
    }

    @Override
    public List<ClusterNode> recentNodes() {
      return livingNodes();
    }
  }

  /** A file that is being written, so that only its home knows its size. */
  static Attributes file(InodeId inode, Layout layout) {
    return file(inode, layout, 0);
  }

  /** Tells the service how much memory a file has, until its layout changes. */
  void settle(InodeId inode, long allocatedBytes) {
    files.computeIfPresent(inode, (id, now) -> file(id, now.layout(), allocatedBytes));
  }

  private static Attributes file(InodeId inode, Layout layout, long allocatedBytes) {
    Instant time = Instant.EPOCH;
    return new Attributes(
        inode,
        FileType.FILE,
        0644,
        0,
        0,
        1,
        0,
        allocatedBytes,
        time,
        time,
        time,
        time,
        true,
        false,
        0,
        layout,
        Seal.NONE,
        inode.value());
  }

  /** Tells the service of a file whose regions the caller makes. */
  void declare(InodeId inode, Layout layout) {
    files.put(inode, file(inode, layout));
  }

  /** Makes a region with copies. */
  void make(InodeId inode, int wanted) {
    files.put(inode, file(inode, Layout.plain(ONE).withWanted(wanted)));
    Regions regions = regionsAt(ONE);
    regions.open(inode, ONE, true).close();
    regions.keepCopies(inode, ONE, wanted);
  }

  Attributes attributes(InodeId inode) {
    return files.computeIfAbsent(inode, id -> file(id, Layout.plain(ONE)));
  }

  /**
   * The next move of a file fails for its home. So does the next time that a copy replaces a home,
   * which is always carried out.
   */
  void failNext(FsException with, boolean carriedOutAllTheSame) {
    carriedOut = carriedOutAllTheSame;
    failure = with;
  }

  /** Gets each host that asks whether another one is alive. */
  volatile Consumer<NodeId> onAsked = host -> {};

  private volatile Runnable beforeChange = () -> {};

  /** Runs once, when a host that is no primary next asks for a change of a layout. */
  void beforeNextChange(Runnable action) {
    beforeChange = action;
  }

  Attributes changeLayout(InodeId file, Layout next) {
    Runnable action = beforeChange;
    beforeChange = () -> {};
    action.run();
    return new Service(NodeId.NONE).change(file, next, false);
  }

  private volatile @Nullable List<ClusterNode> frozen;

  /** From now on, programs see the hosts as they are now. */
  void freezeFigures() {
    frozen = livingNodes();
  }

  private List<ClusterNode> livingNodes() {
    return homes.values().stream().filter(home -> home.alive).map(MovingHomes::node).toList();
  }

  private Metadata metadata() {
    return (Metadata)
        Proxy.newProxyInstance(
            Metadata.class.getClassLoader(),
            new Class<?>[] {Metadata.class},
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "node" -> node(home((NodeId) arguments[0]));
                  case "recentNodes" -> frozen != null ? frozen : livingNodes();
                  case "sync", "distrustRecentNodes" -> null;
                  case "evictions" ->
                      new EvictionCalls(
                          SystemEnvironment.ofProcess(), operation -> Reply.getDefaultInstance());
                  case "changeLayout" ->
                      changeLayout((InodeId) arguments[0], (Layout) arguments[1]);
                  case "attributes" -> attributes((InodeId) arguments[0]);
                  default -> throw new UnsupportedOperationException(method.getName());
                });
  }

  private static ClusterNode node(Home home) {
    return new ClusterNode(
        home.id,
        "home" + home.id,
        home.server.address(),
        home.listener.address(),
        home.alive,
        64 << 20,
        home.memory.status().allocatedBytes(),
        0,
        "soft (test)",
        false,
        false,
        "",
        true,
        false);
  }

  /** The regions as programs of a home see them. */
  Regions regionsAt(NodeId id) {
    Home home = home(id);
    return new ClusterRegions(
        SystemEnvironment.ofProcess(), id, home.memory, home.remote, metadata());
  }

  /** The regions as a third host sees them; the caller closes it. */
  RemoteRegions remote(Fabric fabric) {
    return remote(fabric, UnaryOperator.identity());
  }

  /** The same, with something between the host and its calls. */
  RemoteRegions remote(Fabric fabric, UnaryOperator<RpcTransport> around) {
    return new RemoteRegions(
        SystemEnvironment.ofProcess(),
        metadata(),
        fabric,
        around.apply(transport),
        RemoteOptions.defaults());
  }

  Regions following(Regions regions) {
    return new ClusterRegions(SystemEnvironment.ofProcess(), regions, metadata());
  }

  private Home home(NodeId id) {
    Home home = homes.get(id);
    if (home == null) {
      throw new IllegalArgumentException("no home " + id);
    }
    return home;
  }

  /** Moves the region to the other home. Returns why it did not move, or an empty text. */
  String move(InodeId inode) throws Exception {
    NodeId from = attributes(inode).home();
    return move(inode, from, from.equals(ONE) ? TWO : ONE);
  }

  /** The same for the region or the copy that a host has. */
  String move(InodeId inode, NodeId from, NodeId to) throws Exception {
    TakeOver ask =
        TakeOver.newBuilder()
            .setFrom(from.value())
            .setTicket(ThreadLocalRandom.current().nextLong())
            .build();
    HomeCall call = HomeCall.newBuilder().setInode(inode.value()).setTakeOver(ask).build();
    try (RpcClient client = transport.client(home(to).server.address())) {
      while (true) {
        Reply reply =
            client.call(
                Request.newBuilder().setClientId(1).setHome(call).build(), Duration.ofSeconds(5));
        TakeOverProgress progress = reply.getHome().getTakeOver();
        if (reply.getErrno() != 0 || progress.getFinished()) {
          return reply.getDetail() + progress.getDetail();
        }
        Thread.sleep(1);
      }
    }
  }

  /** Ends a home as a kill does, and starts it again with the memory that it had. */
  void restart(NodeId id) throws IOException {
    home(id).restarting = true;
    home(id).stop();
    home(id).start();
  }

  /** Ends a home and starts it again at once, without the memory that it had. */
  void restartWithoutMemory(NodeId id) throws IOException {
    home(id).restarting = true;
    home(id).stop();
    assertThat(MemoryDirectory.delete(home(id).directory)).isTrue();
    Files.createDirectory(home(id).directory);
    home(id).start();
  }

  /** Starts a home again that was killed. */
  void start(NodeId id) throws IOException {
    home(id).start();
  }

  /** Waits until a region has all its copies, and compares them. */
  void assertCopiesAreEqual(InodeId inode) throws Exception {
    HomeCall call = HomeCall.newBuilder().setInode(inode.value()).setCheckCopies(0).build();
    while (true) {
      Attributes file = attributes(inode);
      int wanted = file.layout().wanted() - 1;
      if (file.layout().part(0).inSync().size() == wanted && isFilled(file)) {
        assertThat(call(file.home(), call).getCopiesChecked())
            .isEqualTo(CopiesChecked.newBuilder().setComplete(wanted).build());
        return;
      }
      Thread.sleep(5);
    }
  }

  private boolean isFilled(Attributes file) throws Exception {
    HomeCall call =
        HomeCall.newBuilder()
            .setInode(file.inode().value())
            .setDescribe(Ping.getDefaultInstance())
            .build();
    return home(file.home()).alive
        && call(file.home(), call).getReport().getCopiesList().stream()
                .filter(CopyReport::getComplete)
                .count()
            == file.layout().wanted() - 1;
  }

  HomeReply call(NodeId host, HomeCall call) throws Exception {
    return reply(host, call).getHome();
  }

  Reply reply(NodeId host, HomeCall call) throws Exception {
    try (RpcClient client = transport.client(home(host).server.address())) {
      Request request = Request.newBuilder().setClientId(1).setHome(call).build();
      return client.call(request, Duration.ofMinutes(1));
    }
  }

  /** Waits until another host is the home of a region, and returns that. */
  NodeId homeAfter(NodeId former, InodeId inode) throws InterruptedException {
    while (attributes(inode).home().equals(former)) {
      Thread.sleep(5);
    }
    return attributes(inode).home();
  }

  /** A home that is cut off from the metadata service until another host has its region. */
  void cutOff(NodeId id, InodeId inode) throws InterruptedException {
    home(id).setAlive(false);
    var unused = homeAfter(id, inode);
    home(id).lostLeases.incrementAndGet();
    home(id).setAlive(true);
  }

  LentMemory memory(NodeId id) {
    return home(id).memory;
  }

  long usedBytes(NodeId id) {
    return home(id).memory.usedBytes();
  }

  Replicator keeper(NodeId id) {
    return home(id).keeper;
  }

  /** Whether the service takes a host for alive. The host itself goes on. */
  void setAlive(NodeId id, boolean alive) {
    home(id).setAlive(alive);
  }

  /** Something that a test does. */
  interface Action {
    void run() throws IOException;
  }

  /** A host gets no calls meanwhile, and keeps its process. */
  void whileSilent(NodeId id, Action action) throws IOException {
    Home home = home(id);
    home.server.close();
    action.run();
    home.server = transport.serve(new InetSocketAddress(LOOPBACK, 0), home.handler);
  }

  /** Changes only what the service knows. */
  void want(InodeId inode, int wanted) {
    files.computeIfPresent(
        inode,
        (id, now) ->
            file(id, now.layout().withWanted(wanted).withVersion(now.layout().version() + 1)));
  }

  /** How many calls of a kind a home has had. */
  long calls(NodeId id, String kind) {
    return home(id).handler.callCounts().getOrDefault(kind, 0L);
  }

  /**
   * From now on, nothing that a node writes to another one one-sided arrives there, until the
   * result is told to release it.
   */
  HoldableFabric hold(NodeId from, NodeId to) {
    home(from).fabric.hold(dataAddress(to));
    return home(from).fabric;
  }

  InetSocketAddress dataAddress(NodeId id) {
    return home(id).listener.address();
  }

  /** Ends a home for good. */
  void kill(NodeId id) {
    home(id).stop();
  }

  @Override
  public void close() throws IOException {
    for (Home home : homes.values()) {
      if (home.alive) {
        home.stop();
      }
      home.fabric.close();
      assertThat(MemoryDirectory.delete(home.directory)).isTrue();
    }
    transport.close();
  }
}
