package io.regionfs.daemon.monitor.activity;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The word by which the Python package marks the file of a queue, a barrier or another object. Its
 * {@code _paths.py} defines it: "RFS", a byte for the kind, and four bytes for a parameter.
 */
public final class ObjectLabel {
  static final int OFFSET = 8;

  private static final long MAGIC = 'R' << 16 | 'F' << 8 | 'S';

  /** By their numbers, from 1. */
  private static final List<String> KINDS =
      List.of("counter", "barrier", "event", "lock", "queue", "versions");

  private ObjectLabel() {}

  /** Null if the word is no label that this release knows. */
  public static @Nullable String kindOf(long word) {
    int number = (int) (word >>> 32) & 0xff;
    return word >>> 40 == MAGIC && number >= 1 && number <= KINDS.size()
        ? KINDS.get(number - 1)
        : null;
  }
}
