package io.regionfs.net.rpc.darpc;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.ibm.darpc.DaRPCEndpoint;
import com.ibm.darpc.DaRPCMessage;
import com.ibm.disni.verbs.IbvMr;
import com.ibm.disni.verbs.IbvPd;
import com.ibm.disni.verbs.IbvQP;
import com.ibm.disni.verbs.IbvWC;
import com.ibm.disni.verbs.RdmaCmEvent;
import com.ibm.disni.verbs.RdmaCmEvent.EventType;
import com.ibm.disni.verbs.RdmaCmId;
import io.regionfs.net.auth.ClientProof;
import io.regionfs.net.auth.NobodyListensException;
import io.regionfs.net.auth.RefusedException;
import io.regionfs.net.auth.cm.PrivateData;
import io.regionfs.net.verbs.soft.PolledQueuePair;
import java.io.IOException;
import java.net.ConnectException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One side of a connection. It uses DaRPC's buffers and message format, and adds waiting for
 * connection events with a deadline. A connection ends only by {@link #lose}; after that, nothing
 * more is posted.
 */
abstract class RpcEndpoint extends DaRPCEndpoint<ProtobufMessage, ProtobufMessage> {
  private static final Logger LOG = LoggerFactory.getLogger(RpcEndpoint.class);

  /** The stages of a connection, in their order. */
  enum Stage {
    NEW,
    ADDRESS_RESOLVED,
    ROUTE_RESOLVED,
    CONNECTED,
    ENDED
  }

  private static final int SENT = IbvWC.IbvWcOpcode.IBV_WC_SEND.getOpcode();

  private static final int WRITTEN = IbvWC.IbvWcOpcode.IBV_WC_RDMA_WRITE.getOpcode();

  /** How long the peer may take to agree to a disconnect. */
  private static final long DISCONNECT_NANOS = TimeUnit.SECONDS.toNanos(1);

  /**
   * Held while a message is posted, and while the connection is marked as lost. So nothing is
   * posted on a lost connection.
   */
  protected final Object posting = new Object();

  private final Object stageLock = new Object();

  @GuardedBy("stageLock")
  private Stage stage = Stage.NEW;

  private volatile @Nullable String lossReason;

  /** Whether a proof of the cluster's secret was missing. */
  private volatile boolean refused;

  private volatile boolean nobodyListens;

  private volatile boolean heard = true;
  private int silentTicks;
  private int receivedBytes;

  /** Null until the endpoint has its buffers. */
  private volatile @Nullable SendRing sends;

  @GuardedBy("this")
  private boolean closed;

  protected RpcEndpoint(EndpointGroup<? extends RpcEndpoint> group, RdmaCmId id, boolean serverSide)
      throws IOException {
    super(group, id, serverSide);
    access = IbvMr.IBV_ACCESS_LOCAL_WRITE; // peers get no key to the buffers of messages
  }

  /** Returns the queue for the completions of this endpoint. */
  abstract RpcCompletionQueue openQueue() throws IOException;

  /** Null: the endpoint is in DiSNI's protection domain, where no peer can reach any memory. */
  @Nullable IbvPd ownDomain() {
    return null;
  }

  /** Ends everything that depends on the connection. Called once, by any thread, without locks. */
  abstract void lost(String reason);

  final boolean isLost() {
    return lossReason != null;
  }

  final @Nullable String lossReason() {
    return lossReason;
  }

  /** Marks the connection as lost. Any thread may call this; only the first call has an effect. */
  final void lose(String reason) {
    loseIf(() -> true, reason);
  }

  /**
   * As {@link #lose}, but only if the condition is true. It is checked while nothing can be posted.
   */
  protected final void loseIf(BooleanSupplier condition, String reason) {
    synchronized (posting) {
      if (lossReason != null || !condition.getAsBoolean()) {
        return;
      }
      lossReason = reason;
    }
    synchronized (stageLock) {
      stageLock.notifyAll();
    }
    lost(reason);
  }

  /**
   * Posts a message; false if every send buffer is still in flight.
   *
   * @throws IOException if it could not be posted: the peer cannot have seen it
   */
  @GuardedBy("posting")
  protected final boolean post(DaRPCMessage message, int ticket) throws IOException {
    return sends().post(message, ticket);
  }

  /** The same behind a payload, whose source the ring holds until it is sent. */
  @GuardedBy("posting")
  protected final boolean post(DaRPCMessage message, int ticket, SendRing.Write payload)
      throws IOException {
    return sends().post(message, ticket, payload);
  }

  private SendRing sends() throws IOException {
    SendRing ring = sends;
    if (ring == null) {
      throw new IOException("the connection has no buffers");
    }
    return ring;
  }

  /**
   * Runs in the event thread. It must not take this object's monitor, because that would be a
   * deadlock:
   *
   * <ul>
   *   <li>The thread that closes the endpoint holds the monitor while it waits for the device.
   *   <li>The device waits until the event thread has acknowledged the event.
   * </ul>
   *
   * <p>So this method does not use DiSNI's own state, which the monitor guards.
   */
  @Override
  @SuppressWarnings({"EnumOrdinal", "UnsynchronizedOverridesSynchronized"})
  public void dispatchCmEvent(RdmaCmEvent event) {
    EventType type = EventType.values()[event.getEvent()];
    switch (type) {
      case RDMA_CM_EVENT_ADDR_RESOLVED -> advance(Stage.ADDRESS_RESOLVED);
      case RDMA_CM_EVENT_ROUTE_RESOLVED -> advance(Stage.ROUTE_RESOLVED);
      case RDMA_CM_EVENT_ESTABLISHED -> established(PrivateData.of(event));
      case RDMA_CM_EVENT_ADDR_ERROR,
          RDMA_CM_EVENT_ROUTE_ERROR,
          RDMA_CM_EVENT_CONNECT_ERROR,
          RDMA_CM_EVENT_UNREACHABLE,
          RDMA_CM_EVENT_REJECTED,
          RDMA_CM_EVENT_DISCONNECTED,
          RDMA_CM_EVENT_DEVICE_REMOVAL,
          RDMA_CM_EVENT_ADDR_CHANGE,
          RDMA_CM_EVENT_TIMEWAIT_EXIT -> {
        String refusal = ClientProof.refusal(PrivateData.of(event));
        refused |= !refusal.isEmpty();
        nobodyListens |= refusal.isEmpty() && type == EventType.RDMA_CM_EVENT_REJECTED;
        lose(
            refusal.isEmpty()
                ? "disconnected: " + type.name().substring("RDMA_CM_EVENT_".length())
                : refusal);
        advance(Stage.ENDED);
      }
      default -> {}
    }
  }

  private void established(byte[] answer) {
    try {
      checkPeer(answer);
      advance(Stage.CONNECTED);
    } catch (IOException e) {
      refused = true;
      lose(String.valueOf(e.getMessage()));
    }
  }

  /**
   * Checks the private data with which the peer has accepted the connection, before anything is
   * sent. Runs in the event thread.
   *
   * @throws IOException if the peer has not proved that it knows the cluster's secret
   */
  void checkPeer(byte[] answer) throws IOException {}

  private void advance(Stage to) {
    synchronized (stageLock) {
      if (to.compareTo(stage) > 0) {
        stage = to;
        stageLock.notifyAll();
      }
    }
  }

  /** Waits until the connection has reached this stage. */
  protected final void awaitStage(Stage wanted, long endNanos)
      throws IOException, InterruptedException {
    synchronized (stageLock) {
      while (stage.compareTo(wanted) < 0 && lossReason == null) {
        long left = endNanos - System.nanoTime();
        if (left <= 0) {
          throw new ConnectException("no answer");
        }
        TimeUnit.NANOSECONDS.timedWait(stageLock, left);
      }
      if (lossReason != null) {
        if (nobodyListens) {
          throw new NobodyListensException();
        }
        String reason = String.valueOf(lossReason);
        throw refused ? new RefusedException(reason) : new ConnectException(reason);
      }
    }
  }

  /** Handles a successful completion of this endpoint's queue pair. */
  protected final void completed(IbvWC completion) {
    receivedBytes = completion.getByte_len();
    try {
      int opcode = completion.getOpcode();
      if (opcode == SENT || opcode == WRITTEN) {
        sends().completed(completion.getWr_id());
        dispatchSend(0);
      } else {
        dispatchCqEvent(completion);
      }
    } catch (IOException | RuntimeException e) {
      lose("broken or malformed: " + e.getMessage());
    }
  }

  /** The length of the message that is being handled. */
  protected final int receivedBytes() {
    return receivedBytes;
  }

  protected final void heard() {
    heard = true;
  }

  /**
   * How many times this method was called since the last message of the peer; 0 if a message has
   * come since the last call.
   */
  protected final int silentTicks() {
    if (heard) {
      heard = false;
      silentTicks = 0;
    } else {
      silentTicks++;
    }
    return silentTicks;
  }

  @Override
  public synchronized void init() throws IOException {
    super.init();
    sends = new SendRing(this);
    if (getQp() instanceof PolledQueuePair pair) {
      pair.readWhenPolled(); // by a server's poller; by a client's callers, and with every tick
      pair.completeSendsLazily(); // a full SendRing has several signalled messages
    }
  }

  /** {@code memory} is null if the connection ended before it had buffers. */
  @Override
  public void deregisterMemory(@Nullable IbvMr memory) throws IOException {
    if (memory != null) {
      super.deregisterMemory(memory);
    }
  }

  /**
   * Disconnects and frees everything except the completion queue. Blocks for up to some seconds.
   */
  @Override
  public synchronized void close() throws IOException, InterruptedException {
    if (!closed) {
      closed = true;
      hangUp();
      IbvQP queuePair = getIdPriv().getQp();
      if (sends == null && queuePair != null && queuePair.isOpen()) {
        getIdPriv().destroyQP(); // DiSNI does not destroy it if its buffers could not be set up
      }
      super.close();
      SendRing ring = sends;
      if (ring != null) {
        ring.free();
      }
      EndpointMemory.free(this);
    }
  }

  /** Disconnects, if the endpoint is connected. Blocks for up to a second. */
  protected final void hangUp() throws InterruptedException {
    synchronized (stageLock) {
      if (stage != Stage.CONNECTED) {
        return;
      }
    }
    try {
      getIdPriv().disconnect();
    } catch (IOException e) {
      LOG.debug("the connection had ended before: {}", e.getMessage());
      return;
    }
    long end = System.nanoTime() + DISCONNECT_NANOS;
    synchronized (stageLock) {
      long left = DISCONNECT_NANOS;
      while (stage != Stage.ENDED && left > 0) {
        TimeUnit.NANOSECONDS.timedWait(stageLock, left);
        left = end - System.nanoTime();
      }
    }
  }
}
