package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.IbvSendWR;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.DeviceLimits;

/** Shows which work requests a device gets for the operations of a batch. */
public final class WorkRequests {
  private final DisniBatch batch;

  public WorkRequests(DeviceLimits limits) {
    batch = new DisniBatch(limits, new DisniBatch.Sink(0, 0), false);
  }

  /** Cannot be executed. */
  public Batch batch() {
    return batch;
  }

  /** Whether the last two requests are WRITEs, which the verbs may place in any order. */
  public boolean endWithTwoWrites() {
    int count = batch.requests();
    return count > 1 && isWrite(count - 1) && isWrite(count - 2);
  }

  private boolean isWrite(int request) {
    return batch.opcode[request] == IbvSendWR.IBV_WR_RDMA_WRITE;
  }
}
