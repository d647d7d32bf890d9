package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.RdmaCmEvent;
import com.ibm.disni.verbs.RdmaCmEvent.EventType;
import com.ibm.disni.verbs.RdmaConnParam;
import com.ibm.disni.verbs.RdmaEventChannel;
import io.regionfs.net.auth.ClientProof;
import io.regionfs.net.auth.cm.PrivateData;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import java.io.IOException;

/** Waiting for events of the connection manager. */
final class CmEvents {
  /** Longest single wait. Between waits, threads check for interrupts and shutdown. */
  static final int SLICE_MILLIS = 50;

  /**
   * Maximum that the protocol can express; DiSNI's default is 0. The number of outstanding reads is
   * not set, because DiSNI rejects that. The provider chooses it, and the device delays further
   * reads.
   */
  private static final byte RETRIES = 7;

  private CmEvents() {}

  static RdmaConnParam parameters() throws IOException {
    RdmaConnParam parameters = new RdmaConnParam();
    parameters.setRetry_count(RETRIES);
    parameters.setRnr_retry_count(RETRIES);
    return parameters;
  }

  static EventType typeOf(RdmaCmEvent event) {
    int type = event.getEvent();
    EventType[] types = EventType.values();
    return type >= 0 && type < types.length ? types[type] : EventType.RDMA_CM_EVENT_CONNECT_ERROR;
  }

  /**
   * Waits for the next event on a channel that serves one identifier.
   *
   * @return the private data of the expected event
   * @throws TransferException if another event arrives or the deadline passes
   */
  static byte[] expect(RdmaEventChannel channel, EventType expected, long until)
      throws IOException, TransferException, InterruptedException {
    for (; ; ) {
      if (Thread.interrupted()) {
        throw new InterruptedException("while connecting");
      }
      long left = millisUntil(until);
      if (left <= 0) {
        throw new TransferException(Reason.TIMED_OUT, "no " + expected + " within the deadline");
      }
      RdmaCmEvent event = channel.getCmEvent((int) Math.min(left, SLICE_MILLIS));
      if (event == null) {
        continue;
      }
      EventType type = typeOf(event);
      int status = event.getStatus();
      byte[] data = PrivateData.of(event);
      event.ackEvent();
      if (type == expected) {
        return data;
      }
      String refusal = ClientProof.refusal(data);
      throw new TransferException(
          Reason.DISCONNECTED, refusal.isEmpty() ? type + " (status " + status + ")" : refusal);
    }
  }

  /** Milliseconds until a point of System.nanoTime, rounded up. */
  static long millisUntil(long until) {
    return (until - System.nanoTime() + 999_999) / 1_000_000;
  }
}
