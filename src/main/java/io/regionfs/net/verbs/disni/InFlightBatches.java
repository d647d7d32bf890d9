package io.regionfs.net.verbs.disni;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.net.verbs.TransferException.Reason;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * The batches that a connection has posted and that are not complete, and how much of the send
 * queue they occupy. They complete in the order in which they were posted. Guarded by its own
 * monitor, which is held only for a few instructions.
 */
final class InFlightBatches {
  private final int depth;

  /** The batch with sequence number s is at index s modulo the length. Null once it is complete. */
  @GuardedBy("this")
  private final @Nullable DisniBatch[] ring;

  @GuardedBy("this")
  private long oldest;

  @GuardedBy("this")
  private long next;

  @GuardedBy("this")
  private int used;

  /** The thread that waits for room. There is at most one, because it holds the post lock. */
  private volatile @Nullable Thread roomWaiter;

  /**
   * @param depth work requests that the send queue holds, a power of two
   */
  InFlightBatches(int depth) {
    this.depth = depth;
    this.ring = new DisniBatch[depth];
  }

  int depth() {
    return depth;
  }

  synchronized boolean hasRoom(int operations) {
    return used + operations <= depth && next - oldest < depth;
  }

  synchronized boolean isEmpty() {
    return oldest == next;
  }

  /** Sets the thread to wake when there may be room or the connection has ended; null for none. */
  void roomWaiter(@Nullable Thread thread) {
    roomWaiter = thread;
  }

  void wakeForRoom() {
    LockSupport.unpark(roomWaiter);
  }

  /** Reserves room for a batch in the send queue. Returns the id for its work requests. */
  synchronized long add(DisniBatch batch) {
    long sequence = next++;
    ring[(int) (sequence & (depth - 1))] = batch;
    used += batch.requests();
    batch.state = DisniBatch.IN_FLIGHT;
    return sequence;
  }

  /**
   * Handles a completion with this id. A success completes the batch. After a failure, the caller
   * must end the connection.
   *
   * @return the batch, or null if it had failed before
   */
  @Nullable DisniBatch completed(long sequence, boolean success) {
    DisniBatch batch;
    synchronized (this) {
      int index = (int) (sequence & (depth - 1));
      batch = sequence >= oldest && sequence < next ? ring[index] : null;
      if (batch == null || !success) {
        return batch;
      }
      ring[index] = null;
      used -= batch.requests();
      while (oldest < next && ring[(int) (oldest & (depth - 1))] == null) {
        oldest++;
      }
    }
    batch.state = DisniBatch.DONE;
    Thread waiter = batch.waiter; // read last: a thread that begins to wait looks at the state
    if (waiter != Thread.currentThread()) {
      LockSupport.unpark(waiter);
    }
    wakeForRoom();
    return batch;
  }

  /**
   * Wakes the thread that leads next: the one that waits for the oldest batch. Batches for which no
   * thread waits are skipped, such as heartbeats.
   */
  void wakeOldest() {
    Thread waiter = null;
    synchronized (this) {
      for (long sequence = oldest; sequence < next && waiter == null; sequence++) {
        DisniBatch batch = ring[(int) (sequence & (depth - 1))];
        waiter = batch == null ? null : batch.waiter;
      }
    }
    LockSupport.unpark(waiter);
  }

  /** Fails all batches: {@code culprit} with this reason, the others as disconnected. */
  void failAll(@Nullable DisniBatch culprit, Reason reason, String detail) {
    synchronized (this) {
      for (; oldest < next; oldest++) {
        int index = (int) (oldest & (depth - 1));
        DisniBatch batch = ring[index];
        ring[index] = null;
        if (batch != null) {
          batch.reason = batch == culprit ? reason : Reason.DISCONNECTED;
          batch.detail = batch == culprit ? detail : "the connection ended: " + detail;
          batch.state = DisniBatch.FAILED;
          LockSupport.unpark(batch.waiter);
        }
      }
      used = 0;
    }
    wakeForRoom();
  }
}
