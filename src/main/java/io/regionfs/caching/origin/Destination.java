package io.regionfs.caching.origin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.ReadSink;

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
      RawMemory.copy(source, address, length);
    }
  }

  synchronized void accept(byte[] source) {
    if (claim(source.length)) {
      RawMemory.put(address, source, 0, source.length);
    }
  }

  /**
   * Writes a part of an answer, which counts only after {@link #acceptStaged}. One answer is staged
   * at a time.
   */
  synchronized void stage(int position, byte[] source, int start, int length) {
    if (open) {
      RawMemory.put(address + position, source, start, length);
    }
  }

  synchronized void acceptStaged(int length) {
    var _ = claim(length);
  }

  /** Returns false if the staged bytes are gone. */
  synchronized boolean copyStaged(long to, int length) {
    if (open) {
      RawMemory.copy(address, to, length);
    }
    return open;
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
