package io.regionfs.metaserver.state.records;

/**
 * Replaces equal values by one object, so that what many inodes have in common, such as an ACL, is
 * stored once. It remembers a fixed number of recent values, so it does not grow with the number of
 * inodes.
 */
final class Interner<T> {
  private static final int SIZE = 4096;

  private final Object[] recent = new Object[SIZE];

  /** Returns an equal earlier value if one is remembered, or else this one. */
  @SuppressWarnings("unchecked") // the array contains only values of type T
  T of(T value) {
    int hash = value.hashCode();
    int slot = (hash ^ (hash >>> 12) ^ (hash >>> 24)) & (SIZE - 1);
    if (value.equals(recent[slot])) {
      return (T) recent[slot];
    }
    recent[slot] = value;
    return value;
  }
}
