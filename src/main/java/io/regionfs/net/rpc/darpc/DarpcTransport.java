package io.regionfs.net.rpc.darpc;

import com.google.errorprone.annotations.MustBeClosed;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.ibm.disni.verbs.IbvContext;
import com.ibm.disni.verbs.IbvPd;
import com.ibm.disni.verbs.RdmaCmId;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.rpc.ClusterMember;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.verbs.MemlockBudget;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls with DaRPC's endpoints and message format, on the device that DiSNI uses. It owns the
 * threads that make and free connections. It also owns the watcher, a thread that pings peers and
 * ends connections to silent ones.
 */
public final class DarpcTransport implements RpcTransport {
  private static final Logger LOG = LoggerFactory.getLogger(DarpcTransport.class);
  private static final int TICKS_OF_SILENCE = 6;

  private final DarpcOptions options;
  private final @Nullable InetAddress source;
  private final ClusterSecret secret;
  private final boolean readOnly;
  private final MemlockBudget memlockBudget;
  private final long tickMillis;
  private final Set<DarpcClient> clients = ConcurrentHashMap.newKeySet();
  private final Set<DarpcServer> servers = ConcurrentHashMap.newKeySet();
  private final Set<ClientConnection> connections = ConcurrentHashMap.newKeySet();

  /** By the descriptors of their devices. */
  private final Map<Integer, PayloadBuffers> targets = new ConcurrentHashMap<>();

  private final Map<IbvPd, PayloadBuffers> sources = new ConcurrentHashMap<>();
  private final ExecutorService workers;
  private final ScheduledExecutorService watcher;
  private final Object lock = new Object();
  private volatile @Nullable ClusterMember member;

  @GuardedBy("lock")
  private @Nullable EndpointGroup<ClientConnection> clientGroup;

  @GuardedBy("lock")
  private boolean closed;

  /**
   * @param source the local address that clients connect from. It determines the device. Without
   *     it, the kernel chooses by the route, which may lead through another device. Null: any
   *     address.
   * @param secret what clients and servers must know to connect
   * @param readOnly whether this host may not change anything; its clients say so in every request
   */
  public DarpcTransport(
      DarpcOptions options, @Nullable InetAddress source, ClusterSecret secret, boolean readOnly) {
    this(options, source, secret, readOnly, MemlockBudget.UNLIMITED);
  }

  /** The same for a device that locks memory. */
  public DarpcTransport(
      DarpcOptions options,
      @Nullable InetAddress source,
      ClusterSecret secret,
      boolean readOnly,
      MemlockBudget memlockBudget) {
    this.memlockBudget = memlockBudget;
    this.readOnly = readOnly;
    this.options = options;
    this.source = source;
    this.secret = secret;
    tickMillis = options.silence().toMillis() / TICKS_OF_SILENCE;
    workers = DaemonThreads.pool("rpc-worker");
    watcher = DaemonThreads.timer("rpc-watcher");
    var _ = watcher.scheduleAtFixedRate(this::tick, tickMillis, tickMillis, TimeUnit.MILLISECONDS);
  }

  DarpcOptions options() {
    return options;
  }

  ClusterSecret secret() {
    return secret;
  }

  boolean isReadOnly() {
    return readOnly;
  }

  /** Runs a task that may block in a thread of the transport. */
  void execute(Runnable task) {
    workers.execute(task);
  }

  @Override
  @MustBeClosed
  public RpcClient client(InetSocketAddress peer) {
    return client(peer, false);
  }

  @Override
  @MustBeClosed
  public RpcClient clientOfReadOnlyHost(InetSocketAddress peer) {
    return client(peer, true);
  }

  @MustBeClosed
  private RpcClient client(InetSocketAddress peer, boolean toReadOnlyHost) {
    DarpcClient client = new DarpcClient(this, peer, toReadOnlyHost);
    clients.add(client);
    synchronized (lock) {
      if (closed) {
        client.close();
      }
    }
    return client;
  }

  @Override
  @MustBeClosed
  public RpcServer serve(InetSocketAddress listen, RpcHandler handler) throws IOException {
    requireResolved(listen);
    DarpcServer server = new DarpcServer(this, listen, handler);
    boolean tooLate;
    synchronized (lock) {
      servers.add(server);
      tooLate = closed;
    }
    if (tooLate) {
      server.close();
      throw new IOException("the transport is closed");
    }
    return server;
  }

  private static void requireResolved(InetSocketAddress address) throws IOException {
    if (address.isUnresolved()) {
      throw new IOException("unknown host " + address.getHostString());
    }
  }

  /**
   * Makes a connection that is not connected yet. The transport watches it, and releases it when it
   * was lost.
   */
  ClientConnection newConnection() throws IOException {
    EndpointGroup<ClientConnection> group;
    synchronized (lock) {
      if (closed) {
        throw new IOException("the transport is closed");
      }
      if (clientGroup == null) {
        clientGroup = EndpointGroup.open(options.depth(), this::newEndpoint);
      }
      group = clientGroup;
    }
    ClientConnection connection = group.createEndpoint();
    connections.add(connection);
    return connection;
  }

  @Override
  public void joinedAs(ClusterMember self) {
    member = self;
  }

  @Override
  public @Nullable ClusterMember member() {
    return member;
  }

  /** The address that clients connect from; null: any. */
  @Nullable InetSocketAddress source() {
    return source == null ? null : new InetSocketAddress(source, 0);
  }

  private ClientConnection newEndpoint(EndpointGroup<ClientConnection> group, RdmaCmId id)
      throws IOException {
    return new ClientConnection(group, id, this, this::releaseLater);
  }

  /**
   * Where servers on this device write payloads. Keys can be guessed, so the memory has a
   * protection domain of its own, which no connection to a read-only host is in.
   */
  PayloadBuffers targetsOn(IbvContext device) throws IOException {
    synchronized (lock) {
      PayloadBuffers known = targets.get(device.getCmd_fd());
      if (known == null) {
        known = PayloadBuffers.ofTargets(device.allocPd(), memlockBudget);
        targets.put(device.getCmd_fd(), known);
      }
      return known;
    }
  }

  /** From where the servers in this domain send payloads. */
  PayloadBuffers sourcesIn(IbvPd domain) {
    return sources.computeIfAbsent(domain, any -> PayloadBuffers.ofSources(domain, memlockBudget));
  }

  private Stream<PayloadBuffers> payloadBuffers() {
    return Stream.concat(targets.values().stream(), sources.values().stream());
  }

  /** The memory of payloads that callers, peers or the device still use. */
  long heldPayloadBytes() {
    return payloadBuffers().mapToLong(PayloadBuffers::heldBytes).sum();
  }

  private void releaseLater(ClientConnection connection) {
    execute(() -> release(connection));
  }

  private void release(ClientConnection connection) {
    try {
      connection.release();
    } catch (IOException | InterruptedException | RuntimeException e) {
      LOG.warn("could not free a connection", e);
    } finally {
      clients.forEach(DarpcClient::forgetLost);
      synchronized (lock) {
        connections.remove(connection);
        lock.notifyAll();
      }
    }
  }

  /** The number of connections of clients and servers that hold resources. */
  int connectionCount() {
    return connections.size() + servers.stream().mapToInt(DarpcServer::connectionCount).sum();
  }

  void forget(DarpcClient client) {
    clients.remove(client);
  }

  void forget(DarpcServer server) {
    servers.remove(server);
  }

  private void tick() {
    try {
      int unusedTicks = (int) Math.min(options.idle().toMillis() / tickMillis, 1 << 30);
      connections.forEach(connection -> connection.tick(TICKS_OF_SILENCE, unusedTicks));
      servers.forEach(server -> server.tick(2 * TICKS_OF_SILENCE));
      payloadBuffers().forEach(PayloadBuffers::trim);
    } catch (RuntimeException e) {
      LOG.error("the RPC watcher failed once and goes on", e);
    }
  }

  @Override
  public void close() {
    EndpointGroup<ClientConnection> group;
    synchronized (lock) {
      closed = true;
      group = clientGroup;
      clientGroup = null;
    }
    clients.forEach(DarpcClient::close);
    servers.forEach(DarpcServer::loseConnections);
    servers.forEach(DarpcServer::close);
    connections.forEach(connection -> connection.lose("the transport was closed"));
    awaitReleases();
    payloadBuffers().forEach(PayloadBuffers::close);
    watcher.shutdown();
    try {
      if (group != null) {
        group.close();
      }
      workers.shutdown();
      if (!workers.awaitTermination(10, TimeUnit.SECONDS)
          || !watcher.awaitTermination(10, TimeUnit.SECONDS)) {
        LOG.warn("threads of the RPC transport are still running");
      }
    } catch (IOException e) {
      LOG.warn("could not close an endpoint group", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void awaitReleases() {
    long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(10);
    synchronized (lock) {
      while (!connections.isEmpty()) {
        try {
          long left = end - System.nanoTime();
          if (left <= 0) {
            LOG.warn("{} connections are still not released", connections.size());
            return;
          }
          TimeUnit.NANOSECONDS.timedWait(lock, left);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
          return;
        }
      }
    }
  }
}
