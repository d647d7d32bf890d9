package io.regionfs.data;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.regionfs.client.Transports;
import io.regionfs.meta.Metadata;
import io.regionfs.meta.MetadataClient;
import io.regionfs.meta.NewInode;
import io.regionfs.model.Errno;
import io.regionfs.model.FileType;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.Name;
import io.regionfs.model.NodeId;
import io.regionfs.proto.CopiesChecked;
import io.regionfs.proto.CopyReport;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.TakeOver;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcException;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import io.regionfs.threads.Environment;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * The steps of tests that use the regions of a {@link SimulatedCluster}, below its filesystems.
 * {@code -Dregionfs.seed=N} gives them other delays.
 */
@SuppressWarnings("MustBeClosedChecker") // the cluster closes all
final class SimulatedHomes implements AutoCloseable {
  static final long SEED = Long.getLong("regionfs.seed", 1);
  private static final Duration PATIENCE = Duration.ofMinutes(2);
  static final long MEMORY_BYTES = 64 << 20;
  static final NodeId ONE = new NodeId(1);
  static final NodeId TWO = new NodeId(2);
  static final NodeId THREE = new NodeId(3);

  /**
   * A program that lends no memory. Its {@code regions} follow layouts, {@code remote} does not.
   */
  record Outsider(
      Transports transports,
      MetadataClient metadata,
      RemoteRegions remote,
      ClusterRegions regions) {}

  final SimulatedCluster cluster;
  final Network network;
  final Outsider outsider;

  private int files;

  SimulatedHomes(int hosts, long seed) throws IOException {
    cluster = new SimulatedCluster(seed);
    network = cluster.network;
    cluster.addAll(hosts, MEMORY_BYTES, "dirsync");
    awaitFigures();
    outsider = addOutsider();
  }

  private Outsider addOutsider() {
    Transports own = cluster.addOutsider("outsider");
    MetadataClient metadata = own.metadata(cluster.service());
    RemoteRegions remote =
        new RemoteRegions(
            own.environment(), metadata, own.fabric(), own.calls(), own.remoteOptions());
    own.lifetimes().add("regions", remote);
    return new Outsider(
        own, metadata, remote, new ClusterRegions(own.environment(), remote, metadata));
  }

  NodeHost host(NodeId id) {
    return cluster.host(id);
  }

  /** Creates a file that its home has open for writing. It has no regions yet. */
  InodeId declare(Layout layout) {
    Name name = Name.of("file" + ++files);
    NewInode file =
        new NewInode(
            InodeId.ROOT, name, FileType.FILE, 0666, 0, 0, 0, ByteString.EMPTY, ONE, true, true);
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

  /** Makes the regions of a file, on so many hosts each. */
  void make(InodeId inode, int replicas) {
    outsider.regions.open(inode, layout(inode), true).close();
    if (replicas > 1) {
      want(inode, replicas);
      outsider.regions.keepCopies(inode, layout(inode), replicas);
    }
  }

  /** Waits until all know how much memory each running host has left. */
  void awaitFigures() {
    for (NodeHost host : cluster.running()) {
      await(
          () ->
              cluster.operator().metadata().nodes().stream()
                  .anyMatch(
                      node ->
                          node.id().equals(host.id())
                              && node.capacityBytes() > 0
                              && node.usedBytes() == host.lent().takenBytes()));
    }
    sleep(Metadata.RECENT_NODES.multipliedBy(2));
  }

  Layout layout(InodeId inode) {
    return outsider.metadata.attributes(inode).layout();
  }

  /** Waits until another host is the home of a file, and returns that. */
  NodeId homeAfter(NodeId former, InodeId inode) {
    await(() -> !layout(inode).home().equals(former));
    return layout(inode).home();
  }

  Reply call(NodeId host, HomeCall.Builder call) {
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
  String move(InodeId inode, NodeId from, NodeId to) {
    long ticket = cluster.environment().random().nextLong();
    TakeOver ask = TakeOver.newBuilder().setFrom(from.value()).setTicket(ticket).build();
    while (true) {
      Reply reply = call(to, about(inode).setTakeOver(ask));
      if (reply.getErrno() != 0 || reply.getHome().getTakeOver().getFinished()) {
        return reply.getDetail() + reply.getHome().getTakeOver().getDetail();
      }
      sleep(Duration.ofMillis(5));
    }
  }

  /** Waits until each part of a file has all its backups, and compares them. */
  void assertCopiesAreEqual(InodeId inode) {
    int backups = layout(inode).wanted() - 1;
    await(
        () ->
            layout(inode).parts().stream()
                .allMatch(
                    part ->
                        part.inSync().size() == backups
                            && completeBackups(inode, part.primary()) == backups));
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
    var unused =
        network.intercept(
            (call, responder, next) -> {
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
  void kill(NodeId id) {
    host(id).kill();
    awaitLeaseEnd(id);
  }

  void awaitLeaseEnd(NodeId id) {
    for (NodeHost other : cluster.running()) {
      await(() -> other.id().equals(id) || !other.metadata().isAlive(id));
    }
  }

  void start(NodeId id) {
    cluster.startAgain(host(id));
  }

  /** Kills a node, and starts it again within its lease. */
  void restart(NodeId id) {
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
    var unused = homeAfter(id, inode);
    heal.run();
    await(() -> host(id).node().membership().isLeaseHeld());
    for (NodeHost other : cluster.running()) {
      await(() -> other.metadata().isAlive(id));
    }
    await(() -> outsider.metadata.isAlive(id));
  }

  /** Runs a task in another thread. If it throws, the test fails. */
  <T> CompletableFuture<T> inBackground(Supplier<T> task) {
    CompletableFuture<T> result = new CompletableFuture<>();
    cluster.environment().execute(() -> result.complete(task.get()));
    return result;
  }

  CompletableFuture<Boolean> runInBackground(Runnable task) {
    return inBackground(
        () -> {
          task.run();
          return true;
        });
  }

  <T> T join(CompletableFuture<T> result) {
    cluster.await(result::isDone, () -> "a task hangs");
    return result.join();
  }

  /** For any thread. The condition may make calls. */
  void await(BooleanSupplier condition) {
    Environment clock = cluster.environment();
    long start = clock.nanos();
    for (long millis = 1; !condition.getAsBoolean(); millis = Math.min(2 * millis, 500)) {
      assertThat(Duration.ofNanos(clock.nanos() - start)).as("the wait").isLessThan(PATIENCE);
      sleep(Duration.ofMillis(millis));
    }
  }

  /** Lets other threads run, for a random time. */
  void pause(Duration most) {
    sleep(Duration.ofNanos(cluster.environment().random().nextLong(most.toNanos())));
  }

  private void sleep(Duration time) {
    try {
      cluster.environment().sleep(time);
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Override
  public void close() throws IOException {
    cluster.close();
  }
}
