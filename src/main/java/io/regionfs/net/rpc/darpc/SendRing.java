package io.regionfs.net.rpc.darpc;

import com.ibm.darpc.DaRPCEndpoint;
import com.ibm.darpc.DaRPCMessage;
import com.ibm.disni.verbs.IbvQP;
import com.ibm.disni.verbs.IbvSendWR;
import com.ibm.disni.verbs.IbvSge;
import com.ibm.disni.verbs.SVCPostSend;
import io.regionfs.net.verbs.disni.InlineData;
import io.regionfs.proto.PayloadTarget;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.LinkedList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * Posts messages from DaRPC's send buffers, in turn, with selective signalling. DaRPC asks for a
 * completion of every message, and each completion wakes the thread that polls. Sends complete in
 * order, so one completion frees all buffers up to its own.
 *
 * <p>A payload is a WRITE before its message, and takes a place in the ring too. It is signalled,
 * because soft-iWARP would otherwise send the source's pages after a later completion.
 *
 * <p>One thread at a time posts, and one at a time reports completions.
 */
final class SendRing {
  private static final int TICKET_BYTES = 4;

  /**
   * A full ring has at least so many signalled messages, so a completion will come. Messages after
   * the last signalled one keep their buffers even when they are answered: they must leave room for
   * the 12 calls that a home may have in flight, and for a ping.
   */
  private static final int SIGNALS_PER_ROUND = 4;

  /** The bytes at the start of a buffer, and where they go. */
  record Write(PayloadBuffers.Buffer source, int bytes, PayloadTarget target) {}

  private final IbvQP queuePair;
  private final ByteBuffer[] buffers;
  private final SVCPostSend[] sends;
  private final int signalEvery;
  private final int inlineBytes;

  /** By place: the source that the device reads. */
  private final AtomicReferenceArray<PayloadBuffers.@Nullable Buffer> sources;

  /** A WRITE and a SEND; made for the first payload. */
  private @Nullable SVCPostSend chain;

  private long posted;
  private int unsignalled;
  private volatile long freed;

  /** The endpoint has its buffers. It posts only through this object from now on. */
  SendRing(DaRPCEndpoint<?, ?> endpoint) throws IOException {
    queuePair = endpoint.getQp();
    inlineBytes = InlineData.limitOf(queuePair);
    buffers = EndpointMemory.sendBuffers(endpoint);
    sends = EndpointMemory.sendCalls(endpoint);
    signalEvery = Math.max(1, sends.length / SIGNALS_PER_ROUND);
    sources = new AtomicReferenceArray<>(sends.length);
  }

  /** False if every buffer is in flight. */
  boolean post(DaRPCMessage message, int ticket) throws IOException {
    if (posted - freed == sends.length) {
      return false;
    }
    int index = (int) (posted % sends.length);
    prepare(sends[index].getWrMod(0), index, message, ticket);
    sends[index].execute();
    posted++;
    return true;
  }

  /** The same behind a payload, with one call of the device. */
  boolean post(DaRPCMessage message, int ticket, Write payload) throws IOException {
    if (posted - freed + 2 > sends.length) {
      return false;
    }
    SVCPostSend both = chain();
    int first = (int) (posted % sends.length);
    SVCPostSend.SendWRMod write = both.getWrMod(0);
    write.setWr_id(first);
    write.getRdmaMod().setRemote_addr(payload.target.getAddress());
    write.getRdmaMod().setRkey(payload.target.getKey());
    write.getSgeMod(0).setAddr(payload.source.address);
    write.getSgeMod(0).setLkey(payload.source.localKey);
    write.getSgeMod(0).setLength(payload.bytes);
    unsignalled = 0;

    int index = (first + 1) % sends.length;
    SVCPostSend.SendWRMod send = both.getWrMod(1);
    SVCPostSend.SgeMod buffer = sends[index].getWrMod(0).getSgeMod(0);
    send.setWr_id(index);
    send.getSgeMod(0).setAddr(buffer.getAddr());
    send.getSgeMod(0).setLkey(buffer.getLkey());
    prepare(send, index, message, ticket);

    payload.source.hold(); // also after a failure, the WRITE may have been posted
    sources.set(first, payload.source);
    both.execute();
    posted += 2;
    return true;
  }

  private void prepare(SVCPostSend.SendWRMod request, int index, DaRPCMessage message, int ticket)
      throws IOException {
    ByteBuffer buffer = buffers[index];
    buffer.putInt(0, ticket).position(TICKET_BYTES);
    int bytes = TICKET_BYTES + message.write(buffer);
    request.getSgeMod(0).setLength(bytes);
    unsignalled = (unsignalled + 1) % signalEvery;
    int flags = unsignalled == 0 ? IbvSendWR.IBV_SEND_SIGNALED : 0;
    request.setSend_flags(bytes <= inlineBytes ? flags | IbvSendWR.IBV_SEND_INLINE : flags);
  }

  @SuppressWarnings("JdkObsolete") // DiSNI asks for LinkedLists by type
  private SVCPostSend chain() throws IOException {
    if (chain == null) {
      LinkedList<IbvSendWR> requests = new LinkedList<>();
      for (int opcode : List.of(IbvSendWR.IBV_WR_RDMA_WRITE, IbvSendWR.IBV_WR_SEND)) {
        IbvSendWR request = new IbvSendWR();
        request.setOpcode(opcode);
        request.setSend_flags(IbvSendWR.IBV_SEND_SIGNALED);
        request.setSg_list(new LinkedList<>(List.of(new IbvSge())));
        request.setNum_sge(1);
        requests.add(request);
      }
      chain = queuePair.postSend(requests, new LinkedList<>());
    }
    return chain;
  }

  /**
   * @param index the work request id of a completed request, which is its place
   */
  void completed(long index) {
    releaseSource((int) index);
    long before = freed;
    freed = before + Math.floorMod(index - before, sends.length) + 1;
  }

  private void releaseSource(int index) {
    PayloadBuffers.Buffer source = sources.getAndSet(index, null);
    if (source != null) {
      source.release();
    }
  }

  /** The queue pair has been destroyed. */
  void free() {
    for (int index = 0; index < sends.length; index++) {
      releaseSource(index);
    }
    if (chain != null) {
      chain.free();
    }
  }
}
