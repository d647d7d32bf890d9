package io.regionfs.net.auth.cm;

import com.ibm.disni.verbs.IbvCQ;
import com.ibm.disni.verbs.IbvCompChannel;
import com.ibm.disni.verbs.IbvContext;
import com.ibm.disni.verbs.IbvPd;
import com.ibm.disni.verbs.IbvQP;
import com.ibm.disni.verbs.IbvQPInitAttr;
import com.ibm.disni.verbs.RdmaCm;
import com.ibm.disni.verbs.RdmaCmEvent;
import com.ibm.disni.verbs.RdmaCmEvent.EventType;
import com.ibm.disni.verbs.RdmaCmId;
import com.ibm.disni.verbs.RdmaConnParam;
import com.ibm.disni.verbs.RdmaEventChannel;
import io.regionfs.net.auth.ClientProof;
import io.regionfs.net.auth.NobodyListensException;
import io.regionfs.net.auth.RefusedException;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A connection request that only asks for the server's challenge, which comes with its rejection.
 * Devices demand a queue pair for it, though nothing is ever sent. A rejected identifier cannot
 * connect again, so the request with the proof needs another one.
 */
public final class ChallengeRequest implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ChallengeRequest.class);
  private static final int SLICE_MILLIS = 50;

  @FunctionalInterface
  private interface Release {
    void run() throws Exception;
  }

  /** What to free, the last first. */
  private final Deque<Release> held = new ArrayDeque<>();

  private ChallengeRequest() {}

  /**
   * Returns the server's message: a challenge or a refusal.
   *
   * @param source the local address, which determines the device; null: chosen by the route
   * @param until of System.nanoTime
   * @throws ConnectException if the server cannot be reached, or nobody listens
   * @throws RefusedException if the server has no secret
   */
  public static byte[] send(
      @Nullable InetSocketAddress source, InetSocketAddress server, long until)
      throws IOException, InterruptedException {
    try (ChallengeRequest request = new ChallengeRequest()) {
      return request.exchange(source, server, until);
    }
  }

  private byte[] exchange(@Nullable InetSocketAddress source, InetSocketAddress server, long until)
      throws IOException, InterruptedException {
    RdmaEventChannel events = RdmaEventChannel.createEventChannel();
    held.push(events::destroyEventChannel);
    RdmaCmId id = events.createId(RdmaCm.RDMA_PS_TCP);
    held.push(id::destroyId);
    id.resolveAddr(source, server, millisLeft(until));
    await(events, EventType.RDMA_CM_EVENT_ADDR_RESOLVED, until);
    id.resolveRoute(millisLeft(until));
    await(events, EventType.RDMA_CM_EVENT_ROUTE_RESOLVED, until);
    makeQueuePair(id);
    PrivateData.connect(id, new RdmaConnParam(), ClientProof.hello());
    byte[] answer = await(events, EventType.RDMA_CM_EVENT_REJECTED, until);
    if (!ClientProof.isAnswer(answer)) {
      throw new NobodyListensException();
    }
    return answer;
  }

  private void makeQueuePair(RdmaCmId id) throws IOException {
    IbvContext device = id.getVerbs();
    IbvPd domain = device.allocPd();
    held.push(domain::deallocPd);
    IbvCompChannel channel = device.createCompChannel();
    held.push(channel::destroyCompChannel);
    IbvCQ completions = device.createCQ(channel, 2, 0);
    held.push(completions::destroyCQ);
    IbvQPInitAttr attributes = new IbvQPInitAttr();
    attributes.cap().setMax_send_wr(1);
    attributes.cap().setMax_send_sge(1);
    attributes.cap().setMax_recv_wr(1);
    attributes.cap().setMax_recv_sge(1);
    attributes.cap().setMax_inline_data(0);
    attributes.setQp_type(IbvQP.IBV_QPT_RC);
    attributes.setSend_cq(completions);
    attributes.setRecv_cq(completions);
    if (id.createQP(domain, attributes) == null) {
      throw new IOException("the device has no queue pair left");
    }
    held.push(id::destroyQP);
  }

  private static int millisLeft(long until) {
    long millis = TimeUnit.NANOSECONDS.toMillis(until - System.nanoTime());
    return (int) Math.max(1, Math.min(millis, Integer.MAX_VALUE));
  }

  @SuppressWarnings("EnumOrdinal") // how DiSNI numbers events
  private static byte[] await(RdmaEventChannel events, EventType expected, long until)
      throws IOException, InterruptedException {
    while (until - System.nanoTime() > 0) {
      if (Thread.interrupted()) {
        throw new InterruptedException("while connecting");
      }
      RdmaCmEvent event = events.getCmEvent(Math.min(millisLeft(until), SLICE_MILLIS));
      if (event != null) {
        EventType type = EventType.values()[event.getEvent()];
        byte[] data = PrivateData.of(event);
        event.ackEvent();
        if (type == expected) {
          return data;
        }
        if (type == EventType.RDMA_CM_EVENT_ESTABLISHED) {
          throw new RefusedException(ClientProof.withoutSecret());
        }
        throw new ConnectException(
            "disconnected: " + type.name().substring("RDMA_CM_EVENT_".length()));
      }
    }
    throw new ConnectException("no answer");
  }

  @Override
  public void close() {
    for (Release release : held) {
      try {
        release.run();
      } catch (Exception e) { // as DiSNI declares it
        LOG.warn("A part of a connection request could not be freed", e);
      }
    }
    held.clear();
  }
}
