package io.regionfs.memory.store;

import io.regionfs.base.posix.RawMemory;

/**
 * The bytes of a write, all at one place in memory.
 *
 * @param addressOrZero where they start
 */
public record MemorySource(long addressOrZero) implements MemoryBytes.Source {
  @Override
  public void copy(long done, long target, long length) {
    RawMemory.copy(addressOrZero + done, target, length);
  }
}
