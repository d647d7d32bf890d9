package io.regionfs.net.rpc.darpc;

import com.ibm.disni.verbs.IbvPd;
import com.ibm.disni.verbs.IbvWC;
import com.ibm.disni.verbs.RdmaCmId;
import io.regionfs.net.auth.ClientProof;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.ConnectionPurpose;
import io.regionfs.net.auth.cm.ChallengeRequest;
import io.regionfs.net.auth.cm.PrivateData;
import io.regionfs.net.rpc.Payload;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcException.Outcome;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.PayloadTarget;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The client's side of a connection. After it is lost, the client makes a new one.
 *
 * <p>The connection has no thread of its own. One of the callers that wait for replies is the
 * driver: it polls the completion queue and passes replies to the other callers. When it has its
 * own reply, another caller becomes the driver. So a single caller gets its reply without a switch
 * of threads. While there are no calls, the watcher polls with every tick.
 *
 * <p>The target of a payload is not used again before the reply has come or the queue pair is
 * destroyed, also if its caller has given up. So a late WRITE reaches no other call's bytes.
 */
final class ClientConnection extends RpcEndpoint {
  private static final Request PING =
      Request.newBuilder().setPing(Ping.getDefaultInstance()).build();

  private static final long SLOT_RETRY_NANOS = TimeUnit.MICROSECONDS.toNanos(200);
  private static final int AWAITED_PLACES = 4;
  private static final int ALL_WAITERS = 1 << 20;

  private static final byte[] NOTHING = new byte[0];

  /** What a {@link PayloadTarget} adds to a request, at most. */
  private static final int TARGET_BYTES = 32;

  private final DarpcTransport transport;
  private final DarpcOptions options;
  private final ClusterSecret secret;
  private final Consumer<ClientConnection> whenLost;
  private final Consumer<IbvWC> dispatch = this::dispatch;
  private final Map<Integer, PendingCall> pending = new ConcurrentHashMap<>();
  private final LateReplies late = new LateReplies(pending, ServerConnection.MAX_UNANSWERED);

  /** By ticket: the targets that the server may write. */
  private final Map<Integer, PayloadBuffers.Buffer> offered = new ConcurrentHashMap<>();

  /** Null: the server is on a read-only host. Set before the endpoint allocates its resources. */
  private volatile @Nullable PayloadBuffers targets;

  /**
   * Places for calls in flight: one fewer than the peer has receive buffers, so that there is
   * always one for a ping. On iWARP, a message that finds no buffer ends the connection.
   */
  private final Semaphore permits;

  /**
   * True while a thread drives the connection. Initially the thread that connects holds it, and in
   * the end the thread that releases the connection.
   */
  private final AtomicBoolean driving = new AtomicBoolean(true);

  /** Null: this host has no secret. Set before the peer can accept. */
  private volatile @Nullable ClientProof proof;

  private int lastTicket; // guarded by posting
  private volatile boolean connected;
  private volatile boolean used;
  private int unusedTicks; // used only by the watcher

  ClientConnection(
      EndpointGroup<ClientConnection> group,
      RdmaCmId id,
      DarpcTransport transport,
      Consumer<ClientConnection> whenLost)
      throws IOException {
    super(group, id, false);
    this.transport = transport;
    this.options = transport.options();
    this.secret = transport.secret();
    this.whenLost = whenLost;
    permits = new Semaphore(options.depth() - 1, true);
  }

  @Override
  RpcCompletionQueue openQueue() throws IOException {
    return new RpcCompletionQueue(getIdPriv().getVerbs(), options.completions());
  }

  @Override
  @Nullable IbvPd ownDomain() {
    PayloadBuffers own = targets;
    return own == null ? null : own.domain();
  }

  private RpcCompletionQueue queue() {
    return (RpcCompletionQueue) getCqProvider();
  }

  /**
   * Connects. If this fails, the connection is marked as lost.
   *
   * @param source the local address; null: chosen by the route to the peer
   * @param toReadOnlyHost whether the peer is on a read-only host, which knows another secret
   */
  void connect(@Nullable InetSocketAddress source, InetSocketAddress peer, boolean toReadOnlyHost)
      throws IOException, InterruptedException {
    try {
      int millis = (int) options.connectTimeout().toMillis();
      long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis);
      byte[] message = prove(source, peer, toReadOnlyHost, end);
      getIdPriv().resolveAddr(source, peer, millis);
      awaitStage(Stage.ADDRESS_RESOLVED, end);
      getIdPriv().resolveRoute(millis);
      awaitStage(Stage.ROUTE_RESOLVED, end);
      targets = toReadOnlyHost ? null : transport.targetsOn(getIdPriv().getVerbs());
      allocateResources();
      PrivateData.connect(getIdPriv(), getConnParam(), message);
      awaitStage(Stage.CONNECTED, end);
      connected = true;
    } catch (IOException | InterruptedException | RuntimeException | OutOfMemoryError e) {
      lose(String.valueOf(e.getMessage()));
      throw e;
    } finally {
      driving.set(false);
    }
  }

  /** Returns what the connection request has to carry; nothing without a secret. */
  private byte[] prove(
      @Nullable InetSocketAddress source, InetSocketAddress peer, boolean toReadOnlyHost, long end)
      throws IOException, InterruptedException {
    if (!secret.isPresent()) {
      return NOTHING;
    }
    byte[] challenge = ChallengeRequest.send(source, peer, end);
    ClientProof made =
        toReadOnlyHost
            ? ClientProof.answerReadOnlyHost(
                secret, ConnectionPurpose.CALLS, challenge, peer, NOTHING)
            : ClientProof.answer(secret, ConnectionPurpose.CALLS, challenge, peer, NOTHING);
    proof = made;
    return made.message();
  }

  @Override
  void checkPeer(byte[] answer) throws IOException {
    ClientProof sent = proof;
    if (sent != null) {
      sent.check(answer);
    }
  }

  /**
   * Posts a request whose reply nobody waits for. It keeps its place until that reply has come.
   * Returns false, and sends nothing, if few places are left for those who would drive.
   */
  boolean tryPostUnawaited(Request request, CallWait waiting)
      throws RpcException, InterruptedException {
    PendingCall call =
        permits.availablePermits() > AWAITED_PLACES ? send(request, waiting, null) : null;
    if (call != null && late.leave(call)) {
      permits.release();
    }
    return call != null;
  }

  /**
   * Waits for a place among the calls in flight and posts the request. Null if the connection was
   * lost before that, so the peer cannot have seen the request.
   *
   * @param payload gets memory that the server may write, if there is some
   */
  @Nullable PendingCall send(Request request, CallWait waiting, @Nullable Payload payload)
      throws RpcException, InterruptedException {
    while (!permits.tryAcquire(waiting.sliceNanos(), TimeUnit.NANOSECONDS)) {
      if (waiting.isOver()) {
        throw new RpcException(Outcome.NOT_SENT, "too many calls before this one");
      }
      driveIfNobodyDoes(0); // callers that gave up may hold all places until their replies arrive
    }
    PendingCall call = null;
    try {
      used = true;
      PayloadBuffers.Buffer target = payload == null ? null : lendTo(payload, request);
      ProtobufMessage message =
          new ProtobufMessage(
              payload == null || target == null ? request : offering(request, target, payload));
      while (!isLost()) {
        call = tryPost(message, Thread.currentThread(), target);
        if (call != null) {
          return call;
        }
        awaitSendBuffer(waiting);
      }
      return null;
    } finally {
      if (call == null) {
        permits.release();
      }
    }
  }

  private PayloadBuffers.@Nullable Buffer lendTo(Payload payload, Request request) {
    payload.close(); // the server of an earlier attempt may still write its memory
    PayloadBuffers own = targets;
    PayloadBuffers.Buffer target =
        own != null && request.getSerializedSize() <= RpcTransport.MAX_MESSAGE_BYTES - TARGET_BYTES
            ? own.take(payload.capacity())
            : null;
    if (target != null) {
      payload.adopt(target.address, target::release);
    }
    return target;
  }

  private static Request offering(Request request, PayloadBuffers.Buffer target, Payload payload) {
    PayloadTarget.Builder place =
        PayloadTarget.newBuilder()
            .setAddress(target.address)
            .setKey(target.remoteKey)
            .setLength(payload.capacity());
    return request.toBuilder().setPayloadTarget(place).build();
  }

  private void withdraw(int ticket) {
    PayloadBuffers.Buffer target = offered.remove(ticket);
    if (target != null) {
      target.release();
    }
  }

  private @Nullable PendingCall tryPost(
      ProtobufMessage message, @Nullable Thread caller, PayloadBuffers.@Nullable Buffer target) {
    IOException broken;
    synchronized (posting) {
      if (isLost()) {
        return null;
      }
      PendingCall call = new PendingCall(++lastTicket, caller);
      pending.put(call.ticket(), call); // before posting, because the reply may come at once
      if (target != null) {
        target.hold();
        offered.put(call.ticket(), target);
      }
      try {
        if (post(message, call.ticket())) {
          return call;
        }
        pending.remove(call.ticket());
        withdraw(call.ticket());
        return null;
      } catch (IOException e) {
        pending.remove(call.ticket());
        broken = e;
      }
    }
    lose("could not post a request: " + broken.getMessage());
    return null;
  }

  /**
   * Waits for a free send buffer. There is none while many calls are in flight whose sends have not
   * been reported as complete.
   */
  private void awaitSendBuffer(CallWait waiting) throws RpcException, InterruptedException {
    if (waiting.isOver()) {
      throw new RpcException(Outcome.NOT_SENT, "the peer takes in no requests");
    }
    if (Thread.interrupted()) {
      throw new InterruptedException("interrupted before the request was sent");
    }
    if (!driveIfNobodyDoes(1)) {
      LockSupport.parkNanos(this, SLOT_RETRY_NANOS);
    }
  }

  /** Waits for the reply to a request of the calling thread. */
  Reply await(PendingCall call, CallWait waiting) throws RpcException, InterruptedException {
    try {
      while (!call.isDone()) {
        if (Thread.interrupted()) {
          throw new InterruptedException("interrupted while waiting for a reply");
        }
        if (driving.compareAndSet(false, true)) {
          driveUntilDone(call, waiting);
        } else {
          LockSupport.parkNanos(this, waiting.sliceNanos());
        }
        if (!call.isDone() && waiting.isOver()) {
          break;
        }
      }
      return call.result();
    } finally {
      if (call.isDone() || late.giveUp(call)) {
        permits.release();
      }
      pending.remove(call.ticket(), call); // if its connection was lost
      passDrivingOn();
    }
  }

  private void driveUntilDone(PendingCall call, CallWait waiting) {
    try {
      while (!call.isDone() && !isLost() && !Thread.currentThread().isInterrupted()) {
        drive((int) TimeUnit.NANOSECONDS.toMillis(waiting.sliceNanos()) + 1);
        if (call.isDone() || waiting.isOver()) {
          return;
        }
      }
    } finally {
      driving.set(false);
    }
  }

  /**
   * Polls the completion queue, waiting up to this time for the first completion. Only the thread
   * that has set {@link #driving} may call this.
   */
  private void drive(int millis) {
    try {
      if (millis > 0) {
        queue().await(millis, dispatch);
      } else {
        queue().poll(dispatch);
      }
    } catch (IOException e) {
      lose("completion queue: " + e.getMessage());
    }
  }

  private boolean driveIfNobodyDoes(int millis) {
    boolean taken = driving.compareAndSet(false, true);
    if (taken) {
      drive(millis);
      driving.set(false);
      passDrivingOn();
    }
    return taken;
  }

  /** Wakes a waiting caller if nobody drives the connection, so that it becomes the driver. */
  private void passDrivingOn() {
    if (!driving.get()) {
      for (PendingCall call : pending.values()) {
        if (!call.isPing() && !call.isDone()) {
          call.wake();
          return;
        }
      }
    }
  }

  private void dispatch(IbvWC completion) {
    if (RpcCompletionQueue.succeeded(completion)) {
      completed(completion);
    } else {
      lose("disconnected: completion status " + completion.getStatus());
    }
  }

  @Override
  public void dispatchReceive(ByteBuffer buffer, int ticket, int index) throws IOException {
    heard();
    Reply reply = Reply.parseFrom(ProtobufMessage.received(buffer, receivedBytes()));
    postRecv(index); // first: the call that gets this one's place needs the buffer
    withdraw(ticket);
    PendingCall call = pending.remove(ticket);
    if (call != null) {
      call.complete(reply);
    } else if (late.arrived(ticket)) { // its caller has given up
      permits.release();
    }
  }

  @Override
  public void dispatchSend(int ticket) {
    // Callers that wait for a buffer try again by themselves.
  }

  /**
   * Called by the watcher at regular intervals. Handles late replies, sends pings, and ends a
   * connection that is silent or idle.
   */
  void tick(int silentTicksAllowed, int unusedTicksAllowed) {
    if (!connected || isLost()) {
      return;
    }
    driveIfNobodyDoes(0);
    int silent = silentTicks();
    if (silent > silentTicksAllowed) {
      lose("the peer is silent");
      return;
    }
    unusedTicks = used || !onlyPings() ? 0 : unusedTicks + 1;
    used = false;
    if (unusedTicks > unusedTicksAllowed) {
      loseIf(this::onlyPings, "idle");
    } else if (silent > 0 && pending.values().stream().noneMatch(PendingCall::isPing)) {
      tryPost(new ProtobufMessage(PING), null, null);
    }
  }

  private boolean onlyPings() {
    return pending.values().stream().allMatch(PendingCall::isPing);
  }

  @Override
  void lost(String reason) {
    // Nothing is posted any more, so all pending requests were sent. Each of their calls fails now.
    pending.values().forEach(call -> call.fail(reason));
    permits.release(ALL_WAITERS);
    whenLost.accept(this);
  }

  /**
   * Waits until no thread drives the connection, and frees its resources. Blocks for up to some
   * seconds.
   */
  void release() throws IOException, InterruptedException {
    lose("closed");
    while (!driving.compareAndSet(false, true)) {
      TimeUnit.MILLISECONDS.sleep(1);
    }
    try {
      close(); // driving stays true, because the queue is destroyed
      offered.keySet().forEach(this::withdraw);
    } finally {
      if (getCqProvider() != null) {
        getCqProvider().close();
      }
    }
  }
}
