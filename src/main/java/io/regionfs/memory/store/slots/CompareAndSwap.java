package io.regionfs.memory.store.slots;

import io.regionfs.base.posix.RawMemory;

/** A way to change a word of this host's memory that other hosts read, and perhaps change too. */
@FunctionalInterface
public interface CompareAndSwap {
  /**
   * Uses the processor. This is correct if no device changes the word, or if the device's atomics
   * are global.
   */
  CompareAndSwap BY_PROCESSOR =
      (word, expected, value) -> RawMemory.compareAndSwapLong(word.address(), expected, value);

  /**
   * Where a word is.
   *
   * @param address its address in this process
   * @param remoteAddress its address in work requests
   * @param remoteKey key of the registered memory that contains it
   */
  record Word(long address, long remoteAddress, int remoteKey) {}

  /**
   * Replaces the word if it has the expected value. To find out whether it was replaced, read the
   * word.
   *
   * @throws io.regionfs.base.model.FsException EIO if the word is unchanged and cannot be changed
   */
  void swap(Word word, long expected, long value);
}
