package io.regionfs.memory.homes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import io.regionfs.net.rpc.AddressedClient;
import io.regionfs.net.rpc.ClusterMember;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import io.regionfs.net.verbs.lanes.LaneSet;
import io.regionfs.net.verbs.lanes.LanedConnection;
import io.regionfs.net.verbs.lanes.LanedFabric;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.Sender;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the connection to one home, and opens it when it is needed. One thread at a time connects,
 * and holds the lock meanwhile.
 *
 * <p>A new connection is used only after the process that has accepted it has said that it is the
 * home, and has closed the connections of this node's earlier processes. All calls then carry the
 * connection's ticket, so they reach the same process, and are fenced with the connection. On a
 * {@link LanedFabric}, the home must also have closed all lanes of the connection before.
 */
final class HomeConnector implements AutoCloseable {
  /** A host that is not alive may still answer. But each open file would wait to find that out. */
  private static final long DEAD_HOST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final Environment environment;
  private final NodeId home;
  private final Metadata metadata;
  private final Fabric fabric;
  private final RpcTransport transport;
  private final RemoteOptions options;
  private final AdaptiveTimeout adaptiveTimeout;
  private final Lock lock;

  private volatile @Nullable HomeConnection current;

  @GuardedBy("lock")
  private @Nullable RpcClient client;

  @GuardedBy("lock")
  private List<RpcClient> spares = List.of();

  /** Null: polls use the first client. It connects at the first poll. */
  @GuardedBy("lock")
  private @Nullable RpcClient polls;

  @GuardedBy("lock")
  private @Nullable InetSocketAddress clientAddress;

  @GuardedBy("lock")
  private boolean closed;

  /** Of the last connection that was used. */
  @GuardedBy("lock")
  private @Nullable LaneSet lanes;

  /** Null until the first attempt to connect. Changes while the lock is held. */
  private volatile @Nullable LinkHealth health;

  /** When an attempt to connect has last failed, by {@link Environment#nanos}; null: none has. */
  private volatile @Nullable Long failedAt;

  /** Null until the home has been reached. Changes while the lock is held. */
  private volatile @Nullable SeenRecords records;

  /**
   * What the home has said of its records of appends.
   *
   * @param since when it has last said something else; null: never
   */
  private record SeenRecords(long mark, @Nullable Long since) {}

  HomeConnector(
      Environment environment,
      NodeId home,
      Metadata metadata,
      Fabric fabric,
      RpcTransport transport,
      RemoteOptions options) {
    this.environment = environment;
    this.lock = environment.newLock();
    this.home = home;
    this.metadata = metadata;
    this.fabric = fabric;
    this.transport = transport;
    this.options = options;
    this.adaptiveTimeout = new AdaptiveTimeout(environment, options);
  }

  boolean isConnected() {
    HomeConnection link = current;
    return link != null && link.connection().isOpen();
  }

  /** Returns the open connection, or makes one. The exception says why that failed. */
  HomeConnection link() throws TransferException, InterruptedException {
    HomeConnection link = current;
    if (link != null && link.connection().isOpen()) {
      return link;
    }
    ClusterNode node = metadata.node(home);
    Long failed = failedAt;
    if (!node.alive() && failed != null && environment.nanos() - failed < DEAD_HOST_PAUSE_NANOS) {
      metadata.distrustRecentNodes(); // it may have come back a moment ago
      node = metadata.node(home);
      if (!node.alive()) {
        throw new TransferException(Reason.DISCONNECTED, node.name() + " is not alive");
      }
    }
    if (!lock.tryLock(options.attempt().toNanos(), TimeUnit.NANOSECONDS)) {
      throw new TransferException(Reason.TIMED_OUT, "others still connect to host " + home);
    }
    try {
      HomeConnection made = open(node);
      failedAt = null;
      return made;
    } catch (TransferException e) {
      failedAt = environment.nanos();
      throw e;
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  @SuppressWarnings("MustBeClosedChecker") // closed by the next call, or by close()
  private HomeConnection open(ClusterNode node) throws TransferException, InterruptedException {
    HomeConnection link = current;
    if (link != null && link.connection().isOpen()) {
      return link;
    }
    if (closed) {
      throw new TransferException(Reason.DISCONNECTED, "this daemon is shutting down");
    }
    if (link != null) {
      link.connection().close();
      current = null;
    }
    RpcClient calls = client;
    if (calls == null || !node.rpc().equals(clientAddress)) {
      if (calls != null) {
        calls.close();
      }
      calls = transport.clientOf(home, node.rpc(), false);
      client = calls;
      closeFurtherClients();
      polls =
          fabric.lockedMemory().allowsSpareConnections()
              ? transport.clientOf(home, node.rpc(), false)
              : null;
      spares =
          Stream.generate(() -> transport.clientOf(home, node.rpc(), false))
              .limit(
                  fabric.lockedMemory().allowsSpareConnections()
                      ? HomeConnection.sparesFor(environment.processors())
                      : 0)
              .toList();
      clientAddress = node.rpc();
    }
    int hosts = spares.isEmpty() ? 0 : metadata.recentNodes().size();
    RpcTransport.Route route = transport.routeTo(node.rpc(), options.attempt());
    LinkHealth links = healthOf(node, route);
    int firstLink = links.firstLink(route.link());
    Connection connection;
    try {
      connection =
          fabric instanceof LanedFabric laned
              ? laned.connect(
                  firstLink, route.beside(node.data()).get(firstLink), options.attempt())
              : fabric.connect(node.data(), options.attempt());
    } catch (TransferException e) {
      if (firstLink != route.link()) {
        links.suspect(firstLink);
      }
      throw e;
    }
    boolean proven = false;
    try {
      RpcClient ticketed = introduce(connection, calls);
      HomeConnection made =
          new HomeConnection(
              environment,
              withLanes(route.beside(node.data()), firstLink, connection, ticketed),
              ticketed,
              polls != null ? polls : ticketed,
              ticketed.equals(calls)
                  ? spares
                  : spares.stream().map(spare -> withTicket(spare, connection)).toList(),
              hosts,
              adaptiveTimeout);
      current = made;
      proven = true;
      return made;
    } finally {
      if (!proven) {
        connection.close();
      }
    }
  }

  @GuardedBy("lock")
  private LinkHealth healthOf(ClusterNode node, RpcTransport.Route route) {
    List<InetSocketAddress> addresses = route.beside(node.rpc());
    LinkHealth known = health;
    if (known == null || !known.addresses.equals(addresses)) {
      closeHealth();
      known = new LinkHealth(environment, transport, node.name(), addresses);
      health = known;
    }
    return known;
  }

  private void closeHealth() {
    LinkHealth known = health;
    if (known != null) {
      known.close();
    }
  }

  /**
   * A transfer or a call has got no answer. A single link cannot be left out, but its fault is
   * worth a report, if there is locked memory for the test.
   */
  void onNoAnswer() {
    LinkHealth known = health;
    if (known != null
        && known.addresses.size() == 1
        && fabric.lockedMemory().allowsSpareConnections()) {
      known.suspect(0);
    }
  }

  /** As {@link LinkHealth#faults}. */
  List<String> linkFaults() {
    LinkHealth known = health;
    return known == null ? List.of() : known.faults();
  }

  @GuardedBy("lock")
  private void closeFurtherClients() {
    spares.forEach(RpcClient::close);
    if (polls != null) {
      polls.close();
    }
  }

  @GuardedBy("lock")
  private Connection withLanes(
      List<InetSocketAddress> addresses, int link, Connection first, RpcClient calls)
      throws TransferException, InterruptedException {
    if (!(fabric instanceof LanedFabric laned)) {
      return first;
    }
    Sender self = Objects.requireNonNull(transport.member()).process();
    HomeLanes peer = new HomeLanes(addresses, calls, self, Objects.requireNonNull(health));
    List<Long> earlier = lanes == null ? List.of() : lanes.tickets();
    lanes =
        new LaneSet(
            environment, laned, peer, peer.replace(earlier, first, link, options.attempt()));
    return new LanedConnection(lanes);
  }

  /** As {@link HomeRetryExecutor#appendRecordsSince}. */
  long appendRecordsSince(long nanos) {
    SeenRecords seen = records;
    return seen != null && (seen.since == null || nanos - seen.since > 0) ? seen.mark : 0;
  }

  /** A home that is still starting says 0. No mark comes back, so that hides no change. */
  private void noteRecords(long mark) {
    SeenRecords before = records;
    if (before == null || (mark != 0 && mark != before.mark)) {
      records = new SeenRecords(mark, before == null ? null : environment.nanos());
    }
  }

  /** Returns the client for the calls that belong to the connection. */
  private RpcClient introduce(Connection connection, RpcClient calls)
      throws TransferException, InterruptedException {
    ClusterMember self = transport.member();
    if (self == null) {
      return calls;
    }
    RpcClient ticketed = withTicket(calls, connection);
    Request.Builder introduction =
        Request.newBuilder().setSender(self.process()).setIntroduction(Ping.getDefaultInstance());
    try {
      Reply reply = ticketed.call(introduction.build(), options.attempt());
      if (reply.getErrno() != 0) {
        throw new TransferException(Reason.DISCONNECTED, reply.getDetail());
      }
      noteRecords(reply.getHome().getAppendRecords());
      return ticketed;
    } catch (RpcException e) {
      throw new TransferException(Reason.DISCONNECTED, String.valueOf(e.getMessage()), e);
    }
  }

  private static RpcClient withTicket(RpcClient calls, Connection connection) {
    return new AddressedClient(calls, Request.newBuilder().setTicket(connection.ticket()).build());
  }

  @Override
  public void close() {
    lock.lock();
    try {
      closed = true;
      closeHealth();
      closeFurtherClients();
      HomeConnection link = current;
      if (link != null) {
        link.connection().close();
      }
      RpcClient calls = client;
      if (calls != null) {
        calls.close();
      }
    } finally {
      lock.unlock();
    }
  }
}
