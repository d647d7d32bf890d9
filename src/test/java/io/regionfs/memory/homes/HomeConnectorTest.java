package io.regionfs.memory.homes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.client.ResourceCloser;
import io.regionfs.client.RpcDispatcher;
import io.regionfs.client.RpcTransports;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.rpc.ClusterMember;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.disni.FabricRequest;
import io.regionfs.net.verbs.disni.FabricSelection;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.Sender;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Whom a connection reaches, and which connections it ends. The home is node 1. */
@SuppressWarnings("MustBeClosedChecker") // lifetimes closes all
@Timeout(120)
class HomeConnectorTest {
  private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
  private static final InetSocketAddress ANY_PORT = new InetSocketAddress(LOOPBACK, 0);
  private static final Duration LONG = Duration.ofMinutes(1);
  private static final Request CHANGE =
      Request.newBuilder().setHome(HomeCall.getDefaultInstance()).build();

  private final ResourceCloser closer = new ResourceCloser();
  private final FabricSelection device =
      FabricSelection.choose(FabricRequest.soft(), LOOPBACK, SoftDeviceOptions.defaults());
  private final Fabric fabric = closer.add("fabric", device.open());
  private final FabricListener memory = closer.add("memory", fabric.listen(ANY_PORT));
  private final RpcDispatcher dispatcher = new RpcDispatcher(false, false);
  private final RpcServer calls = closer.add("port", transport().serve(ANY_PORT, dispatcher));

  /** The calls that have reached the home. It answers none by itself. */
  private final BlockingQueue<RpcResponder> received = new LinkedBlockingQueue<>();

  private volatile boolean alive = true;

  HomeConnectorTest() throws IOException {
    dispatcher.connectHome((request, responder) -> received.add(responder));
    dispatcher.joinedAs(member("ours", 1, 1), memory);
  }

  @AfterEach
  void close() {
    closer.close();
  }

  private RpcTransport transport() throws IOException {
    return closer.add("calls", RpcTransports.over(device, ClusterSecret.in(null)));
  }

  private static ClusterMember member(String cluster, int node, long process) {
    return new ClusterMember(
        cluster, Sender.newBuilder().setNode(node).setIncarnation(process).build());
  }

  /** Of a process that believes a node to be at the home's port for calls, and at this one. */
  private HomeConnector connector(ClusterMember self, int wanted, FabricListener data)
      throws IOException {
    NodeId id = new NodeId(wanted);
    Supplier<ClusterNode> node =
        () ->
            new ClusterNode(
                id,
                "",
                calls.address(),
                data.address(),
                alive,
                0,
                0,
                0,
                "",
                false,
                false,
                "",
                false);
    Metadata metadata =
        (Metadata)
            Proxy.newProxyInstance(
                Metadata.class.getClassLoader(),
                new Class<?>[] {Metadata.class},
                (proxy, method, arguments) -> node.get());
    RpcTransport transport = transport();
    transport.joinedAs(self);
    Fabric own = closer.add("fabric", device.open());
    return closer.add(
        "connector",
        new HomeConnector(
            SystemEnvironment.ofProcess(),
            id,
            metadata,
            own,
            transport,
            new RemoteOptions(LONG, LONG)));
  }

  private HomeConnector connector(int node, long process) throws IOException {
    return connector(member("ours", node, process), 1, memory);
  }

  @Test
  void aHostAtTheAddressOfAnotherIsNotUsed() throws IOException {
    assertThatThrownBy(connector(member("ours", 3, 1), 2, memory)::link)
        .isInstanceOf(TransferException.class)
        .hasMessageContaining("another host has the address of host 2");
    assertThatThrownBy(connector(member("theirs", 3, 1), 1, memory)::link)
        .isInstanceOf(TransferException.class)
        .hasMessageContaining("another host has the address of host 1");
  }

  @Test
  void bothPortsMustBeOfOneProcess() throws IOException {
    FabricListener foreign = closer.add("foreign", fabric.listen(ANY_PORT));
    assertThatThrownBy(connector(member("ours", 3, 1), 1, foreign)::link)
        .isInstanceOf(TransferException.class);
  }

  @Test
  void aNewProcessEndsTheConnectionsAndCallsOfItsPredecessorOnly() throws Exception {
    HomeConnection earlier = connector(2, 1).link();
    HomeConnection neighbour = connector(3, 1).link();
    HomeConnection later = connector(2, 2).link();
    HomeConnection second = connector(2, 2).link();
    assertThat(memory.connections()).isEqualTo(3);
    assertThatThrownBy(() -> earlier.call(CHANGE, LONG, () -> false, null))
        .isInstanceOf(RpcException.class);
    assertThat(received).isEmpty();
    assertThat(new HomeConnection[] {neighbour, later, second})
        .allMatch(link -> memory.honours(link.connection().ticket()));
  }

  @Test
  void aChangeThatWasGivenUpDoesNotBeginAfterTheNextConnection() throws Exception {
    HomeConnector connector = connector(2, 1);
    HomeConnection link = connector.link();
    FutureTask<Reply> call = new FutureTask<>(() -> link.call(CHANGE, LONG, () -> false, null));
    Thread caller = new Thread(call);
    caller.start();
    RpcResponder waiting = received.take();
    assertThat(waiting.isFenced()).isFalse();
    caller.interrupt();
    assertThatThrownBy(call::get).hasCauseInstanceOf(InterruptedException.class);
    assertThat(connector.link()).isNotSameAs(link);
    assertThat(waiting.isFenced()).isTrue();
  }

  @Test
  void aDeadHostIsNotTriedForEachFileButAsSoonAsItLives() throws Exception {
    alive = false;
    HomeConnector connector = connector(member("ours", 2, 1), 3, memory);
    assertThatThrownBy(connector::link).hasMessageContaining("another host");
    assertThatThrownBy(connector::link).hasMessageContaining("is not alive");
    alive = true;
    assertThatThrownBy(connector::link).hasMessageContaining("another host");
  }
}
