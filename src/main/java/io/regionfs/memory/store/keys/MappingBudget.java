package io.regionfs.memory.store.keys;

import io.regionfs.base.posix.memory.AddressSpace;
import io.regionfs.base.posix.memory.MappingLimit;

/**
 * Divides the mappings that a node may have. What is left is for threads, buffers and twins.
 *
 * @param mappings vm.max_map_count, or fewer if ulimit -v allows no more chunks
 */
public record MappingBudget(int mappings) {
  /** Enough for two keys, and one chunk of each other kind. */
  private static final int FEWEST = 8;

  public static final MappingBudget OF_PROCESS =
      of(MappingLimit.ofHost(), AddressSpace.spareBytes());

  /** Chunks get half of the addresses. */
  static MappingBudget of(int maxMapCount, long addressBytes) {
    return new MappingBudget(
        (int) Math.max(FEWEST, Math.min(maxMapCount, addressBytes / 2 / MappedChunk.BYTES)));
  }

  /** The most keys on the software device. Each keeps its chunk mapped. */
  public int softKeys() {
    return mappings * 3 / 5;
  }

  /** The same on an RDMA device, where a key may have a second mapping. */
  public int deviceKeys() {
    return mappings / 3;
  }

  /** The most chunks of files and backups that stay mapped without a key. */
  public int chunks() {
    return mappings / 6;
  }

  /** The same for cached copies. They are few, because the kernel reads most of those itself. */
  public int cachedChunks() {
    return Math.min(1024, chunks());
  }
}
