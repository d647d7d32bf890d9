package io.regionfs.net.rpc;

import io.regionfs.base.posix.RawMemory;
import org.jspecify.annotations.Nullable;

/**
 * Native memory for the bytes that come beside a reply. A transport that can carry them lends the
 * memory during the call; the reply says whether the server has filled it. One thread at a time
 * uses this.
 */
public final class Payload implements AutoCloseable {
  /** Most payloads fit into so much, and the others get the most that a call can carry. */
  public static final int SHORT_BYTES = 256 << 10;

  private final int capacity;
  private long address;
  private @Nullable Runnable free;

  /**
   * @param capacity at most {@link RpcTransport#MAX_CALL_BYTES}
   */
  public Payload(int capacity) {
    if (capacity <= 0 || capacity > RpcTransport.MAX_CALL_BYTES) {
      throw new IllegalArgumentException("a payload of " + capacity + " bytes");
    }
    this.capacity = capacity;
  }

  /** How much memory a transport sets aside for a payload of this length. */
  public static int roomFor(int length) {
    return length <= SHORT_BYTES ? SHORT_BYTES : RpcTransport.MAX_CALL_BYTES;
  }

  public int capacity() {
    return capacity;
  }

  public boolean hasMemory() {
    return free != null;
  }

  /** Allocates the memory if no transport has lent any. It is valid until {@link #close}. */
  public long address() {
    if (free == null) {
      long own = RawMemory.allocate(capacity);
      adopt(own, () -> RawMemory.free(own));
    }
    return address;
  }

  /** Replaces the memory. */
  public void adopt(long memory, Runnable giveBack) {
    close();
    address = memory;
    free = giveBack;
  }

  @Override
  public void close() {
    Runnable last = free;
    free = null;
    if (last != null) {
      last.run();
    }
  }
}
