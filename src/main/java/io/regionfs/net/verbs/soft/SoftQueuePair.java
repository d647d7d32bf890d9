package io.regionfs.net.verbs.soft;

import com.ibm.disni.verbs.IbvQP;
import com.ibm.disni.verbs.IbvQPCap;
import com.ibm.disni.verbs.IbvQPInitAttr;
import com.ibm.disni.verbs.RdmaCmEvent.EventType;
import io.regionfs.base.model.Errno;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The two work queues of a reliable connection, and its state. The lock {@code transmit} guards the
 * send queue, the output and every change of state. Received bytes are written to memory within a
 * {@link PlacementGuard}. The thread that reads the connection uses {@link ReplyPoster} to answer
 * the peer's requests, and {@link Requester} to handle the peer's answers.
 */
final class SoftQueuePair extends IbvQP implements Doorbell, PolledQueuePair {
  private static final Logger LOG = LoggerFactory.getLogger(SoftQueuePair.class);

  private final SoftConnectionId id;
  private final SoftProtectionDomain softDomain;
  private final SoftCompletionQueue sendCompletions;
  private final SoftCompletionQueue receiveCompletions;
  private final SoftSendQueue requests;
  private final SoftReceiveQueue receives;
  private final Posting posting;
  private final Transmitter transmitter;
  private final int maxSegments;
  private final ReentrantLock transmit = new ReentrantLock();
  private final PlacementGuard placement = new PlacementGuard(this::isAlive);
  private final ReplyPoster replies;
  private final Requester requester;

  /** One of IBV_QPS_INIT, RTS and ERR. */
  private volatile int phase = IBV_QPS_INIT;

  private volatile @Nullable SocketLink link;
  private @Nullable ByteStream stream;
  private boolean connected;
  private boolean closing;
  private boolean refusedLate;

  /** Whether {@link #sendPosted} sends the requests, and not {@link #postSend}. */
  private volatile boolean defersSending;

  private volatile boolean readWhenPolled;
  private volatile boolean lazySends;

  SoftQueuePair(SoftConnectionId id, SoftProtectionDomain domain, IbvQPInitAttr attributes)
      throws IOException {
    super(id.device().nextQueuePairNumber());
    IbvQPCap caps = attributes.cap();
    SoftDeviceOptions limits = id.device().options();
    within(caps.getMax_send_wr(), limits.maxWorkRequests(), "max_send_wr");
    within(caps.getMax_recv_wr(), limits.maxWorkRequests(), "max_recv_wr");
    within(caps.getMax_send_sge(), limits.maxSegments(), "max_send_sge");
    within(caps.getMax_recv_sge(), limits.maxSegments(), "max_recv_sge");
    within(caps.getMax_inline_data(), limits.maxInlineBytes(), "max_inline_data");
    if (!(attributes.getSend_cq() instanceof SoftCompletionQueue sends)
        || !(attributes.getRecv_cq() instanceof SoftCompletionQueue receipts)
        || attributes.getSrq() != 0) {
      throw new IOException("a queue pair needs two completion queues, and no shared receives");
    }
    this.id = id;
    softDomain = domain;
    sendCompletions = sends;
    receiveCompletions = receipts;
    pd = domain;
    context = domain.getContext();
    send_cq = sends;
    recv_cq = receipts;
    qp_type = IBV_QPT_RC;
    state = phase;
    maxSegments = Math.max(1, Math.max(caps.getMax_send_sge(), caps.getMax_recv_sge()));
    requests = new SoftSendQueue(caps.getMax_send_wr(), Math.max(1, caps.getMax_send_sge()));
    receives = new SoftReceiveQueue(caps.getMax_recv_wr(), Math.max(1, caps.getMax_recv_sge()));
    transmitter = new Transmitter(this, transmit, requests, limits.readDepth());
    replies = new ReplyPoster(this, transmit, transmitter, receives, receipts);
    requester = new Requester(this, transmit, transmitter, requests, placement, sends);
    posting = new Posting(domain, requests, receives, caps, attributes.getSq_sig_all() != 0);
    sends.attach(this);
    if (receipts != sends) {
      receipts.attach(this);
    }
  }

  private static void within(int value, int limit, String name) throws IOException {
    if (value < 0 || value > limit) {
      throw new IOException(name + " " + value + " is beyond the device's limit of " + limit);
    }
  }

  SoftDevice device() {
    return id.device();
  }

  SoftProtectionDomain domain() {
    return softDomain;
  }

  PlacementGuard placement() {
    return placement;
  }

  /** Answers the peer's requests. */
  ReplyPoster replies() {
    return replies;
  }

  /** Handles the peer's answers. */
  Requester requester() {
    return requester;
  }

  SoftReceiveQueue receiveQueue() {
    return receives;
  }

  int number() {
    return qp_num;
  }

  int maxSegments() {
    return maxSegments;
  }

  @Nullable SocketLink link() {
    return link;
  }

  /**
   * Whether the connection has neither failed nor ended. This is also true before it is
   * established.
   */
  boolean isAlive() {
    return phase != IBV_QPS_ERR;
  }

  boolean isConnected() {
    return phase == IBV_QPS_RTS;
  }

  boolean mayTransmit() {
    return stream != null;
  }

  boolean isOutputBlocked() {
    return transmitter.isBlocked();
  }

  /** Reads from the connection, unless another thread does. Called by threads that poll. */
  void progress() {
    SocketLink current = link;
    if (current != null) {
      current.progress();
    }
  }

  private void enter(int newPhase) {
    phase = newPhase;
    state = newPhase;
  }

  // Connecting.

  void connect(ByteStream fresh, InetSocketAddress peer, Handshake request) throws IOException {
    SocketLink made = newLink(fresh);
    link = made;
    made.startActive(peer, request);
  }

  private SocketLink newLink(ByteStream fresh) throws IOException {
    if (!isOpen() || phase != IBV_QPS_INIT || link != null) {
      fresh.close();
      throw new IOException("the queue pair was connected before, or is destroyed");
    }
    try {
      return new SocketLink(this, fresh);
    } catch (IOException e) {
      fresh.close();
      throw e;
    }
  }

  void accept(ByteStream fresh, Handshake asked, Handshake answer) throws IOException {
    SocketLink made = newLink(fresh);
    transmit.lock();
    try {
      if (!fresh.sendAll(answer.encode())) {
        LOG.debug("peer is gone before its connection was accepted");
      }
      establish(fresh, asked);
      link = made;
    } finally {
      transmit.unlock();
    }
    id.event(EventType.RDMA_CM_EVENT_ESTABLISHED, 0);
    made.startPassive();
  }

  private void establish(ByteStream fresh, Handshake peer) {
    stream = fresh;
    connected = true;
    transmitter.limitReads(peer.readDepth());
    requester.limitRetries(peer.rnrRetries());
    enter(IBV_QPS_RTS);
  }

  /** Handles the peer's answer to the connection request. */
  void connected(ByteStream fresh, Handshake answer) {
    if (answer.kind() != Handshake.ACCEPT) {
      fail(WcStatus.WR_FLUSH_ERR, false);
      id.event(
          EventType.RDMA_CM_EVENT_REJECTED, null, -Errno.ECONNREFUSED.code(), answer.privateData());
      return;
    }
    id.learnLocal(fresh.socket());
    transmit.lock();
    try {
      if (!isAlive()) {
        return;
      }
      establish(fresh, answer);
    } finally {
      transmit.unlock();
    }
    id.event(EventType.RDMA_CM_EVENT_ESTABLISHED, null, 0, answer.privateData());
  }

  void connectFailed(int errno) {
    fail(WcStatus.WR_FLUSH_ERR, false);
    boolean rejected = errno == Errno.ECONNREFUSED.code();
    id.event(
        rejected ? EventType.RDMA_CM_EVENT_REJECTED : EventType.RDMA_CM_EVENT_UNREACHABLE, -errno);
  }

  // Posting.

  void postSend(SoftPostSend.Work[] works) throws IOException {
    transmit.lock();
    try {
      if (!isOpen() || phase == IBV_QPS_INIT) {
        throw new IOException("queue pair is " + (isOpen() ? "not connected" : "destroyed"));
      }
      try {
        for (SoftPostSend.Work work : works) {
          posting.send(work, transmitter.nextStamp());
        }
      } finally {
        if (!isAlive()) {
          flushQueues(WcStatus.WR_FLUSH_ERR);
        } else if (!defersSending) {
          sendUnlocking();
        }
      }
    } finally {
      transmit.unlock();
    }
  }

  @Override
  public void deferSending() {
    defersSending = true;
    readWhenPolled();
  }

  @Override
  public void readWhenPolled() {
    readWhenPolled = true;
  }

  @Override
  public void completeSendsLazily() {
    lazySends = true;
  }

  boolean hasLazySends() {
    return lazySends;
  }

  boolean isReadWhenPolled() {
    return readWhenPolled;
  }

  @Override
  public void sendPosted() {
    flush();
  }

  void postReceive(SoftPostReceive.Work[] works) throws IOException {
    if (!isOpen()) {
      throw new IOException("queue pair is destroyed");
    }
    transmit.lock();
    try {
      for (SoftPostReceive.Work work : works) {
        posting.receive(work);
      }
      if (!isAlive()) {
        flushQueues(WcStatus.WR_FLUSH_ERR);
      }
    } finally {
      transmit.unlock();
    }
  }

  /** Frees the queue entries of a polled completion. */
  void polled(boolean receive, int slots) {
    if (receive) {
      receives.release(slots);
    } else {
      requests.release(slots);
    }
  }

  // Sending.

  /**
   * Sends what is waiting. Ends the connection if the oldest request has a local error. The caller
   * holds the transmit lock.
   */
  void sendLocked() {
    requester.failBadRequest();
    if (stream != null) {
      transmitter.sendLocked(stream);
    }
    armIfBlocked();
  }

  /** The same for callers that hold the lock only once: releases it during system calls. */
  private void sendUnlocking() {
    requester.failBadRequest();
    if (stream != null) {
      transmitter.sendUnlocking(stream);
    }
    armIfBlocked();
  }

  private void armIfBlocked() {
    SocketLink current = link;
    if (transmitter.isBlocked() && current != null) {
      current.arm();
    }
  }

  void flush() {
    transmit.lock();
    try {
      sendUnlocking();
    } finally {
      transmit.unlock();
    }
    SocketLink current = link;
    if (current != null) {
      current.arm();
    }
  }

  void flushResponses() {
    transmit.lock();
    try {
      if (transmitter.responses.oldest() != null) {
        sendUnlocking();
      }
    } finally {
      transmit.unlock();
    }
  }

  /** Called by the transmitter when it has nothing left to send. */
  void outputIsEmpty() {
    if (refusedLate && isAlive()) {
      fail(WcStatus.WR_FLUSH_ERR, true);
    }
    SocketLink current = link;
    if (closing && current != null) {
      current.endOutput();
    }
  }

  /**
   * Notes that the memory of a READ was deregistered before its bytes were sent. The connection
   * ends when the refusal has been sent.
   */
  void refusedLate() {
    refusedLate = true;
  }

  void sendingMemoryIsGone() {
    fail(requests.underWay() == null ? WcStatus.WR_FLUSH_ERR : WcStatus.LOC_PROT_ERR, false);
  }

  /** Ends the connection if a completion queue was overrun. The caller holds the transmit lock. */
  void checkOverrun() {
    if (sendCompletions.isOverrun() || receiveCompletions.isOverrun()) {
      fail(WcStatus.WR_FLUSH_ERR, false);
    }
  }

  // Ending.

  /**
   * Ends the connection, because received bytes cannot be written to memory.
   *
   * @param requestOfPeer whether the bytes belong to a request of the peer; otherwise they answer a
   *     request of this host
   */
  void targetFails(boolean requestOfPeer) {
    if (!isAlive()) {
      return;
    }
    if (requestOfPeer) {
      replies.refuse(WcStatus.REM_ACCESS_ERR);
    } else {
      fail(WcStatus.LOC_PROT_ERR, false);
    }
  }

  void disconnect() {
    transmit.lock();
    try {
      SocketLink current = link;
      // A message would wait behind the requests that are given up. A reset discards them.
      boolean resets = current != null && current.isActive() && requests.underWay() != null;
      if (isAlive() && stream != null && !resets) {
        transmitter.responses.add(Wire.DISCONNECT, transmitter.nextStamp());
      }
      fail(WcStatus.WR_FLUSH_ERR, !resets);
    } finally {
      transmit.unlock();
    }
  }

  void disconnectedByPeer() {
    fail(WcStatus.WR_FLUSH_ERR, true);
  }

  /** Ends the connection, because the peer has violated the protocol. */
  void violation(String what) {
    if (isAlive()) {
      LOG.warn("queue pair {} ends: the peer sent an {}", qp_num, what);
      fail(WcStatus.BAD_RESP_ERR, false);
    }
  }

  /** Ends the connection, because the socket has ended without a disconnect message. */
  void lost(int errno) {
    fail(WcStatus.RETRY_EXC_ERR, false);
  }

  /**
   * Ends the connection. The oldest request completes with this status, all other requests and
   * receives as flushed.
   *
   * @param lastWords whether to send the queued answers. They are dropped if a request was sent in
   *     part
   */
  void fail(int status, boolean lastWords) {
    boolean tell;
    transmit.lock();
    try {
      transmitter.awaitSent();
      if (!isAlive()) {
        return;
      }
      enter(IBV_QPS_ERR);
      placement.awaitEnd();
      flushQueues(status);
      closing = true;
      SocketLink current = link;
      if (current != null) {
        if (lastWords && !transmitter.hasPartOfRequest()) {
          current.cutLater();
          sendLocked();
        } else {
          current.cut();
        }
      }
      tell = connected;
    } finally {
      transmit.unlock();
    }
    if (tell) {
      id.event(EventType.RDMA_CM_EVENT_DISCONNECTED, 0);
    }
  }

  private void flushQueues(int statusOfOldest) {
    requester.flush(statusOfOldest);
    replies.flush();
  }

  /** Ends the connection, if there is one. Nothing may be posted any more. */
  void destroy() {
    if (!isOpen()) {
      return;
    }
    disconnect();
    close();
    sendCompletions.detach(this);
    receiveCompletions.detach(this);
  }

  /**
   * Closes the socket at the end of the link's thread. The transmit lock ensures that no thread is
   * sending.
   */
  void release(Runnable closeSocket) {
    transmit.lock();
    try {
      transmitter.awaitSent();
      stream = null;
      closeSocket.run();
      transmitter.free();
      posting.free();
    } finally {
      transmit.unlock();
    }
  }
}
