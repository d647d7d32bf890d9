package io.regionfs.net.verbs.soft;

import com.ibm.disni.verbs.IbvSendWR;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The send queue as a ring. Requests from {@code head} to {@code next} are under way. Those from
 * {@code next} to {@code tail} wait to be sent. Guarded by the queue pair's transmit lock, except
 * for the number of used entries.
 */
final class SoftSendQueue {
  /** A posted work request. */
  static final class Request {
    long workRequest;
    public int opcode;
    boolean signalled;
    boolean fenced;
    boolean solicited;
    public int bytes;
    int immediate;
    long remoteAddress;
    int remoteKey;
    long operand;
    long swap;

    /** The status with which the request fails when its turn comes, or SUCCESS. */
    int localError;

    /** Its position among all requests and answers that this host sends on the connection. */
    long stamp;

    final ScatterGatherList segments;

    public Request(int maxSegments) {
      segments = new ScatterGatherList(maxSegments);
    }

    boolean isRead() {
      return opcode == IbvSendWR.IBV_WR_RDMA_READ || isAtomic();
    }

    boolean isAtomic() {
      return opcode == IbvSendWR.IBV_WR_ATOMIC_CMP_AND_SWP
          || opcode == IbvSendWR.IBV_WR_ATOMIC_FETCH_AND_ADD;
    }

    boolean hasImmediate() {
      return opcode == IbvSendWR.IBV_WR_RDMA_WRITE_WITH_IMM
          || opcode == IbvSendWR.IBV_WR_SEND_WITH_IMM;
    }

    boolean isSend() {
      return opcode == IbvSendWR.IBV_WR_SEND || opcode == IbvSendWR.IBV_WR_SEND_WITH_IMM;
    }

    boolean needsReceive() {
      return isSend() || opcode == IbvSendWR.IBV_WR_RDMA_WRITE_WITH_IMM;
    }
  }

  private final @Nullable Request[] ring;
  private final int maxSegments;

  /** Number of requests that were posted and whose completion was not polled yet. */
  private final AtomicInteger used = new AtomicInteger();

  private long head;
  private long next;
  private long tail;

  /** Number of READs and atomics under way. */
  int reads;

  /**
   * Number of requests that have completed since the last completion entry. The next entry frees
   * them.
   */
  int silent;

  SoftSendQueue(int capacity, int maxSegments) {
    ring = new Request[capacity];
    this.maxSegments = maxSegments;
  }

  boolean isFull() {
    return used.get() >= ring.length;
  }

  /** The free entry that {@link #post} adds to the queue. */
  Request blank() {
    return at(tail);
  }

  int blankIndex() {
    return (int) (tail % ring.length);
  }

  void post() {
    used.incrementAndGet();
    tail++;
  }

  void release(int slots) {
    used.addAndGet(-slots);
  }

  private Request at(long position) {
    int index = (int) (position % ring.length);
    Request request = ring[index];
    if (request == null) {
      request = new Request(maxSegments);
      ring[index] = request;
    }
    return request;
  }

  /** The oldest request that is not complete, or null. */
  @Nullable Request oldest() {
    return head == tail ? null : at(head);
  }

  /** The oldest request if at least part of it has been sent, or null. */
  @Nullable Request underWay() {
    return head == next ? null : at(head);
  }

  /** The first request that waits to be sent, or null. */
  @Nullable Request waiting() {
    return next == tail ? null : at(next);
  }

  boolean nothingUnderWay() {
    return head == next;
  }

  boolean hasSignalledUnderWay() {
    for (long position = head; position < next; position++) {
      if (at(position).signalled) {
        return true;
      }
    }
    return false;
  }

  void sent(Request request) {
    next++;
    if (request.isRead()) {
      reads++;
    }
  }

  /** Removes the oldest request, whether it has been sent or not. */
  void removeOldest(Request oldest) {
    if (head == next) {
      next++;
    } else if (oldest.isRead()) {
      reads--;
    }
    head++;
    silent++;
  }

  /** Marks all requests that are under way to be sent again. */
  void rewind() {
    next = head;
    reads = 0;
  }
}
