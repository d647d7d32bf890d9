package io.regionfs.net.rpc.darpc;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.ibm.disni.verbs.RdmaCmId;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.net.auth.ConnectionPurpose;
import io.regionfs.net.auth.ServerProof;
import io.regionfs.net.auth.cm.ConnectionGate;
import io.regionfs.net.rpc.GuardedHandler;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Listens for clients, accepts them and keeps their connections. Threads of the transport accept
 * and release connections, so that no client can delay another.
 */
final class DarpcServer implements RpcServer {
  private static final Logger LOG = LoggerFactory.getLogger(DarpcServer.class);
  private static final int BACKLOG = 128;

  private final DarpcTransport transport;
  private final DarpcOptions options;
  private final RpcHandler handler;
  private final RpcHandler ofReadOnlyHosts;
  private final EndpointGroup<ServerConnection> group;
  private final Listener<ServerConnection> listener;
  private final InetSocketAddress address;
  private final Set<ServerConnection> connections = ConcurrentHashMap.newKeySet();
  private final Object lock = new Object();

  /** Each with its connections, and the hosts that these come from. */
  @GuardedBy("lock")
  private final Map<ServerPoller, Map<ServerConnection, InetAddress>> pollers = new HashMap<>();

  private volatile boolean closing;
  private boolean closed; // guarded by this

  DarpcServer(DarpcTransport transport, InetSocketAddress listen, RpcHandler handler)
      throws IOException {
    this.transport = transport;
    options = transport.options();
    this.handler = new GuardedHandler(handler);
    ofReadOnlyHosts = GuardedHandler.ofReadOnlyHosts(handler);
    group = EndpointGroup.open(options.depth(), this::newConnection);
    try {
      listener = listen(listen);
      address = (InetSocketAddress) listener.getSrcAddr();
      listener.open(new ConnectionGate(transport.secret(), ConnectionPurpose.CALLS, address));
    } catch (Exception e) {
      closeGroup();
      throw e instanceof IOException io ? io : new IOException("cannot listen at " + listen, e);
    }
  }

  private ServerConnection newConnection(EndpointGroup<ServerConnection> owner, RdmaCmId id)
      throws IOException {
    return new ServerConnection(
        owner, id, handler, ofReadOnlyHosts, transport::sourcesIn, this::releaseLater);
  }

  private Listener<ServerConnection> listen(InetSocketAddress where) throws Exception {
    RdmaCmId id = group.createServerEndpoint().getIdPriv();
    Listener<ServerConnection> made = new Listener<>(group, id, this::requested);
    group.listenWith(made);
    made.bind(where, BACKLOG);
    return made;
  }

  @Override
  public InetSocketAddress address() {
    return address;
  }

  /** Runs in the event thread, so it leaves the work to a thread of the transport. */
  private void requested(ServerConnection connection, ServerProof.Admission admission) {
    connections.add(connection);
    if (closing) {
      connection.lose("the server is closing");
    } else if (connections.size() > options.maxConnections()) {
      LOG.warn("refused a client: there are {} already", options.maxConnections());
      connection.lose("too many clients");
    } else {
      transport.execute(() -> accept(connection, admission));
    }
  }

  private void accept(ServerConnection connection, ServerProof.Admission admission) {
    try {
      connection.accept(seat(connection), admission);
    } catch (IOException | InterruptedException | RuntimeException e) {
      connection.lose("could not be accepted: " + e.getMessage());
    } catch (OutOfMemoryError e) {
      LOG.warn("no memory for the buffers of one more client: {}", e.getMessage());
      connection.lose("no memory for its buffers");
    }
  }

  /**
   * Chooses a poller, or starts one. The connections of one host are busy at the same time, so they
   * avoid each other first, and then the pollers with the most connections.
   */
  private ServerPoller seat(ServerConnection connection) throws IOException {
    InetAddress host = ((InetSocketAddress) connection.getIdPriv().getDestination()).getAddress();
    synchronized (lock) {
      boolean spreads = pollers.size() < options.pollers() && !DaemonThreads.areScarce();
      int full = spreads ? 1 : options.sharing();
      ServerPoller chosen =
          pollers.entrySet().stream()
              .filter(poller -> poller.getValue().size() < full && !poller.getKey().failed())
              .min(Map.Entry.comparingByValue(bestFirstFor(host)))
              .map(Map.Entry::getKey)
              .orElse(null);
      if (chosen == null) {
        String name = "rpc-poller-" + pollers.size();
        chosen = new ServerPoller(connection.getIdPriv().getVerbs(), options, name);
      }
      pollers.computeIfAbsent(chosen, _ -> new HashMap<>()).put(connection, host);
      return chosen;
    }
  }

  private static Comparator<Map<ServerConnection, InetAddress>> bestFirstFor(InetAddress host) {
    return Comparator.<Map<ServerConnection, InetAddress>>comparingInt(
            seats -> Collections.frequency(seats.values(), host))
        .thenComparingInt(Map::size);
  }

  private void releaseLater(ServerConnection connection) {
    LOG.debug("a client of {} is gone: {}", address, connection.lossReason());
    transport.execute(() -> release(connection));
  }

  private void release(ServerConnection connection) {
    try {
      connection.release();
    } catch (IOException | InterruptedException | RuntimeException e) {
      LOG.warn("could not free a client's connection", e);
    } finally {
      synchronized (lock) {
        pollers.values().forEach(seats -> seats.remove(connection));
        connections.remove(connection);
        lock.notifyAll();
      }
    }
  }

  int connectionCount() {
    return connections.size();
  }

  void tick(int silentTicksAllowed) {
    connections.forEach(connection -> connection.tick(silentTicksAllowed));
  }

  /** Marks all connections as lost, without waiting until they are released. */
  void loseConnections() {
    closing = true;
    connections.forEach(connection -> connection.lose("the server was closed"));
  }

  @Override
  public synchronized void close() {
    if (closed) {
      return;
    }
    closed = true;
    loseConnections();
    try {
      listener.close();
    } catch (IOException | InterruptedException e) {
      LOG.warn("could not close the listener at {}", address, e);
    }
    loseConnections(); // those that came in meanwhile
    awaitReleases();
    List<ServerPoller> idle;
    synchronized (lock) {
      idle = new ArrayList<>(pollers.keySet());
      pollers.clear();
    }
    idle.forEach(ServerPoller::close);
    closeGroup();
    transport.forget(this);
  }

  private void awaitReleases() {
    long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(10);
    synchronized (lock) {
      while (!connections.isEmpty()) {
        try {
          long left = end - System.nanoTime();
          if (left <= 0) {
            LOG.warn("{} connections of {} are still not released", connections.size(), address);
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

  private void closeGroup() {
    try {
      group.close();
    } catch (IOException | InterruptedException e) {
      LOG.warn("could not close an endpoint group", e);
    }
  }
}
