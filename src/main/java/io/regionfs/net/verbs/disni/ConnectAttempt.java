package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.IbvQP;
import com.ibm.disni.verbs.RdmaCm;
import com.ibm.disni.verbs.RdmaCmEvent.EventType;
import com.ibm.disni.verbs.RdmaCmId;
import com.ibm.disni.verbs.RdmaEventChannel;
import com.ibm.disni.verbs.impl.NatObject;
import io.regionfs.net.auth.ClientProof;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.ConnectionPurpose;
import io.regionfs.net.auth.cm.ChallengeRequest;
import io.regionfs.net.auth.cm.PrivateData;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One attempt to connect. Closing it frees the resources that no connection has taken over. */
final class ConnectAttempt implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ConnectAttempt.class);

  private final DisniFabric fabric;
  private @Nullable RdmaEventChannel events;
  private @Nullable RdmaCmId id;
  private @Nullable CompletionQueue completions;

  private ConnectAttempt(DisniFabric fabric) {
    this.fabric = fabric;
  }

  /** Connects. The caller must add the connection to the fabric. */
  static DisniConnection to(DisniFabric fabric, InetSocketAddress peer, Duration deadline)
      throws TransferException, InterruptedException {
    try (ConnectAttempt attempt = new ConnectAttempt(fabric)) {
      return attempt.connect(peer, System.nanoTime() + deadline.toNanos());
    } catch (IOException e) {
      throw new TransferException(
          Reason.DISCONNECTED, "cannot connect to " + peer + ": " + e.getMessage(), e);
    }
  }

  private DisniConnection connect(InetSocketAddress peer, long until)
      throws IOException, TransferException, InterruptedException {
    fabric.requireOpen();
    ConnectRequestData introduction = fabric.fences().introduce(peer);
    ClientProof proof = prove(peer, introduction, until);
    RdmaEventChannel channel = RdmaEventChannel.createEventChannel();
    events = channel;
    RdmaCmId made = channel.createId(RdmaCm.RDMA_PS_TCP);
    id = made;
    if (made instanceof NatObject) {
      // Without this, the kernel chooses the device by the route. Our memory may be registered with
      // another.
      made.bindAddr(new InetSocketAddress(fabric.address(), 0));
    }
    made.resolveAddr(null, peer, millisLeft(until));
    CmEvents.expect(channel, EventType.RDMA_CM_EVENT_ADDR_RESOLVED, until);
    made.resolveRoute(millisLeft(until));
    CmEvents.expect(channel, EventType.RDMA_CM_EVENT_ROUTE_RESOLVED, until);
    int depth = QueuePairs.depth(fabric.limits());
    CompletionQueue queue = CompletionQueue.open(fabric.context(), 2 * depth);
    completions = queue;
    IbvQP pair = fabric.createQueuePair(made, queue, depth);
    PrivateData.connect(
        made, CmEvents.parameters(), proof == null ? introduction.encode() : proof.message());
    byte[] answer = CmEvents.expect(channel, EventType.RDMA_CM_EVENT_ESTABLISHED, until);
    if (proof != null) {
      answer = proof.check(answer);
    }
    fabric.fences().told(peer, introduction);
    DisniConnection connection =
        new DisniConnection(
            fabric,
            peer,
            introduction,
            AcceptData.decode(answer),
            channel,
            made,
            pair,
            queue,
            depth);
    events = null;
    id = null;
    completions = null;
    return connection;
  }

  /** Null: this host has no secret. */
  private @Nullable ClientProof prove(
      InetSocketAddress peer, ConnectRequestData introduction, long until)
      throws IOException, InterruptedException {
    ClusterSecret secret = fabric.secret();
    if (!secret.isPresent()) {
      return null;
    }
    InetSocketAddress source =
        fabric.context() instanceof NatObject ? new InetSocketAddress(fabric.address(), 0) : null;
    byte[] challenge = ChallengeRequest.send(source, peer, until);
    return ClientProof.answer(
        secret, ConnectionPurpose.MEMORY, challenge, peer, introduction.encodeBriefly());
  }

  private static int millisLeft(long until) {
    return (int) Math.max(1, Math.min(CmEvents.millisUntil(until), Integer.MAX_VALUE));
  }

  /**
   * Frees the queue pair before its completion queue and its identifier, and the identifier before
   * its event channel.
   */
  @Override
  public void close() {
    RdmaCmId abandoned = id;
    if (abandoned != null) {
      try {
        IbvQP pair = abandoned.getQp();
        if (pair != null && pair.isOpen()) {
          abandoned.destroyQP();
        }
      } catch (IOException e) {
        LOG.warn("The queue pair of an unfinished connection could not be destroyed", e);
      }
    }
    CompletionQueue queue = completions;
    if (queue != null) {
      queue.close();
    }
    if (abandoned != null) {
      try {
        abandoned.destroyId();
      } catch (IOException e) {
        LOG.warn("The identifier of an unfinished connection could not be destroyed", e);
      }
    }
    RdmaEventChannel channel = events;
    if (channel != null) {
      DisniConnection.closeChannel(channel);
    }
  }
}
