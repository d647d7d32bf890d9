package io.regionfs.net.verbs.disni;

import com.ibm.disni.verbs.IbvQP;
import com.ibm.disni.verbs.impl.NatObject;
import io.regionfs.net.verbs.DeviceLimits;
import java.io.IOException;

/**
 * Posts batches to the send queue of one queue pair. Once warm, it allocates no objects. Only the
 * last request of a batch is signalled. Its completion means that all requests before it are
 * complete too. Used by one thread at a time, and not after {@link #free}.
 */
interface SendQueue {
  /**
   * Posts all operations of a batch, including atomics. Its completions carry the id.
   *
   * @throws IOException if the device did not accept all of them
   */
  void post(DisniBatch batch, long id) throws IOException;

  /**
   * Sends the posted batches, if {@link #post} has not done so. Any thread may call this at any
   * time, without the lock for posting.
   */
  default void sendPosted() {}

  /**
   * How many operations always fit into a queue of {@code depth} requests. Both are powers of two.
   */
  int operations(int depth);

  void free();

  /** Makes the implementation that suits the device. */
  static SendQueue of(IbvQP queuePair, DeviceLimits limits) throws IOException {
    return queuePair instanceof NatObject device
        ? new NativeSendQueue(device.getObjId(), limits.isIwarp(), InlineData.limitOf(queuePair))
        : new WorkChains(queuePair);
  }
}
