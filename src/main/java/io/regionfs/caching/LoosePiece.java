package io.regionfs.caching;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.net.rpc.Payload;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The only piece of a small file, outside any cached copy. It stays in the memory where its payload
 * has arrived, so a program gets it without a further copy. Each of its users closes it, and the
 * last one frees it.
 */
final class LoosePiece implements PieceTarget, TransferBuffer {
  private final FetchPool pool;
  private final Payload payload;
  private final AtomicInteger users = new AtomicInteger(1);

  LoosePiece(FetchPool pool, Attributes file) {
    this.pool = pool;
    this.payload = new Payload((int) file.size());
  }

  LoosePiece share() {
    users.incrementAndGet();
    return this;
  }

  @Override
  public long address() {
    return payload.address();
  }

  @Override
  public int capacity() {
    return payload.capacity();
  }

  @Override
  public boolean receive(int length, Predicate<Payload> call) {
    return call.test(payload);
  }

  @Override
  public void transfer(int length, Consumer<TransferBuffer> read) {
    pool.withBuffer(read.andThen(buffer -> RawMemory.copy(buffer.address(), address(), length)));
  }

  @Override
  public void close() {
    if (users.decrementAndGet() == 0) {
      payload.close();
    }
  }
}
