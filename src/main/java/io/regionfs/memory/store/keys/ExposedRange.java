package io.regionfs.memory.store.keys;

/** Bytes of a region that another host may touch one-sided. Several ranges may have one key. */
public record ExposedRange(
    long offset, long length, long remoteAddress, int remoteKey, boolean writable) {
  public long end() {
    return offset + length;
  }
}
