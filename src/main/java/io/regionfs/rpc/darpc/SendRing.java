package io.regionfs.rpc.darpc;

import com.ibm.darpc.DaRPCEndpoint;
import com.ibm.darpc.DaRPCMessage;
import com.ibm.disni.verbs.IbvSendWR;
import com.ibm.disni.verbs.SVCPostSend;
import io.regionfs.verbs.disni.InlineData;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Posts messages from DaRPC's send buffers, in turn, with selective signalling. DaRPC asks for a
 * completion of every message, and each completion wakes the thread that polls. Sends complete in
 * order, so one completion frees all buffers up to its own.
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

  private final ByteBuffer[] buffers;
  private final SVCPostSend[] sends;
  private final int signalEvery;
  private final int inlineBytes;
  private long posted;
  private volatile long freed;

  /** The endpoint has its buffers. It posts only through this object from now on. */
  SendRing(DaRPCEndpoint<?, ?> endpoint) throws IOException {
    inlineBytes = InlineData.limitOf(endpoint.getQp());
    buffers = EndpointMemory.sendBuffers(endpoint);
    sends = EndpointMemory.sendCalls(endpoint);
    signalEvery = Math.max(1, sends.length / SIGNALS_PER_ROUND);
  }

  /** False if every buffer is in flight. */
  boolean post(DaRPCMessage message, int ticket) throws IOException {
    if (posted - freed == sends.length) {
      return false;
    }
    int index = (int) (posted % sends.length);
    ByteBuffer buffer = buffers[index];
    buffer.putInt(0, ticket).position(TICKET_BYTES);
    int bytes = TICKET_BYTES + message.write(buffer);
    SVCPostSend.SendWRMod request = sends[index].getWrMod(0);
    request.getSgeMod(0).setLength(bytes);
    int flags = (posted + 1) % signalEvery == 0 ? IbvSendWR.IBV_SEND_SIGNALED : 0;
    request.setSend_flags(bytes <= inlineBytes ? flags | IbvSendWR.IBV_SEND_INLINE : flags);
    sends[index].execute();
    posted++;
    return true;
  }

  /**
   * @param index the work request id of a completed send, which is the number of its buffer
   */
  void completed(long index) {
    long before = freed;
    freed = before + Math.floorMod(index - before, sends.length) + 1;
  }
}
