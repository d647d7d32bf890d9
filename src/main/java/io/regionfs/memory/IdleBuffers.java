package io.regionfs.memory;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Lends buffers of one size, and keeps some for their next use. Safe for use by many threads. */
public final class IdleBuffers implements AutoCloseable {
  private final Supplier<TransferBuffer> maker;
  private final int mostIdle;

  @GuardedBy("this")
  private final Deque<TransferBuffer> idle = new ArrayDeque<>();

  @GuardedBy("this")
  private boolean closed;

  public IdleBuffers(Supplier<TransferBuffer> maker, int mostIdle) {
    this.maker = maker;
    this.mostIdle = mostIdle;
  }

  public void lend(Consumer<TransferBuffer> use) {
    TransferBuffer buffer = take();
    try {
      use.accept(buffer);
    } finally {
      giveBack(buffer);
    }
  }

  private TransferBuffer take() {
    synchronized (this) {
      TransferBuffer found = idle.poll();
      if (found != null) {
        return found;
      }
    }
    return maker.get();
  }

  private void giveBack(TransferBuffer buffer) {
    synchronized (this) {
      if (!closed && idle.size() < mostIdle) {
        idle.push(buffer);
        return;
      }
    }
    buffer.close();
  }

  /** Frees those that are not lent. */
  public synchronized void free() {
    idle.forEach(TransferBuffer::close);
    idle.clear();
  }

  /** Those that are lent are freed when they come back. */
  @Override
  public synchronized void close() {
    closed = true;
    free();
  }
}
