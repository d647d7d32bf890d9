package io.regionfs.net.rpc.darpc;

import com.ibm.disni.RdmaCqProvider;
import com.ibm.disni.verbs.IbvContext;
import com.ibm.disni.verbs.IbvWC;
import com.ibm.disni.verbs.SVCPollCq;
import com.ibm.disni.verbs.SVCReqNotify;
import io.regionfs.net.verbs.disni.CompletionPolling;
import java.io.IOException;
import java.util.function.Consumer;

/**
 * A completion queue with its event channel. The owner makes sure that only one thread at a time
 * uses it. Only {@link #awaitEvent} may run at the same time as other methods.
 */
final class RpcCompletionQueue extends RdmaCqProvider {
  private static final int BATCH = 16;

  /** IBV_WC_SUCCESS of ibv_poll_cq(3). */
  private static final int SUCCESS = 0;

  private final IbvWC[] completions = new IbvWC[BATCH];
  private final SVCPollCq poll;
  private final SVCReqNotify notify;
  private final CompletionPolling polling;
  private boolean armed;

  RpcCompletionQueue(IbvContext context, int entries) throws IOException {
    super(context, entries);
    for (int i = 0; i < BATCH; i++) {
      completions[i] = new IbvWC();
    }
    poll = cq.poll(completions, BATCH);
    notify = cq.reqNotification(false);
    polling = new CompletionPolling(cq, () -> poll.execute().getPolls());
  }

  static boolean succeeded(IbvWC completion) {
    return completion.getStatus() == SUCCESS;
  }

  /** Passes all present completions to the consumer, without waiting, and returns their number. */
  int poll(Consumer<IbvWC> consumer) throws IOException {
    int total = 0;
    int count;
    do {
      count = poll.execute().getPolls();
      for (int i = 0; i < count; i++) {
        consumer.accept(completions[i]);
      }
      total += Math.max(count, 0);
    } while (count == BATCH);
    return total;
  }

  /** Passes on the first completions that an RDMA device has within microseconds. */
  int pollBriefly(Consumer<IbvWC> consumer) throws IOException {
    int count = polling.briefly();
    for (int i = 0; i < count; i++) {
      consumer.accept(completions[i]);
    }
    return count;
  }

  /** As {@link #poll}, but waits up to this time for the first completion. */
  int await(int millis, Consumer<IbvWC> consumer) throws IOException {
    int early = pollBriefly(consumer);
    if (early > 0) {
      return early;
    }
    arm();
    int count = poll(consumer);
    if (count > 0) {
      return count;
    }
    if (awaitEvent(millis)) {
      acknowledge();
    }
    return poll(consumer);
  }

  /**
   * Makes the next completion raise an event. Completions from before this call raise none, so call
   * {@link #poll} between this method and {@link #awaitEvent}.
   */
  void arm() throws IOException {
    if (!armed) {
      notify.execute();
      armed = true;
    }
  }

  /** Acknowledges an event. The queue must be armed again for the next one. */
  void acknowledge() throws IOException {
    armed = false;
    cq.ackEvents(1);
  }

  /**
   * Waits for an event; false if none came. If the thread is interrupted, a device may report an
   * error; this method then returns false, too.
   */
  boolean awaitEvent(int millis) throws IOException {
    try {
      return compChannel.getCqEvent(cq, millis);
    } catch (IOException e) {
      if (e.getCause() instanceof InterruptedException || Thread.currentThread().isInterrupted()) {
        Thread.currentThread().interrupt();
        return false;
      }
      throw e;
    }
  }

  /** The queue is destroyed before its channel, because the device refuses the other order. */
  @Override
  public void close() throws IOException {
    poll.free();
    notify.free();
    try {
      cq.destroyCQ();
    } finally {
      compChannel.destroyCompChannel();
    }
  }
}
