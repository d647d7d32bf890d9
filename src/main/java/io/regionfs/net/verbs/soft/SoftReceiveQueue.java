package io.regionfs.net.verbs.soft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A ring of posted receives, guarded by its monitor. The thread that reads the connection fills the
 * oldest receive and removes it when it is full, unless the queue was flushed in the meantime.
 */
final class SoftReceiveQueue {
  /** A posted receive. */
  static final class Receive {
    long workRequest;
    int bytes;

    /** The status with which the receive fails when it is used, or SUCCESS. */
    int localError;

    int immediate;
    boolean withImmediate;
    boolean solicited;
    final ScatterGatherList segments;

    Receive(int maxSegments) {
      segments = new ScatterGatherList(maxSegments);
    }
  }

  private final @Nullable Receive[] ring;
  private final int maxSegments;
  private final AtomicInteger used = new AtomicInteger();

  @GuardedBy("this")
  private long head;

  @GuardedBy("this")
  private long tail;

  SoftReceiveQueue(int capacity, int maxSegments) {
    ring = new Receive[capacity];
    this.maxSegments = maxSegments;
  }

  boolean isFull() {
    return used.get() >= ring.length;
  }

  /** The free entry that {@link #post} adds to the queue. */
  synchronized Receive blank() {
    return at(tail);
  }

  synchronized void post() {
    used.incrementAndGet();
    tail++;
  }

  void release(int slots) {
    used.addAndGet(-slots);
  }

  @GuardedBy("this")
  private Receive at(long position) {
    int index = (int) (position % ring.length);
    Receive receive = ring[index];
    if (receive == null) {
      receive = new Receive(maxSegments);
      ring[index] = receive;
    }
    return receive;
  }

  /** The receive that the next message goes to, or null. */
  synchronized @Nullable Receive oldest() {
    return head == tail ? null : at(head);
  }

  /** Removes the oldest receive and returns it. Returns null if there is none. */
  synchronized @Nullable Receive remove() {
    return head == tail ? null : at(head++);
  }
}
