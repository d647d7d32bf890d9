package io.regionfs.caching.origin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.ReadSink;
import io.regionfs.net.s3.ReadTarget;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Takes the bytes of a GET that one call has asked for. For a reader in this process they go
 * straight into its {@link Destination}. Otherwise, and if the GET outlasts the call, they are
 * buffered. The monitor comes before that of the destination.
 */
final class DownloadTarget implements ReadTarget, AutoCloseable {
  private final int length;

  @GuardedBy("this")
  private @Nullable Destination direct;

  /** 0 while the bytes go to the destination. */
  @GuardedBy("this")
  private long buffer;

  @GuardedBy("this")
  private int filled;

  /**
   * @param length may be 0; a GET brings one byte even then
   */
  DownloadTarget(int length, ReadSink sink) {
    this.length = length;
    this.direct = length > 0 && sink instanceof Destination destination ? destination : null;
    this.buffer = direct == null ? RawMemory.allocate(Math.max(1, length)) : 0;
  }

  int length() {
    return length;
  }

  @Override
  public synchronized int remaining() {
    return Math.max(1, length) - filled;
  }

  @Override
  public synchronized void put(ByteBuffer chunk) {
    int count = chunk.remaining();
    ByteBuffer heap = chunk.hasArray() ? chunk : ByteBuffer.allocate(count).put(chunk).flip();
    int start = heap.arrayOffset() + heap.position();
    if (direct != null) {
      direct.stage(filled, heap.array(), start, count);
    } else {
      RawMemory.put(buffer + filled, heap.array(), start, count);
    }
    chunk.position(chunk.limit());
    filled += count;
  }

  /** Keeps the bytes for a later call. Returns false if they have gone with their reader. */
  synchronized boolean detach() {
    Destination former = direct;
    if (former == null) {
      return true;
    }
    buffer = RawMemory.allocate(length);
    direct = null;
    return filled == 0 || former.copyStaged(buffer, filled);
  }

  /** To be called when this target is full. */
  synchronized void deliver(ReadSink sink) {
    if (direct != null) {
      direct.acceptStaged(length);
    } else {
      sink.accept(buffer, length);
    }
  }

  /** To be called when this target is full, or its GET has ended. */
  @Override
  public synchronized void close() {
    if (buffer != 0) {
      RawMemory.free(buffer);
      buffer = 0;
    }
  }
}
