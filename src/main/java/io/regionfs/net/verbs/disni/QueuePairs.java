package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.IbvPd;
import com.ibm.disni.verbs.IbvQP;
import com.ibm.disni.verbs.IbvQPInitAttr;
import com.ibm.disni.verbs.RdmaCmId;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.DeviceLimits;
import java.io.IOException;

/** Makes the queue pairs of connections, within a device's limits. */
final class QueuePairs {
  /** Maximum length of a connection's send queue; a power of two. */
  static final int MOST_REQUESTS = 128;

  private QueuePairs() {}

  /** Length of a connection's send queue on a device with these limits; a power of two. */
  static int depth(DeviceLimits limits) {
    int most = Math.min(limits.workRequests(), limits.completions() / 2);
    return Integer.highestOneBit(Math.min(MOST_REQUESTS, most));
  }

  /**
   * Checks that the longest batch fits.
   *
   * @throws IOException if the device is too small for it
   */
  static void requireRoom(DeviceLimits limits) throws IOException {
    int requests = limits.keepsWritesInOrder() ? Batch.MAX_OPERATIONS : DisniBatch.CAPACITY;
    // On iWARP, NativeSendQueue may split each request in two.
    if (depth(limits) < (limits.isIwarp() ? 2 * requests : requests)) {
      throw new IOException(
          "device "
              + limits.device()
              + " is too small: its queues hold "
              + limits.workRequests()
              + " work requests and "
              + limits.completions()
              + " completions");
    }
  }

  /** Makes a queue pair for a connection's identifier. It can access the memory of the domain. */
  static IbvQP make(RdmaCmId id, IbvPd domain, CompletionQueue completions, int depth)
      throws IOException {
    IbvQPInitAttr attributes = new IbvQPInitAttr();
    attributes.cap().setMax_send_wr(depth);
    attributes.cap().setMax_send_sge(1);
    attributes.cap().setMax_recv_wr(1);
    attributes.cap().setMax_recv_sge(1);
    attributes.cap().setMax_inline_data(0);
    attributes.setQp_type(IbvQP.IBV_QPT_RC);
    attributes.setSend_cq(completions.queue());
    attributes.setRecv_cq(completions.queue());
    IbvQP queuePair = id.createQP(domain, attributes);
    if (queuePair == null) {
      throw new IOException("the device has no queue pair left");
    }
    return queuePair;
  }
}
