package io.regionfs.origin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.data.ReadSink;
import io.regionfs.posix.Memory;

/**
 * The memory that gets the bytes of a read. A thread that an origin has blocked may bring them
 * after the reader has given up, or has got them elsewhere. So only the first bytes are taken, and
 * none after {@link #close}.
 */
final class Destination implements ReadSink, AutoCloseable {
  private final long address;

  @GuardedBy("this")
  private boolean open = true;

  @GuardedBy("this")
  private int bytes;

  Destination(long address) {
    this.address = address;
  }

  @Override
  public synchronized void accept(long source, int length) {
    if (claim(length)) {
      Memory.copy(source, address, length);
    }
  }

  synchronized void accept(byte[] source) {
    if (claim(source.length)) {
      Memory.put(address, source, 0, source.length);
    }
  }

  @GuardedBy("this")
  private boolean claim(int length) {
    if (!open) {
      return false;
    }
    open = false;
    bytes = length;
    return true;
  }

  synchronized int bytes() {
    return bytes;
  }

  @Override
  public synchronized void close() {
    open = false;
  }
}
