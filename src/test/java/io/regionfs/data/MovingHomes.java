package io.regionfs.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.dataserver.HomeHandler;
import io.regionfs.meta.ClusterNode;
import io.regionfs.meta.Metadata;
import io.regionfs.model.Attributes;
import io.regionfs.model.Copies;
import io.regionfs.model.Errno;
import io.regionfs.model.FileType;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.model.ReplicaSet;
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
import io.regionfs.replication.RegionMoves;
import io.regionfs.replication.Replicator;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcServer;
import io.regionfs.rpc.RpcTransport;
import io.regionfs.rpc.local.LocalTransport;
import io.regionfs.store.LentMemory;
import io.regionfs.store.LentMemoryOptions;
import io.regionfs.store.MemoryDirectory;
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
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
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

  private final AtomicInteger fewestCopies = new AtomicInteger(Integer.MAX_VALUE);

  /** The shortest list of copies that a home has given the service since the last call. */
  int fewestCopies() {
    return fewestCopies.getAndSet(Integer.MAX_VALUE);
  }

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

  /** A home with its programs. */
  private final class Home {
    private final NodeId id;
    private final Path directory;
    private final HoldableFabric fabric;
    private LentMemory memory;
    private RemoteRegions remote;
    private RegionMoves moves;
    private HomeHandler handler;
    private RpcServer server;
    private FabricListener listener;
    private RemoteRegions copies;
    private Replicator keeper;
    private volatile boolean alive;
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
      remote = new RemoteRegions(metadata(), fabric, transport, RemoteOptions.defaults(), leases);
      memory =
          LentMemory.open(
              new LentMemoryOptions(directory, MEMORY_BYTES, 256L << 20),
              fabric,
              listener.address(),
              remote::newBuffer);
      FileHomes service = new Service(id);
      copies = new RemoteRegions(metadata(), fabric, transport, COPY_OPTIONS);
      keeper = new Replicator(memory, copies, service);
      memory.settleMoves(service);
      moves = new RegionMoves(memory, remote, service);
      handler = new HomeHandler(memory, remote, moves, leases);
      server = transport.serve(new InetSocketAddress(LOOPBACK, 0), handler);
      alive = true;
      keeper.inventory().take();
    }

    void stop() {
      alive = false;
      server.close();
      listener.close();
      handler.close();
      moves.close();
      keeper.close();
      memory.close();
      copies.close();
      remote.close();
    }
  }

  /** The metadata service as one node sees it. */
  private final class Service implements FileHomes {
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
    public void move(InodeId file, Instant ctime, NodeId to) {
      FsException fails = failure;
      failure = null;
      if (fails == null || carriedOut) {
        files.compute(
            file,
            (inode, now) -> {
              if (now == null || !now.ctime().equals(ctime) || !now.home().equals(self)) {
                throw new FsException(Errno.ESTALE, "the file has changed");
              }
              List<NodeId> hosts = new ArrayList<>(now.copies().hosts());
              if (hosts.remove(to)) {
                hosts.add(self);
              }
              return file(inode, to, now.ctime(), new Copies(now.copies().wanted(), hosts));
            });
      }
      if (fails != null) {
        throw fails;
      }
    }

    @Override
    public Attributes touch(InodeId file) {
      return files.compute(
          file,
          (inode, now) ->
              file(
                  inode,
                  now == null ? ONE : now.home(),
                  now == null ? Instant.EPOCH : now.ctime().plusNanos(1),
                  now == null ? Copies.NONE : now.copies()));
    }

    @Override
    public FileGroups filesHere(long after) {
      long last = files.keySet().stream().mapToLong(InodeId::value).max().orElse(0);
      FileGroups.Builder page = FileGroups.newBuilder().setLastInode(last);
      for (Attributes file : files.values()) {
        List<NodeId> copies = file.copies().hosts();
        if (file.home().equals(self) || copies.contains(self)) {
          page.addGroupsBuilder()
              .addInodes(file.inode().value())
              .getLayoutBuilder()
              .setHome(file.home().value())
              .addAllCopies(copies.stream().map(NodeId::value).toList())
              .setReplicas(file.copies().wanted())
              .setUnreported(true);
        }
      }
      return page.build();
    }

    @Override
    public boolean isAlive(NodeId node) {
      return home(node).alive;
    }

    @Override
    public long lease() {
      Home home = home(self);
      return home.alive ? home.lostLeases.get() : -1;
    }

    @Override
    public void setCopies(InodeId file, List<NodeId> hosts) {
      files.compute(
          file,
          (inode, now) -> {
            if (now == null || !now.home().equals(self)) {
              throw new FsException(Errno.ESTALE, "the file has another home");
            }
            fewestCopies.accumulateAndGet(hosts.size(), Math::min);
            return file(inode, self, now.ctime(), new Copies(now.copies().wanted(), hosts));
          });
    }

    @Override
    public Attributes takeHome(InodeId file, NodeId from, boolean lost) {
      Attributes taken = take(file, from, lost);
      FsException fails = failure;
      failure = null;
      if (fails != null) {
        throw fails;
      }
      return taken;
    }

    private Attributes take(InodeId file, NodeId from, boolean lost) {
      return files.compute(
          file,
          (inode, now) -> {
            if (now == null
                || !now.home().equals(from)
                || !now.copies().hosts().contains(self)
                || (home(from).alive && !lost)) {
              throw new FsException(Errno.ESTALE, "the copy is old, or the home alive");
            }
            List<NodeId> hosts = new ArrayList<>(now.copies().hosts());
            hosts.remove(self);
            return file(inode, self, now.ctime(), new Copies(now.copies().wanted(), hosts));
          });
    }

    @Override
    public @Nullable NodeId placeForCopy(long bytes, Set<NodeId> except) {
      return homes.values().stream()
          .filter(home -> home.alive && !home.id.equals(self) && !except.contains(home.id))
          .map(home -> home.id)
          .findAny()
          .orElse(null);
    }
  }

  /** A file that is being written, so that only its home knows its size. */
  static Attributes file(InodeId inode, NodeId home, Instant ctime, Copies copies) {
    return new Attributes(
        inode,
        FileType.FILE,
        0644,
        0,
        0,
        1,
        0,
        0,
        ctime,
        ctime,
        ctime,
        ctime,
        true,
        false,
        0,
        new Layout(
            0, 0, List.of(new ReplicaSet(home, copies.hosts(), List.of(), copies.wanted()))));
  }

  /** Tells the service of a file whose regions the caller makes. */
  void declare(InodeId inode, Layout layout) {
    Instant time = Instant.EPOCH;
    files.put(
        inode,
        new Attributes(
            inode,
            FileType.FILE,
            0644,
            0,
            0,
            1,
            0,
            0,
            time,
            time,
            time,
            time,
            true,
            false,
            0,
            layout));
  }

  /** Makes a region with copies. */
  void make(InodeId inode, int wanted) {
    files.put(inode, file(inode, ONE, Instant.EPOCH, new Copies(wanted, List.of())));
    Regions regions = regionsAt(ONE);
    regions.open(inode, ONE, true).close();
    regions.keepCopies(inode, ONE, wanted);
  }

  Attributes attributes(InodeId inode) {
    return files.computeIfAbsent(inode, id -> file(id, ONE, Instant.EPOCH, Copies.NONE));
  }

  /**
   * The next move of a file fails for its home. So does the next time that a copy replaces a home,
   * which is always carried out.
   */
  void failNext(FsException with, boolean carriedOutAllTheSame) {
    carriedOut = carriedOutAllTheSame;
    failure = with;
  }

  private Metadata metadata() {
    return (Metadata)
        Proxy.newProxyInstance(
            Metadata.class.getClassLoader(),
            new Class<?>[] {Metadata.class},
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "node" -> node(home((NodeId) arguments[0]));
                  case "recentNodes" ->
                      homes.values().stream()
                          .filter(home -> home.alive)
                          .map(MovingHomes::node)
                          .toList();
                  case "sync" -> null;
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
        0,
        0,
        0,
        "soft (test)",
        false,
        false,
        "");
  }

  /** The regions as programs of a home see them. */
  Regions regionsAt(NodeId id) {
    Home home = home(id);
    return new ClusterRegions(id, home.memory, home.remote, metadata());
  }

  /** The regions as a third host sees them; the caller closes it. */
  RemoteRegions remote(Fabric fabric) {
    return new RemoteRegions(metadata(), fabric, transport, RemoteOptions.defaults());
  }

  Regions following(Regions regions) {
    return new ClusterRegions(regions, metadata());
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
    home(id).stop();
    home(id).start();
  }

  /** Ends a home and starts it again at once, without the memory that it had. */
  void restartWithoutMemory(NodeId id) throws IOException {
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
      int wanted = file.copies().wanted() - 1;
      if (file.copies().hosts().size() == wanted && isFilled(file)) {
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
            == file.copies().wanted() - 1;
  }

  HomeReply call(NodeId host, HomeCall call) throws Exception {
    try (RpcClient client = transport.client(home(host).server.address())) {
      Request request = Request.newBuilder().setClientId(1).setHome(call).build();
      return client.call(request, Duration.ofMinutes(1)).getHome();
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
    home(id).alive = false;
    var unused = homeAfter(id, inode);
    home(id).lostLeases.incrementAndGet();
    home(id).alive = true;
  }

  Replicator keeper(NodeId id) {
    return home(id).keeper;
  }

  /** Whether the service takes a host for alive. The host itself goes on. */
  void setAlive(NodeId id, boolean alive) {
    home(id).alive = alive;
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
        (id, now) -> file(id, now.home(), now.ctime(), new Copies(wanted, now.copies().hosts())));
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
    home(from).fabric.hold(home(to).listener.address());
    return home(from).fabric;
  }

  /** Ends a home, and does something before other hosts notice that. */
  void whileDown(NodeId id, Runnable action) {
    home(id).keeper.close();
    action.run();
    home(id).stop();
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
