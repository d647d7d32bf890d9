package io.regionfs.memory;

import io.regionfs.base.posix.RawMemory;

/**
 * An atomic change of an aligned word of 8 bytes. Mounts and the library share this definition.
 *
 * @param expected only for {@link Kind#COMPARE_AND_SWAP}
 */
public record WordChange(Kind kind, long value, long expected) {
  public enum Kind {
    SWAP,
    ADD,
    COMPARE_AND_SWAP
  }

  public static WordChange swap(long value) {
    return new WordChange(Kind.SWAP, value, 0);
  }

  public static WordChange add(long value) {
    return new WordChange(Kind.ADD, value, 0);
  }

  public static WordChange compareAndSwap(long expected, long value) {
    return new WordChange(Kind.COMPARE_AND_SWAP, value, expected);
  }

  /** Whether it writes a word that has this value. */
  public boolean writes(long old) {
    return kind != Kind.COMPARE_AND_SWAP || old == expected;
  }

  /** What a word with this value is afterwards. */
  public long resultOf(long old) {
    if (kind == Kind.ADD) {
      return old + value;
    }
    return writes(old) ? value : old;
  }

  /** Changes a word of this process with the processor. Returns the old word. */
  public long applyAt(long address) {
    while (true) {
      long old = RawMemory.getLongVolatile(address);
      if (!writes(old) || RawMemory.compareAndSwapLong(address, old, resultOf(old))) {
        return old;
      }
    }
  }
}
