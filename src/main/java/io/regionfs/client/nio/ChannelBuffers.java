package io.regionfs.client.nio;

import io.regionfs.memory.TransferBuffer;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Keeps registered memory for reads and writes, of two sizes. To register memory takes longer than
 * a small read. Each thread looks for a buffer at a place of its own first, so threads seldom meet,
 * and borrowing makes no objects. Safe for use by many threads.
 */
final class ChannelBuffers implements AutoCloseable {
  /** The most that one transfer moves, as with a mount. */
  static final int MOST_BYTES = 1 << 20;

  private static final int SMALL_BYTES = 64 << 10;
  private static final int SMALL_BUFFERS = 64;
  private static final int LARGE_BUFFERS = 8;

  private final IntFunction<TransferBuffer> maker;
  private final AtomicReferenceArray<@Nullable ChannelBuffer> small =
      new AtomicReferenceArray<>(SMALL_BUFFERS);
  private final AtomicReferenceArray<@Nullable ChannelBuffer> large =
      new AtomicReferenceArray<>(LARGE_BUFFERS);
  private volatile boolean closed;

  /**
   * @param maker makes a buffer of this capacity
   */
  ChannelBuffers(IntFunction<TransferBuffer> maker) {
    this.maker = maker;
  }

  private AtomicReferenceArray<@Nullable ChannelBuffer> shelf(boolean isSmall) {
    return isSmall ? small : large;
  }

  private static int place(AtomicReferenceArray<?> shelf) {
    return (int) (Thread.currentThread().threadId() % shelf.length());
  }

  /**
   * The caller gives it back to {@link #release}.
   *
   * @param bytes how many are to be moved; the buffer has room for these, or for {@link
   *     #MOST_BYTES}
   */
  ChannelBuffer borrow(long bytes) {
    boolean isSmall = bytes <= SMALL_BYTES;
    AtomicReferenceArray<@Nullable ChannelBuffer> shelf = shelf(isSmall);
    int own = place(shelf);
    for (int i = 0; i < shelf.length(); i++) {
      int place = (own + i) % shelf.length();
      if (shelf.get(place) != null) {
        ChannelBuffer buffer = shelf.getAndSet(place, null);
        if (buffer != null) {
          return buffer;
        }
      }
    }
    return new ChannelBuffer(maker.apply(isSmall ? SMALL_BYTES : MOST_BYTES));
  }

  void release(ChannelBuffer buffer) {
    AtomicReferenceArray<@Nullable ChannelBuffer> shelf =
        shelf(buffer.memory.capacity() == SMALL_BYTES);
    int own = place(shelf);
    for (int i = 0; i < shelf.length(); i++) {
      if (shelf.compareAndSet((own + i) % shelf.length(), null, buffer)) {
        if (closed) {
          close();
        }
        return;
      }
    }
    buffer.memory.close();
  }

  /** Buffers that are still in use are closed when they are given back. */
  @Override
  public void close() {
    closed = true;
    close(small);
    close(large);
  }

  private static void close(AtomicReferenceArray<@Nullable ChannelBuffer> shelf) {
    for (int i = 0; i < shelf.length(); i++) {
      ChannelBuffer buffer = shelf.getAndSet(i, null);
      if (buffer != null) {
        buffer.memory.close();
      }
    }
  }
}
