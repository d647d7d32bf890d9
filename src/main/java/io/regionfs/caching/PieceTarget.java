package io.regionfs.caching;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.net.rpc.Payload;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * The memory that gets a range from a {@link PieceSource}. Each source delivers in one of three
 * ways.
 */
interface PieceTarget {
  /** For a source that writes the bytes in this process. */
  long address();

  /** For a source that sends them as the payload of a call. Returns what the call does. */
  boolean receive(int length, Predicate<Payload> call);

  /** For a source that is read one-sided, which needs a registered buffer. */
  void transfer(int length, Consumer<TransferBuffer> read);

  /** The start of a registered buffer. */
  record Buffer(TransferBuffer buffer) implements PieceTarget {
    @Override
    public long address() {
      return buffer.address();
    }

    @Override
    public boolean receive(int length, Predicate<Payload> call) {
      try (Payload bytes = new Payload(length)) {
        boolean arrived = call.test(bytes);
        if (arrived) {
          RawMemory.copy(bytes.address(), buffer.address(), length);
        }
        return arrived;
      }
    }

    @Override
    public void transfer(int length, Consumer<TransferBuffer> read) {
      read.accept(buffer);
    }
  }
}
