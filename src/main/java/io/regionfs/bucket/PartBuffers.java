package io.regionfs.bucket;

import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;

/**
 * Bounds the memory of uploads to 128 MiB, or to one part if that is larger. Safe for use by many
 * threads.
 */
final class PartBuffers {
  static final int PART_BYTES = 8 << 20;
  private static final int PARTS = 16;

  private final Semaphore room = new Semaphore(PARTS, true);
  private final Queue<ByteBuffer> idle = new ConcurrentLinkedQueue<>();

  /** Waits for room. */
  Part take(int bytes) throws InterruptedIOException {
    int shares = Math.min(PARTS, 1 + (bytes - 1) / PART_BYTES);
    try {
      room.acquire(shares);
    } catch (InterruptedException e) {
      throw Requests.interrupted();
    }
    ByteBuffer used = shares == 1 ? idle.poll() : null;
    ByteBuffer buffer =
        used != null ? used : ByteBuffer.allocateDirect(Math.max(bytes, PART_BYTES));
    return new Part(buffer.clear().limit(bytes), shares);
  }

  /** A lent buffer, for one thread at a time. */
  final class Part implements AutoCloseable {
    private final ByteBuffer buffer;
    private final int shares;

    /** Netty may still be sending an attempt that has failed, so its buffer is not used again. */
    private boolean mayBeSending;

    private Part(ByteBuffer buffer, int shares) {
      this.buffer = buffer;
      this.shares = shares;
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
    }

    @Override
    public void close() {
      if (shares == 1 && !mayBeSending) {
        idle.add(buffer);
      }
      room.release(shares);
    }
  }
}
