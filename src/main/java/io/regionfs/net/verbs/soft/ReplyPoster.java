package io.regionfs.net.verbs.soft;

import com.ibm.disni.verbs.IbvWC.IbvWcOpcode;
import io.regionfs.net.verbs.soft.Responses.Response;
import io.regionfs.net.verbs.soft.SoftReceiveQueue.Receive;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Queues the answers to the peer's requests, and completes the receives that these requests fill.
 * Called by the thread that reads the connection. Guarded by the queue pair's transmit lock, which
 * all methods but {@link #flush} take.
 */
final class ReplyPoster {
  private static final int RECEIVED = IbvWcOpcode.IBV_WC_RECV.getOpcode();
  private static final int RECEIVED_IMMEDIATE = IbvWcOpcode.IBV_WC_RECV_RDMA_WITH_IMM.getOpcode();

  private final SoftQueuePair pair;
  private final ReentrantLock transmit;
  private final Transmitter transmitter;
  private final SoftReceiveQueue receives;
  private final SoftCompletionQueue completions;

  ReplyPoster(
      SoftQueuePair pair,
      ReentrantLock transmit,
      Transmitter transmitter,
      SoftReceiveQueue receives,
      SoftCompletionQueue completions) {
    this.pair = pair;
    this.transmit = transmit;
    this.transmitter = transmitter;
    this.receives = receives;
    this.completions = completions;
  }

  void acknowledge(boolean silent) {
    transmit.lock();
    try {
      transmitter.responses.acknowledge(transmitter.nextStamp(), silent);
    } finally {
      transmit.unlock();
    }
  }

  /**
   * Completes the oldest receive, which a message has filled. The acknowledgement is queued before
   * the completion becomes visible.
   */
  void received(int bytes, int immediate, int flags, boolean write, boolean silent) {
    transmit.lock();
    try {
      Receive receive = pair.isAlive() ? receives.remove() : null;
      if (receive == null) {
        return;
      }
      transmitter.responses.acknowledge(transmitter.nextStamp(), silent);
      receive.immediate = immediate;
      receive.withImmediate = (flags & Wire.FLAG_IMMEDIATE) != 0;
      receive.solicited = (flags & Wire.FLAG_SOLICITED) != 0;
      completions.completeReceive(
          pair, receive, WcStatus.SUCCESS, write ? RECEIVED_IMMEDIATE : RECEIVED, bytes);
      pair.checkOverrun();
    } finally {
      transmit.unlock();
    }
  }

  void receiveFails(int status, int statusOfPeer) {
    transmit.lock();
    try {
      Receive receive = pair.isAlive() ? receives.remove() : null;
      if (receive != null) {
        completions.completeReceive(pair, receive, status, RECEIVED, 0);
        refuse(statusOfPeer);
      }
    } finally {
      transmit.unlock();
    }
  }

  void answerRead(@Nullable SoftMemoryRegion region, long address, int bytes) {
    answer(Wire.READ_DATA, 0, region, address, bytes);
  }

  void answerAtomic(long old) {
    answer(Wire.ATOMIC_RESULT, old, null, 0, 0);
  }

  /**
   * Another thread may send the answer as soon as the lock is free, so it must be whole by then.
   */
  private void answer(
      int type, long value, @Nullable SoftMemoryRegion region, long address, int bytes) {
    transmit.lock();
    try {
      if (!transmitter.responses.hasRoom()) {
        refuse(WcStatus.REM_INV_REQ_ERR);
        return;
      }
      Response response = transmitter.responses.add(type, transmitter.nextStamp());
      response.value = value;
      response.region = region;
      response.address = address;
      response.bytes = bytes;
    } finally {
      transmit.unlock();
    }
  }

  /** Tells the peer that no receive is posted for its request. */
  void notReady() {
    transmit.lock();
    try {
      if (transmitter.responses.hasRoom()) {
        transmitter.responses.add(Wire.NOT_READY, transmitter.nextStamp());
      } else {
        pair.violation("more requests than agreed on");
      }
    } finally {
      transmit.unlock();
    }
  }

  /** Refuses a request of the peer, and ends the connection as a NIC does. */
  void refuse(int status) {
    transmit.lock();
    try {
      if (pair.isAlive()) {
        transmitter.responses.add(Wire.REFUSAL, transmitter.nextStamp()).status = status;
        pair.fail(WcStatus.WR_FLUSH_ERR, true);
      }
    } finally {
      transmit.unlock();
    }
  }

  /**
   * Completes all posted receives as flushed, after the connection has ended. The caller holds the
   * transmit lock.
   */
  void flush() {
    for (Receive r = receives.remove(); r != null; r = receives.remove()) {
      completions.completeReceive(pair, r, WcStatus.WR_FLUSH_ERR, RECEIVED, 0);
    }
  }
}
