package io.regionfs.memory.store;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.MappedBuffer;

/**
 * The bytes of a write in registered memory, from which they can also be sent to other hosts.
 *
 * @param position where they start in the buffer
 */
public record RegisteredSource(MappedBuffer buffer, int position) implements MemoryBytes.Source {
  @Override
  public void copy(long done, long target, long length) {
    RawMemory.copy(addressOrZero() + done, target, length);
  }

  @Override
  public long addressOrZero() {
    return buffer.address() + position;
  }
}
