package io.regionfs.net.verbs.disni;

import com.google.errorprone.annotations.MustBeClosed;
import com.ibm.disni.verbs.RdmaCm;
import com.ibm.disni.verbs.RdmaCmEvent;
import com.ibm.disni.verbs.RdmaCmEvent.EventType;
import com.ibm.disni.verbs.RdmaCmId;
import com.ibm.disni.verbs.RdmaEventChannel;
import io.regionfs.base.posix.Threads;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.net.auth.ConnectionPurpose;
import io.regionfs.net.auth.ServerProof;
import io.regionfs.net.auth.cm.ConnectionGate;
import io.regionfs.net.auth.cm.PrivateData;
import io.regionfs.net.verbs.FabricListener;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Accepts all connection requests. Each connection gets a queue pair in the protection domain that
 * its proof entitles it to. Nothing is ever posted to these queue pairs, so they share one
 * completion queue, which stays empty. One thread handles all events of the listener and its
 * connections. Only this thread accepts and drops connections.
 *
 * <p>The listener drops a connection in these cases:
 *
 * <ul>
 *   <li>Its peer disconnects.
 *   <li>A later connection request of the same fabric says that it has ended.
 *   <li>Another process has taken the place of its peer ({@link #fenceAllBut}).
 *   <li>Its pulse has not changed for {@link HeartbeatTimes#patience}.
 *   <li>Its queue pair has failed.
 * </ul>
 *
 * <p>Dropping a connection destroys its queue pair. After that, data that the peer has sent no
 * longer reaches this host's memory.
 */
final class DisniListener implements FabricListener {
  private static final Logger LOG = LoggerFactory.getLogger(DisniListener.class);
  private static final int BACKLOG = 128;

  private final DisniFabric fabric;
  private final RdmaEventChannel events;
  private final RdmaCmId id;
  private final CompletionQueue completions;
  private final InetSocketAddress address;
  private final HeartbeatTable pulses;

  /** Null until a read-only host connects. Used only by the listener's thread. */
  private @Nullable HeartbeatTable readOnlyPulses;

  private final ConnectionGate gate;
  private final Map<RdmaCmId, AcceptedConnection> accepted = new ConcurrentHashMap<>();
  private final Map<Long, AcceptedConnection> byTicket = new ConcurrentHashMap<>();
  private final AtomicBoolean closed = new AtomicBoolean();
  private final Thread thread;

  private DisniListener(
      DisniFabric fabric,
      RdmaEventChannel events,
      RdmaCmId id,
      CompletionQueue completions,
      HeartbeatTable pulses,
      InetSocketAddress address) {
    this.fabric = fabric;
    this.events = events;
    this.id = id;
    this.completions = completions;
    this.pulses = pulses;
    this.address = address;
    this.gate = new ConnectionGate(fabric.secret(), ConnectionPurpose.MEMORY, address);
    this.thread = DaemonThreads.create(this::serve, "fabric-listener-" + address.getPort());
  }

  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // what fails half-way is closed by hand
  static DisniListener open(DisniFabric fabric, InetSocketAddress address) throws IOException {
    RdmaEventChannel events = RdmaEventChannel.createEventChannel();
    RdmaCmId id = null;
    HeartbeatTable pulses = null;
    try {
      id = events.createId(RdmaCm.RDMA_PS_TCP);
      id.bindAddr(address);
      id.listen(BACKLOG);
      InetSocketAddress bound = (InetSocketAddress) id.getSource();
      pulses = fabric.pulseTable(false);
      CompletionQueue completions = CompletionQueue.open(fabric.context(), 16);
      DisniListener listener = new DisniListener(fabric, events, id, completions, pulses, bound);
      listener.thread.start();
      return listener;
    } catch (IOException e) {
      if (pulses != null) {
        pulses.close();
      }
      if (id != null) {
        id.destroyId();
      }
      DisniConnection.closeChannel(events);
      throw new IOException("cannot listen at " + address + ": " + e.getMessage(), e);
    }
  }

  @Override
  public InetSocketAddress address() {
    return address;
  }

  @Override
  public int connections() {
    return accepted.size();
  }

  @Override
  public int connectionsFromOthers() {
    return (int) accepted.values().stream().filter(one -> !one.isFrom(fabric.fences())).count();
  }

  @Override
  public boolean honours(long ticket) {
    AcceptedConnection one = byTicket.get(ticket);
    return one != null && !one.hasFailed();
  }

  @Override
  public boolean assign(long ticket, int node, long process) {
    AcceptedConnection one = byTicket.get(ticket);
    if (one != null) {
      one.assign(node, process);
    }
    return honours(ticket);
  }

  @Override
  public CompletableFuture<Void> fenceAllBut(int node, long process) {
    return fenceIf(one -> one.isOfOtherProcess(node, process));
  }

  @Override
  public CompletableFuture<Void> fence(long ticket) {
    return fenceIf(one -> one.ticket == ticket);
  }

  private CompletableFuture<Void> fenceIf(Predicate<AcceptedConnection> condition) {
    List<AcceptedConnection> others = accepted.values().stream().filter(condition).toList();
    others.forEach(AcceptedConnection::fail);
    return CompletableFuture.allOf(
        others.stream().map(one -> one.gone).toArray(CompletableFuture<?>[]::new));
  }

  /** Numbers of the accepted connections' queue pairs. */
  List<Integer> queuePairs() {
    return accepted.values().stream().map(AcceptedConnection::queuePair).toList();
  }

  /**
   * Has the listener's thread drop the connection with this queue pair, if there is one. Any thread
   * may call this.
   */
  void queuePairFailed(int number) {
    for (AcceptedConnection one : accepted.values()) {
      if (one.queuePair() == number) {
        one.fail();
      }
    }
  }

  /** Has the listener's thread drop all connections. Any thread may call this. */
  void allFailed() {
    accepted.values().forEach(AcceptedConnection::fail);
  }

  private void serve() {
    try {
      while (!closed.get()) {
        RdmaCmEvent event = events.getCmEvent(CmEvents.SLICE_MILLIS);
        if (event != null) {
          EventType type = CmEvents.typeOf(event);
          RdmaCmId connection = event.getConnIdPriv();
          byte[] data = PrivateData.of(event);
          event.ackEvent();
          if (connection != null) {
            handle(type, connection, data);
          }
        }
        dropIf(AcceptedConnection::hasFailed, "its queue pair has failed, or its peer is replaced");
        // A peer that has lost its power or network sends no disconnect.
        dropIf(AcceptedConnection::isLifeless, "its peer shows no sign of life");
      }
    } catch (IOException e) {
      if (!closed.get()) {
        LOG.error("The listener at {} has failed: nobody can connect any more", address, e);
      }
    } finally {
      accepted.keySet().forEach(this::drop);
      pulses.close();
      if (readOnlyPulses != null) {
        readOnlyPulses.close();
      }
      completions.close();
      destroy(id);
      DisniConnection.closeChannel(events);
    }
  }

  private void handle(EventType type, RdmaCmId connection, byte[] data) {
    switch (type) {
      case RDMA_CM_EVENT_CONNECT_REQUEST -> {
        ServerProof.Admission admission = gate.admit(connection, data);
        if (admission != null) {
          accept(connection, admission);
        }
      }
      case RDMA_CM_EVENT_DISCONNECTED,
          RDMA_CM_EVENT_CONNECT_ERROR,
          RDMA_CM_EVENT_UNREACHABLE,
          RDMA_CM_EVENT_REJECTED,
          RDMA_CM_EVENT_ADDR_CHANGE,
          RDMA_CM_EVENT_TIMEWAIT_EXIT,
          RDMA_CM_EVENT_DEVICE_REMOVAL ->
          drop(connection);
      default -> LOG.debug("{} at {}", type, address);
    }
  }

  private void accept(RdmaCmId connection, ServerProof.Admission admission) {
    ConnectRequestData introduction =
        admission.isProven()
            ? ConnectRequestData.decodeBrief(admission.payload())
            : ConnectRequestData.decode(admission.payload());
    if (introduction != null) {
      dropIf(before -> before.isEndedBy(introduction), "its peer has given it up");
    }
    try {
      accept(connection, admission, introduction);
    } catch (IOException e) {
      LOG.warn("A connection at {} could not be accepted: {}", address, e.getMessage());
      if (accepted.containsKey(connection)) {
        drop(connection);
      } else {
        destroy(connection); // rejects the connection request
      }
    }
  }

  private void accept(
      RdmaCmId connection,
      ServerProof.Admission admission,
      @Nullable ConnectRequestData introduction)
      throws IOException {
    boolean readOnly = admission.isReadOnly();
    HeartbeatTable table = readOnly ? readOnlyPulses() : pulses;
    int number = fabric.createPassiveQueuePair(connection, completions, readOnly).getQp_num();
    long pulse = introduction == null ? 0 : table.take();
    AcceptedConnection made =
        new AcceptedConnection(connection, introduction, number, table, pulse, fabric.pulse());
    accepted.put(connection, made);
    byTicket.put(made.ticket, made);
    AcceptData answer = new AcceptData(table.remoteAddress(pulse), table.remoteKey(), made.ticket);
    PrivateData.accept(connection, CmEvents.parameters(), admission.accept(answer.encode()));
  }

  @SuppressWarnings("MustBeClosedChecker") // closed when the thread ends
  private HeartbeatTable readOnlyPulses() throws IOException {
    if (readOnlyPulses == null) {
      readOnlyPulses = fabric.pulseTable(true);
    }
    return readOnlyPulses;
  }

  private void dropIf(Predicate<AcceptedConnection> condition, String why) {
    for (AcceptedConnection one : accepted.values()) {
      if (condition.test(one)) {
        LOG.debug("A connection at {} is dropped: {}", address, why);
        drop(one.id);
      }
    }
  }

  private void drop(RdmaCmId connection) {
    AcceptedConnection dropped = accepted.get(connection);
    if (dropped == null) {
      return;
    }
    byTicket.remove(dropped.ticket);
    try {
      connection.disconnect();
    } catch (IOException e) {
      LOG.debug("Disconnecting an accepted connection", e);
    }
    try {
      connection.destroyQP();
    } catch (IOException e) {
      LOG.warn("The queue pair of an accepted connection could not be destroyed", e);
    }
    dropped.giveBackPulse();
    destroy(connection);
    accepted.remove(connection);
    dropped.gone.complete(null);
  }

  private static void destroy(RdmaCmId identifier) {
    try {
      identifier.destroyId();
    } catch (IOException e) {
      LOG.warn("A connection's identifier could not be destroyed", e);
    }
  }

  @Override
  public void close() {
    closed.set(true);
    if (Thread.currentThread() != thread) {
      Threads.joinUninterruptibly(thread);
    }
    fabric.forget(this);
  }
}
