package io.regionfs.net.verbs;

/**
 * The same registered memory at another device of its host.
 *
 * @param address its {@link RegisteredMemory#remoteAddress}
 */
public record MemoryAlias(long address, long length, long laneAddress, int laneKey) {
  public boolean contains(long at) {
    return at >= address && at - address < length;
  }

  public long translate(long at) {
    return laneAddress + (at - address);
  }
}
