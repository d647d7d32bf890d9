package io.regionfs.net.s3;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.FlightWindow;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;

/**
 * The buffers of all uploads of one client. They may take 128 MiB, or one part if that is larger.
 * Beyond that, they follow a {@link FlightWindow} while memory is spare. Safe for use by many
 * threads.
 */
final class PartBuffers {
  static final int PART_BYTES = 8 << 20;
  private static final int FIRST_PARTS = 16;
  private static final long FIRST_BYTES = (long) FIRST_PARTS * PART_BYTES;

  private final FlightWindow window;
  private final LongSupplier spareBytes;

  /** Held while a thread waits for room, so that small parts do not starve a large one. */
  private final Lock turn = new ReentrantLock(true);

  @GuardedBy("this")
  private final Deque<ByteBuffer> idle = new ArrayDeque<>();

  @GuardedBy("this")
  private long lentBytes;

  /**
   * @param spareBytes the memory that nobody else wants now
   */
  PartBuffers(int processors, LongSupplier nanos, LongSupplier spareBytes) {
    this.window = FlightWindow.between(FIRST_BYTES, FlightWindow.mostOfHost(processors), nanos);
    this.spareBytes = spareBytes;
  }

  static PartBuffers ofProcess() {
    return new PartBuffers(
        Runtime.getRuntime().availableProcessors(),
        System::nanoTime,
        RangesAhead::spareBytesOfProcess);
  }

  /** Waits for room. */
  Part take(int bytes) throws InterruptedIOException {
    try {
      turn.lockInterruptibly();
      try {
        return lend(bytes);
      } finally {
        turn.unlock();
      }
    } catch (InterruptedException e) {
      throw BucketClient.interrupted();
    }
  }

  private synchronized Part lend(int bytes) throws InterruptedException {
    int capacity = Math.max(bytes, PART_BYTES);
    while (!hasRoom(capacity)) {
      wait();
    }
    ByteBuffer buffer = hasIdle(capacity) ? idle.pop() : ByteBuffer.allocateDirect(capacity);
    lentBytes += capacity;
    return new Part(buffer.clear().limit(bytes), window.begin(capacity));
  }

  @GuardedBy("this")
  private boolean hasIdle(int capacity) {
    return capacity == PART_BYTES && !idle.isEmpty();
  }

  synchronized boolean hasRoom(int capacity) {
    long wanted = lentBytes + capacity;
    if (lentBytes == 0 || wanted <= FIRST_BYTES) {
      return true;
    }
    return window.hasRoom(capacity)
        && RangesAhead.isWithinHeapShare(wanted)
        && spareBytes.getAsLong() >= (hasIdle(capacity) ? 0 : capacity);
  }

  private synchronized void giveBack(ByteBuffer buffer, boolean reusable) {
    lentBytes -= buffer.capacity();
    if (reusable && buffer.capacity() == PART_BYTES) {
      idle.push(buffer);
    }
    // The process stays beside the job, so it keeps no more than it began with.
    while (idle.size() > FIRST_PARTS) {
      RawMemory.free(idle.pop());
    }
    notifyAll();
  }

  /** A lent buffer, for one thread at a time. */
  final class Part implements AutoCloseable {
    private final ByteBuffer buffer;
    private final FlightWindow.Flight flight;

    /** Netty may still be sending an attempt that has failed, so its buffer is not used again. */
    private boolean mayBeSending;

    private Part(ByteBuffer buffer, FlightWindow.Flight flight) {
      this.buffer = buffer;
      this.flight = flight;
    }

    ByteBuffer bytes() {
      return buffer.slice();
    }

    Payload beginSending(BucketAddress address) {
      mayBeSending = true;
      return new Payload(address, buffer);
    }

    void onStored(Payload sent) {
      mayBeSending = sent.wasRepeated();
      window.onArrived(buffer.limit());
    }

    @Override
    public void close() {
      flight.end();
      giveBack(buffer, !mayBeSending);
    }
  }
}
