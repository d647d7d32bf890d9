package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.client.Transports;
import io.regionfs.memory.parts.ClusterRegions;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.memory.replication.Replicator;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.NewInode;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.proto.CopiesChecked;
import io.regionfs.proto.CopyReport;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.TakeOver;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/** The steps of tests that use the regions of a {@link SimulatedCluster}, below its filesystems. */
@SuppressWarnings("MustBeClosedChecker") // the cluster closes all
public final class SimulatedHomes implements AutoCloseable {

  public static final long MEMORY_BYTES = 64 << 20;
  public static final NodeId ONE = new NodeId(1);
  public static final NodeId TWO = new NodeId(2);
  public static final NodeId THREE = new NodeId(3);
  static final NodeId FOUR = new NodeId(4);

  /**
   * A program that lends no memory. Its {@code regions} follow layouts, {@code remote} does not.
   */
  public record Outsider(
      Transports transports,
      MetadataClient metadata,
      RemoteRegions remote,
      ClusterRegions regions) {}

  public final SimulatedCluster cluster;
  public final Network network;
  public final Outsider outsider;

  private int files;

  public SimulatedHomes(int hosts) throws IOException {
    this(hosts, new SimulatedCluster(SimulatedCluster.SEED));
  }

  SimulatedHomes(int hosts, SimulatedCluster cluster) {
    this.cluster = cluster;
    network = cluster.network;
    cluster.addAll(hosts, MEMORY_BYTES, "dirsync");
    awaitFigures();
    outsider = addOutsider("outsider", fabric -> fabric);
  }

  Outsider addOutsider(String name, UnaryOperator<Fabric> around) {
    Transports own = cluster.addOutsider(name);
    MetadataClient metadata = own.metadata(cluster.service());
    RemoteRegions remote =
        new RemoteRegions(
            own.environment(),
            metadata,
            around.apply(own.fabric()),
            own.calls(),
            own.remoteOptions());
    own.lifetimes().add("regions", remote);
    return new Outsider(
        own, metadata, remote, new ClusterRegions(own.environment(), remote, metadata));
  }

  public NodeHost host(NodeId id) {
    return cluster.host(id);
  }

  /** The regions as the programs of a node see them. */
  public Regions regionsAt(NodeId id) {
    return host(id).node().core().home().regions();
  }

  Replicator replicator(NodeId id) {
    return host(id).node().core().home().replicator();
  }

  /** How many calls of a kind a node has had. */
  public long calls(NodeId id, String kind) {
    return host(id).node().core().home().calls().callCounts().getOrDefault(kind, 0L);
  }

  public long usedBytes(NodeId id) {
    return host(id).lent().usedBytes();
  }

  /** Creates a file that its home has open for writing. It has no regions yet. */
  public InodeId declare(Layout layout) {
    Name name = Name.of("file" + ++files);
    NewInode file =
        new NewInode(InodeId.ROOT, name, FileType.FILE, 0666, new Caller(0, 0, 0))
            .home(ONE)
            .opened(true);
    InodeId inode =
        host(layout.home()).metadata().create(file.at(layout.withWanted(1), "", "")).inode();
    if (layout.wanted() > 1) {
      want(inode, layout.wanted());
    }
    return inode;
  }

  /** Changes only what the service knows. */
  void want(InodeId inode, int replicas) {
    byte[] name = Metadata.REPLICAS.getBytes(StandardCharsets.UTF_8);
    outsider.metadata.setXattr(inode, name, new byte[] {(byte) ('0' + replicas)}, 0);
  }

  /** Makes a file at ONE that so many hosts have. */
  public InodeId make(int replicas) {
    return make(Layout.plain(ONE).withWanted(replicas));
  }

  /** Makes a file with its regions and their backups. */
  public InodeId make(Layout layout) {
    InodeId inode = declare(layout);
    outsider.regions.open(inode, layout(inode), true).close();
    if (layout.wanted() > 1) {
      outsider.regions.keepCopies(inode, layout(inode), layout.wanted());
    }
    return inode;
  }

  /** Another file takes the rest of a host's memory. */
  public void leaveFree(NodeId id, long bytes) {
    try (Region ballast = outsider.remote.open(declare(Layout.plain(id)), id, true)) {
      ballast.allocate(FallocateMode.ALLOCATE, 0, MEMORY_BYTES - usedBytes(id) - bytes);
    }
  }

  /** Waits until all know how much memory each running host has left. */
  public void awaitFigures() {
    for (NodeHost host : cluster.running()) {
      cluster.eventually(() ->
          assertThat(cluster.operator().metadata().nodes())
              .anyMatch(node ->
                  node.id().equals(host.id())
                      && node.capacityBytes() > 0
                      && node.usedBytes() == host.lent().takenBytes()));
    }
    cluster.pass(Metadata.RECENT_NODES.multipliedBy(2));
  }

  public Layout layout(InodeId inode) {
    return outsider.metadata.attributes(inode).layout();
  }

  /** Waits until another host is the home of a file, and returns that. */
  NodeId homeAfter(NodeId former, InodeId inode) {
    cluster.eventually(() -> assertThat(layout(inode).home()).isNotEqualTo(former));
    return layout(inode).home();
  }

  public Reply call(NodeId host, HomeCall.Builder call) {
    try (RpcClient client =
        outsider.transports.calls().client(outsider.metadata.node(host).rpc())) {
      Request request = Request.newBuilder().setClientId(1).setHome(call).build();
      return client.call(request, Duration.ofMinutes(1));
    } catch (RpcException | InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  static HomeCall.Builder about(InodeId inode) {
    return HomeCall.newBuilder().setInode(inode.value());
  }

  /** Moves any copy of a file. Returns why it did not move, or an empty text. */
  public String move(InodeId inode, NodeId from, NodeId to) {
    long ticket = cluster.environment().random().nextLong();
    TakeOver ask = TakeOver.newBuilder().setFrom(from.value()).setTicket(ticket).build();
    while (true) {
      Reply reply = call(to, about(inode).setTakeOver(ask));
      if (reply.getErrno() != 0 || reply.getHome().getTakeOver().getFinished()) {
        return reply.getDetail() + reply.getHome().getTakeOver().getDetail();
      }
      cluster.pass(Duration.ofMillis(5));
    }
  }

  /** Waits until each part of a file has all its backups, and compares them. */
  public void assertCopiesAreEqual(InodeId inode) {
    int backups = layout(inode).wanted() - 1;
    cluster.eventually(() ->
        assertThat(layout(inode).parts())
            .allMatch(part ->
                part.inSync().size() == backups
                    && completeBackups(inode, part.primary()) == backups));
    assertCopiesAreEqualNow(inode);
  }

  public void assertCopiesAreEqualNow(InodeId inode) {
    int backups = layout(inode).wanted() - 1;
    for (NodeId primary : layout(inode).primaries()) {
      assertThat(call(primary, about(inode).setCheckCopies(0)).getHome().getCopiesChecked())
          .isEqualTo(CopiesChecked.newBuilder().setComplete(backups).build());
    }
  }

  private long completeBackups(InodeId inode, NodeId primary) {
    if (!host(primary).isUp()) {
      return -1;
    }
    Reply reply = call(primary, about(inode).setDescribe(Ping.getDefaultInstance()));
    return reply.getHome().getReport().getCopiesList().stream()
        .filter(CopyReport::getComplete)
        .count();
  }

  /**
   * Answers the next request that replaces ONE as a home with an error. The result completes then.
   */
  CompletableFuture<Void> failPromotion(Errno errno, boolean carriedOut) {
    CompletableFuture<Void> failed = new CompletableFuture<>();
    Reply error = Reply.newBuilder().setErrno(errno.code()).setDetail("as a test asks").build();
    var _ =
        network.intercept((call, responder, next) -> {
          if (!promotes(call) || !failed.complete(null)) {
            next.handle(call.request(), responder);
          } else if (carriedOut) {
            next.handle(call.request(), reply -> responder.reply(error));
          } else {
            responder.reply(error);
          }
        });
    return failed;
  }

  /** Whether a call asks the service to replace ONE as a home. */
  static boolean promotes(Network.Call call) {
    var layout = call.request().getOperation().getChangeLayout().getLayout();
    return layout.getPartsCount() > 0 && layout.getParts(0).getPrimary() != ONE.value();
  }

  /** Kills a node, and waits for the end of its lease. */
  public void kill(NodeId id) {
    host(id).kill();
    cluster.awaitLeaseEnd(host(id));
  }

  void start(NodeId id) {
    cluster.startAgain(host(id));
  }

  /** Kills a node, and starts it again within its lease. */
  public void restart(NodeId id) {
    host(id).kill();
    start(id);
  }

  void restartWithoutMemory(NodeId id) {
    host(id).kill();
    host(id).loseMemory();
    start(id);
  }

  /** Other hosts still reach the node. Returns what heals it. */
  Runnable cutFromService(NodeId id) {
    return network.cut(host(id).name, cluster.replicas.get(0).name);
  }

  /** Cuts a home off from the service until another host has replaced it. */
  void cutOff(NodeId id, InodeId inode) {
    Runnable heal = cutFromService(id);
    var _ = homeAfter(id, inode);
    heal.run();
    cluster.eventually(() -> {
      assertThat(host(id).node().membership().isLeaseHeld()).isTrue();
      assertThat(cluster.running()).allMatch(other -> other.metadata().isAlive(id));
      assertThat(outsider.metadata.isAlive(id)).isTrue();
    });
  }

  /** Gives each thread its number. */
  public void inParallel(int threads, IntConsumer work) {
    cluster.inParallel(
        IntStream.range(0, threads).<Runnable>mapToObj(i -> () -> work.accept(i)).toList());
  }

  /** Lets other threads run, for a random time. */
  public void pause(Duration most) {
    cluster.pass(Duration.ofNanos(cluster.environment().random().nextLong(most.toNanos())));
  }

  @Override
  public void close() throws IOException {
    cluster.close();
  }
}
